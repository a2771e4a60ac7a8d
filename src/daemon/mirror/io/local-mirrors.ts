/**
 * Runs each mirror that has a leg on this node, and answers the questions about it. The replicated databases go through
 * the same phases. Reference: src/mirror/README.md.
 *
 * A new daemon may hold an older log than its predecessor has acted on. So nothing changes until a majority has
 * confirmed the log once. Until then, the kernel goes on as it is.
 */
import {
  isMirror,
  legDevices,
  legOf,
  type MirrorName,
  mirrorKey,
  mirrorNameOf,
  mirrorOf,
} from '../../../cluster/mirror.ts';
import { groupOf } from '../../../cluster/queries.ts';
import type { MirrorReport } from '../../../detector/mirror-report.ts';
import { HoldfastError } from '../../../lib/error.ts';
import type { Millis } from '../../../lib/ids.ts';
import type { Question, Reply } from '../../../mesh/question.ts';
import { refusalOfLabel } from '../../../mirror/labelling.ts';
import { mayHoldRequests } from '../../../mirror/release.ts';
import type { OfKind } from '../../events.ts';
import { LocalReplicas } from '../../replica/io/local-replicas.ts';
import type { Phase, ReplicaWorld } from '../../replica/io/replica-world.ts';
import { LegRunner } from './leg-runner.ts';
import { type MirrorWorld, problemOf } from './mirror-world.ts';

type MirrorQuestion = Extract<Question, { readonly kind: `mirror-${string}` }>;

export function isAboutMirror(question: Question): question is MirrorQuestion {
  return question.kind.startsWith('mirror-');
}

const CONFIRM_WITHIN_MS: Millis = 1_000;

export class LocalMirrors {
  readonly replicas: LocalReplicas;
  readonly #world: MirrorWorld;
  readonly #runners = new Map<string, LegRunner>();
  #log: 'unconfirmed' | 'confirming' | 'confirmed' = 'unconfirmed';
  #phase: 'running' | 'restarting' | 'ending' | 'stopped' = 'running';
  #left: readonly MirrorName[] | null = null;
  readonly #runnersPhase = (): Phase =>
    this.#phase !== 'stopped' && this.#log !== 'confirmed' ? 'waiting' : this.#phase;

  constructor(world: MirrorWorld & ReplicaWorld) {
    this.#world = world;
    this.replicas = new LocalReplicas(world, this.#runnersPhase);
  }

  of(name: MirrorName): LegRunner {
    return this.#runners.getOrInsertComputed(mirrorKey(name), () => {
      const port = this.#world.mirrors?.open(name);
      if (port === undefined) throw new HoldfastError('MIRROR_UNSUPPORTED');
      const isLeft = this.#leftMirrors().some((held) => mirrorKey(held) === mirrorKey(name));
      return new LegRunner(this.#world, { name, port, isLeft, phase: this.#runnersPhase });
    });
  }

  /** The log or a peer has changed. Each runner looks soon, and never within the caller's step. */
  look(): void {
    const { replica, config } = this.#world.node;
    if (this.#phase === 'stopped') return;
    this.replicas.look();
    for (const name of this.#leftMirrors()) this.of(name);
    for (const [key, mirror] of Object.entries(
      (this.#world.mirrors && replica.state.mirrors) ?? {},
    ))
      if (!mirror.isReplicated && legOf(mirror, config.node) !== null) this.of(mirrorNameOf(key));
    if (this.#log === 'unconfirmed' && (this.#runners.size > 0 || !this.replicas.isEmpty))
      this.#confirm().catch(this.#world.crash);
    for (const runner of this.#runners.values()) runner.lookSoon();
  }

  /** The groups keep running through a restart. So `end` must leave each stack, link and export as it is. */
  keepForNextDaemon(): void {
    if (this.#phase === 'running') this.#phase = 'restarting';
  }

  /** Call it before `end`. The copy after this node's return then covers only what was written while it was away. */
  async askOwnersForMarks(): Promise<void> {
    if (this.#phase !== 'running') return;
    await Promise.all([...this.#runners.values()].map((runner) => runner.askOwnerForMark()));
  }

  /** The daemon ends, and its groups are down. */
  end(): void {
    if (this.#phase === 'restarting') return;
    this.#phase = 'ending';
    this.look();
  }

  get isAnyWaitingForDisk(): boolean {
    return [...this.#runners.values()].some((runner) => runner.isWaitingForDisk);
  }

  get anyGroupNeedsDaemon(): boolean {
    return [...this.#runners.values()].some((runner) => runner.groupNeedsDaemon);
  }

  get mayHoldRequests(): boolean {
    return [...this.#runners.values()].some(({ port }) => mayHoldRequests(port.look()));
  }

  get haveEnded(): boolean {
    if (this.#phase === 'restarting') return true;
    if (this.#log !== 'confirmed') return true;
    return this.#runners.values().every((runner) => runner.hasEnded) && this.replicas.haveEnded;
  }

  stop(): void {
    this.#phase = 'stopped';
    for (const runner of this.#runners.values()) runner.stop();
    this.replicas.stop();
  }

  reports(): readonly MirrorReport[] {
    const ofDisks = [...this.#runners.values()].flatMap((runner) => runner.report() ?? []);
    return [...ofDisks, ...this.replicas.reports()];
  }

  async answer(question: MirrorQuestion): Promise<Reply> {
    const { kind } = question;
    try {
      if (kind === 'mirror-disk' || kind === 'mirror-label') return await this.#aboutDisk(question);
      // Only a mirror of the log or of the kernel gets a runner, whatever a peer asks.
      const runner = this.#runners.get(mirrorKey(question));
      if (runner === undefined)
        throw new HoldfastError('MIRROR_NOT_CREATED', { detail: mirrorKey(question) });
      if (kind === 'mirror-export')
        return { kind, offer: await runner.offer(question), problem: null };
      if (kind === 'mirror-compare')
        return { kind, comparison: runner.compare(question.begins), problem: null };
      await runner.mark(Infinity);
      return { kind, problem: null };
    } catch (error) {
      const problem = problemOf(error);
      if (kind === 'mirror-disk') return { kind, disk: null, problem };
      if (kind === 'mirror-export') return { kind, offer: null, problem };
      return kind === 'mirror-compare' ? { kind, comparison: null, problem } : { kind, problem };
    }
  }

  /** What an earlier daemon has left in the kernel. The log may no longer give this node a leg of that name. */
  #leftMirrors(): readonly MirrorName[] {
    const { clusterId: cluster, node } = this.#world.node.config;
    this.#left ??= this.#world.mirrors?.held({ cluster, node }) ?? [];
    return this.#left;
  }

  async #aboutDisk(question: OfKind<Question, 'mirror-disk' | 'mirror-label'>): Promise<Reply> {
    const { replica, config } = this.#world.node;
    const resource = groupOf(replica.state, question.group)?.definition.resources.find(
      (each) => each.name === question.resource && isMirror(each),
    );
    const defined = resource && legDevices(resource).get(config.node);
    const device = resource && (question.device ?? defined);
    if (device === undefined)
      throw new HoldfastError('MIRROR_NO_LEG', { detail: mirrorKey(question) });
    const { port } = this.of(question);
    const lacks = await port.lacks();
    if (lacks !== null) throw new HoldfastError('MIRROR_UNSUPPORTED', { detail: lacks });
    const disk = await port.readDisk(device);
    if (question.kind === 'mirror-disk') return { kind: question.kind, disk, problem: null };
    // An old log may not know that this disk is a leg.
    if (!(await this.#world.confirmRead(CONFIRM_WITHIN_MS))) throw new HoldfastError('NO_QUORUM');
    // A new mirror would take the maps of a deleted one for its own, although they lie on another disk.
    const { hasRemains, export: exported } = port.look();
    if (mirrorOf(replica.state, question) === null && (hasRemains || exported !== 'none'))
      throw new HoldfastError('DISK_IN_USE', {
        detail: 'the maps of a deleted mirror still exist',
      });
    const problem = refusalOfLabel(device, disk, question.label, replica.state);
    if (problem === null) await port.writeLabel(device, question.label);
    return { kind: question.kind, problem };
  }

  async #confirm(): Promise<void> {
    this.#log = 'confirming';
    // `look` may be called within a step of the driver.
    await this.#world.clock.after(0);
    while (this.#phase === 'running' || this.#phase === 'restarting') {
      if (await this.#world.confirmRead(CONFIRM_WITHIN_MS)) {
        this.#log = 'confirmed';
        return this.look();
      }
      await this.#world.clock.after(CONFIRM_WITHIN_MS / 10);
    }
  }
}
