/** Performs the tasks of one mirror. It keeps the secret of a link, which the pure core never sees. */
import type { Command } from '../../cluster/command.ts';
import type { MirrorName } from '../../cluster/mirror.ts';
import { assertDefined } from '../../lib/assert.ts';
import { HoldfastError } from '../../lib/error.ts';
import type { Interconnect, Millis, NodeId } from '../../lib/ids.ts';
import { splitEndpoint } from '../../linux/network/endpoint.ts';
import { type Geometry, geometryOf } from '../../mirror/geometry.ts';
import type { PortStep, Task, TaskEnd } from '../../mirror/leg-state.ts';
import type { LinkEnd, MirrorPort } from '../../mirror/port.ts';
import type { Standing } from '../../mirror/situation.ts';
import type { MirrorWorld } from './mirror-world.ts';

/** A commit that is still open then is planned anew. */
const COMMIT_WITHIN_MS: Millis = 1_000;

/** A question of the other node that waits for the export. */
export type ExportRequest = PromiseWithResolvers<{ pairing: number; port: number }> & {
  readonly over: Interconnect;
  readonly secret: string;
};

export class LegTasks {
  request: ExportRequest | null = null;
  readonly #world: MirrorWorld;
  readonly #name: MirrorName;
  readonly #port: MirrorPort;
  #offered: (LinkEnd & { readonly port: number }) | null = null;
  #lastOver: Interconnect | null = null;

  constructor(world: MirrorWorld, name: MirrorName, port: MirrorPort) {
    this.#world = world;
    this.#name = name;
    this.#port = port;
  }

  /** The interconnects on which this daemon and the peer's hear each other. */
  waysTo(peer: NodeId): readonly Interconnect[] {
    const { node, clock } = this.#world;
    const links = node.detection.view(clock.now(), []).nodes[peer]?.links ?? {};
    return Object.keys(links).filter(
      (over) => links[over]?.state === 'alive' && links[over].hearsUs,
    );
  }

  /** @param standing the one for which the task was chosen. @throws HoldfastError */
  async perform(task: Task, standing: Standing): Promise<TaskEnd> {
    const port = this.#port;
    switch (task.kind) {
      case 'check-leg': {
        const { device, label } = legOf(standing);
        const { clock } = this.#world;
        const beganMs = clock.now();
        if (task.writes) await port.tryWrite(device, label);
        const reading = await port.readLeg(device, { flushes: true });
        return { kind: 'checked', reading, tookMs: clock.now() - beganMs };
      }
      case 'ask':
        return { kind: 'offered', pairing: await this.#ask(standing.peer) };
      case 'mark':
        return { kind: 'marked', era: await port.mark(geometryOf(standing.legBytes)) };
      case 'checkpoint':
        return { kind: 'checkpointed', ...(await port.checkpoint(geometryOf(standing.legBytes))) };
      case 'compare':
        return { kind: 'compared', differing: await port.compare(task) };
      default:
        await this.#change(task, standing);
        return { kind: 'done' };
    }
  }

  #change(
    task: Exclude<Task, { kind: 'check-leg' | 'ask' | 'mark' | 'checkpoint' | 'compare' }>,
    standing: Standing,
  ) {
    const port = this.#port;
    const geometry = geometryOf(standing.legBytes);
    const leg = { ...this.#name, node: this.#world.node.config.node };
    switch (task.kind) {
      case 'commit-alone':
        return this.#commit({
          ...task,
          ...leg,
          kind: 'mirror-alone',
          expectedEpoch: standing.epoch,
        });
      case 'commit-join':
        return this.#commit({
          ...task,
          ...leg,
          kind: 'mirror-join',
          legId: legOf(standing).label.leg,
        });
      case 'commit-checkpoint':
        return this.#commit({ ...task, ...leg, kind: 'mirror-checkpoint' });
      case 'commit-synced':
        return this.#commit({ ...task, ...leg, kind: 'mirror-synced' });
      case 'commit-forget':
        return this.#commit({ ...task, ...leg, kind: 'mirror-forget' });
      case 'up':
        return port.up(legOf(standing).device, legOf(standing).label, task);
      case 'export':
        return this.#export(task.pairing, standing);
      case 'connect':
        return port.connect(geometry, task.pairing, assertDefined(this.#offered, 'an offer'));
      case 'copy':
        return port.copy(geometry, task);
      default:
        return takeStep(port, task.kind, geometry);
    }
  }

  async #commit(command: Command): Promise<void> {
    const outcome = await this.#world.submit(command, COMMIT_WITHIN_MS);
    if (outcome === null) throw new HoldfastError('NO_QUORUM', { detail: `for ${command.kind}` });
    if (!outcome.ok) throw new HoldfastError(outcome.code, { detail: outcome.detail });
  }

  /** The detector is slow to notice a dead interconnect, so each attempt takes the next one. */
  async #ask(peer: NodeId): Promise<number> {
    const ways = this.waysTo(peer);
    const over = ways[(ways.indexOf(this.#lastOver ?? '') + 1) % ways.length];
    if (over === undefined)
      throw new HoldfastError('MIRROR_BUSY', { detail: `${peer} is not heard` });
    const end = { host: this.#hostOf(peer, over), secret: this.#world.secret() };
    const question = { kind: 'mirror-export', ...this.#name, over, secret: end.secret } as const;
    const { offer, problem } = await this.#world.ask(peer, question);
    // The other node reports its problem itself. Under its own code, it would look like one of this leg.
    if (offer === null)
      throw new HoldfastError('MIRROR_BUSY', { detail: `${peer}: ${problem?.detail}` });
    this.#lastOver = over;
    this.#offered = { ...end, port: offer.port };
    return offer.pairing;
  }

  async #export(pairing: number, standing: Standing): Promise<void> {
    const { over, secret, resolve } = assertDefined(this.request, 'the request for this export');
    const { device, label } = legOf(standing);
    const host = this.#hostOf(this.#world.node.config.node, over);
    resolve({ pairing, port: await this.#port.export(device, label, { host, secret }) });
  }

  #hostOf(node: NodeId, over: Interconnect): string {
    const address = this.#world.node.members.all.find((member) => member.node === node)?.addresses[
      over
    ];
    const host = splitEndpoint(String(address))?.host;
    if (host !== undefined) return host;
    throw new HoldfastError('MIRROR_LINK_FAILED', { detail: `${node} has no address on ${over}` });
  }
}

export function takeStep(port: MirrorPort, step: PortStep, geometry: Geometry): Promise<void> {
  switch (step) {
    case 'hang-up':
      return port.hangUp();
    case 'drop-leg':
      return port.dropLeg(geometry);
    case 'remove-link':
      return port.removeLink();
    case 'resume-table':
      return port.resumeTable();
    default:
      return port[step](geometry);
  }
}

function legOf({ leg }: Standing) {
  return assertDefined(leg, 'the leg that a task needs');
}
