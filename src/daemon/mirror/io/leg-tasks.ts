/** Performs the tasks of one mirror. It keeps the secret of a link, which the pure core never sees. */
import type { MirrorName } from '../../../cluster/mirror.ts';
import { whyRolledBack } from '../../../cluster/mirror-generation.ts';
import { assertDefined } from '../../../lib/assert.ts';
import { HoldfastError } from '../../../lib/error.ts';
import type { Interconnect, NodeId } from '../../../lib/ids.ts';
import type { Daemons } from '../../../linux/network/endpoint.ts';
import { chooseInterconnect } from '../../../mirror/interconnect-choice.ts';
import type { PortStep, Task, TaskEnd } from '../../../mirror/leg-state.ts';
import type { LinkEnd, MirrorPort } from '../../../mirror/port.ts';
import type { Standing } from '../../../mirror/situation.ts';
import { daemonsOn } from '../../questions/encryption.ts';
import { commit, type MirrorWorld, waysTo } from './mirror-world.ts';

type TaskWithResult = 'check-leg' | 'ask' | 'mark' | 'checkpoint' | 'write-generation' | 'compare';

/** A question of the other node that waits for the export. */
export type ExportRequest = PromiseWithResolvers<{ pairing: number; port: number }> & {
  readonly over: Interconnect;
  readonly secret: string;
  readonly encrypts: boolean;
};

export class LegTasks {
  request: ExportRequest | null = null;
  readonly #world: MirrorWorld;
  readonly #name: MirrorName;
  readonly #port: MirrorPort;
  #offered: (LinkEnd & { readonly port: number }) | null = null;
  /** That of the last offer. */
  #over: Interconnect | null = null;
  #suspect: Interconnect | null = null;

  constructor(world: MirrorWorld, name: MirrorName, port: MirrorPort) {
    this.#world = world;
    this.#name = name;
    this.#port = port;
  }

  /** A machine that is gone loses all packets too, which says nothing about an interconnect. */
  clearSuspicion(): void {
    this.#suspect = null;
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
        await this.#refuseOldImage(standing);
        return { kind: 'offered', pairing: await this.#ask(standing) };
      case 'mark':
        return { kind: 'marked', era: await port.mark(), ...(await this.#advanceBoth(standing)) };
      case 'checkpoint': {
        const checkpoint = await port.checkpoint();
        return { kind: 'checkpointed', ...checkpoint, ...(await this.#advanceBoth(standing)) };
      }
      case 'write-generation': {
        const generation = await this.#writeGeneration(task.lineage, standing, 'own');
        return { kind: 'wrote-generation', generation };
      }
      case 'compare':
        return { kind: 'compared', differing: await port.compare(task) };
      default:
        await this.#change(task, standing);
        return { kind: 'done' };
    }
  }

  async #advanceBoth(standing: Standing) {
    return { generation: await this.#writeGeneration(standing.lineage, standing, 'both') };
  }

  async #writeGeneration(lineage: string, standing: Standing, legs: 'own' | 'both') {
    await this.#refuseOldImage(standing);
    return await this.#port.writeGeneration({ lineage, pairing: standing.pairings }, legs);
  }

  /**
   * The stack of the only current leg outlives a stop of its group, and an operator may restore that disk meanwhile.
   * Such an image must neither be copied to the other leg, nor get a new generation.
   */
  async #refuseOldImage(standing: Standing): Promise<void> {
    if (standing.generation === null || standing.leg === null) return;
    const { device } = standing.leg;
    const older = whyRolledBack(await this.#port.readLeg(device, { flushes: false }), standing);
    if (older !== null)
      throw new HoldfastError('MIRROR_LEG_ROLLED_BACK', { detail: `${device} ${older}` });
  }

  #change(task: Exclude<Task, { kind: TaskWithResult }>, standing: Standing) {
    const port = this.#port;
    const leg = { ...this.#name, node: this.#world.node.config.node };
    switch (task.kind) {
      case 'commit-alone':
        return commit(this.#world, {
          ...task,
          ...leg,
          kind: 'mirror-alone',
          expectedEpoch: standing.epoch,
        });
      case 'commit-join': {
        const { pairing, era, generation } = task;
        const over = this.request?.over;
        const joined = { ...leg, legId: legOf(standing).label.leg, pairing, era };
        return commit(this.#world, {
          kind: 'mirror-join',
          ...joined,
          ...(generation && { generation }),
          ...(over !== undefined && { over }),
          ...(this.request?.encrypts && { isEncrypted: true as const }),
        });
      }
      case 'commit-copy':
        return commit(this.#world, { ...task, ...leg, kind: 'mirror-copy' });
      case 'commit-generation':
        return commit(this.#world, { ...task, ...leg, kind: 'mirror-generation' });
      case 'commit-checkpoint':
        return commit(this.#world, { ...task, ...leg, kind: 'mirror-checkpoint' });
      case 'commit-synced':
        return commit(this.#world, { ...task, ...leg, kind: 'mirror-synced' });
      case 'commit-forget':
        return commit(this.#world, { ...task, ...leg, kind: 'mirror-forget' });
      case 'up':
        return port.up(legOf(standing).device, legOf(standing).label, task);
      case 'export':
        return this.#export(task.pairing, standing);
      case 'connect':
        return this.#connect(task.pairing);
      case 'hang-up':
        if ((port.look().link?.unansweredMs ?? 0) > 0) this.#suspect = this.#over;
        return port.hangUp();
      case 'copy':
        return port.copy(task);
      default:
        return takeStep(port, task.kind);
    }
  }

  async #connect(pairing: number): Promise<void> {
    this.#suspect = this.#over;
    await this.#port.connect(pairing, assertDefined(this.#offered, 'an offer'));
    this.#suspect = null;
  }

  async #ask({ peer, interconnect: preferred, encrypts }: Standing): Promise<number> {
    const over = chooseInterconnect({
      heard: waysTo(this.#world, peer),
      preferred,
      suspect: this.#suspect,
    });
    if (over === null) throw new HoldfastError('MIRROR_BUSY', { detail: `${peer} is not heard` });
    const daemons = this.#daemons(peer, over);
    const secret = this.#world.secret();
    const end = { host: daemons.peer.host, secret, encryption: encrypts ? daemons : null };
    const { offer, problem } = await this.#world.ask(peer, {
      kind: 'mirror-export',
      ...this.#name,
      over,
      secret,
      ...(encrypts && { encrypts }),
    });
    // The other node reports its problem itself. Under its own code, it would look like one of this leg.
    if (offer === null) {
      if (problem?.code === 'MIRROR_LINK_FAILED' || problem?.code === 'ENCRYPTION_UNAVAILABLE')
        this.#suspect = over;
      throw new HoldfastError('MIRROR_BUSY', { detail: `${peer}: ${problem?.detail}` });
    }
    this.#over = over;
    this.#offered = { ...end, port: offer.port };
    return offer.pairing;
  }

  async #export(pairing: number, standing: Standing): Promise<void> {
    const { over, secret, encrypts, resolve } = assertDefined(
      this.request,
      'the request for this export',
    );
    const { device, label } = legOf(standing);
    const daemons = this.#daemons(standing.peer, over);
    const end = { host: daemons.own.host, secret, encryption: encrypts ? daemons : null };
    resolve({ pairing, port: await this.#port.export(device, label, end) });
  }

  #daemons(peer: NodeId, over: Interconnect): Daemons {
    const daemons = daemonsOn(this.#world.node, peer, over);
    if (daemons !== null) return daemons;
    throw new HoldfastError('MIRROR_LINK_FAILED', { detail: `a node has no address on ${over}` });
  }
}

export function takeStep(port: MirrorPort, step: PortStep): Promise<void> {
  switch (step) {
    case 'hang-up':
      return port.hangUp();
    case 'drop-leg':
      return port.dropLeg();
    case 'remove-link':
      return port.removeLink();
    case 'resume-table':
      return port.resumeTable();
    default:
      return port[step]();
  }
}

function legOf({ leg }: Standing) {
  return assertDefined(leg, 'the leg that a task needs');
}
