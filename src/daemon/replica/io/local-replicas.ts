/** Runs each replicated database that has a leg on this node, and answers the questions about it. */
import {
  isReplicated,
  legDevices,
  legOf,
  type MirrorName,
  mirrorKey,
  mirrorNameOf,
} from '../../../cluster/mirror.ts';
import { groupOf } from '../../../cluster/queries.ts';
import type { MirrorReport } from '../../../detector/mirror-report.ts';
import { HoldfastError } from '../../../lib/error.ts';
import type { Question, Reply } from '../../../mesh/question.ts';
import { problemOf } from '../../mirror/io/mirror-world.ts';
import { ReplicaRunner } from './replica-runner.ts';
import type { Phase, ReplicaWorld } from './replica-world.ts';

type ReplicaQuestion = Extract<Question, { readonly kind: `replica-${string}` }>;

export function isAboutReplica(question: Question): question is ReplicaQuestion {
  return question.kind.startsWith('replica-');
}

export class LocalReplicas {
  readonly #world: ReplicaWorld;
  readonly #phase: () => Phase;
  readonly #runners = new Map<string, ReplicaRunner>();

  /** The phase is that of the node's mirrors. */
  constructor(world: ReplicaWorld, phase: () => Phase) {
    this.#world = world;
    this.#phase = phase;
  }

  /** @throws HoldfastError REPLICA_UNSUPPORTED */
  of(name: MirrorName): ReplicaRunner {
    return this.#runners.getOrInsertComputed(
      mirrorKey(name),
      () => new ReplicaRunner(this.#world, name, this.#phase),
    );
  }

  get isEmpty(): boolean {
    return this.#runners.size === 0;
  }

  /** The log or a peer has changed. Each runner looks soon, and never within the caller's step. */
  look(): void {
    const { replica, config } = this.#world.node;
    if (this.#world.agents.get('postgresql')?.openReplica === undefined) return;
    for (const [key, mirror] of Object.entries(replica.state.mirrors ?? {}))
      if (mirror.isReplicated && legOf(mirror, config.node) !== null) this.of(mirrorNameOf(key));
    for (const runner of this.#runners.values()) runner.lookSoon();
  }

  get haveEnded(): boolean {
    return this.#runners.values().every((runner) => runner.hasEnded);
  }

  stop(): void {
    for (const runner of this.#runners.values()) runner.stop();
  }

  /** A heartbeat carries only the first few, so a mere lag comes last. */
  reports(): readonly MirrorReport[] {
    const isWell = ({ copy, problem }: MirrorReport) => Number((copy ?? problem) === undefined);
    return [...this.#runners.values()]
      .flatMap((runner) => runner.report() ?? [])
      .sort((a, b) => isWell(a) - isWell(b));
  }

  async answer(question: ReplicaQuestion): Promise<Reply> {
    const { kind } = question;
    try {
      const runner = this.#asked(question);
      if (kind === 'replica-leg') return { kind, leg: await runner.port.readLeg(), problem: null };
      if (kind === 'replica-update')
        return { kind, digest: await runner.accept(question), problem: null };
      if (kind === 'replica-label') await runner.port.writeLabel(question.label);
      else runner.takeInvitation(question);
      return { kind, problem: null };
    } catch (error) {
      const problem = problemOf(error);
      if (kind === 'replica-leg') return { kind, leg: null, problem };
      return kind === 'replica-update' ? { kind, digest: null, problem } : { kind, problem };
    }
  }

  /** Only a resource of the log gets a runner, whatever a peer asks. */
  #asked({ group, resource }: MirrorName): ReplicaRunner {
    const { replica, config } = this.#world.node;
    const found = groupOf(replica.state, group)?.definition.resources.find(
      (each) => each.name === resource && isReplicated(each),
    );
    if (found !== undefined && legDevices(found).has(config.node))
      return this.of({ group, resource });
    throw new HoldfastError('MIRROR_NO_LEG', { detail: mirrorKey({ group, resource }) });
  }
}
