/** Performs the tasks of one leg. It keeps the invitation with its password, which the pure core never sees. */
import type { MirrorName } from '../../../cluster/mirror.ts';
import type { Generation } from '../../../cluster/mirror-generation.ts';
import { assertDefined } from '../../../lib/assert.ts';
import { HoldfastError, isProblemCode } from '../../../lib/error.ts';
import type { Interconnect, Millis } from '../../../lib/ids.ts';
import { KeyedMutex } from '../../../linux/keyed-mutex.ts';
import { chooseInterconnect } from '../../../mirror/interconnect-choice.ts';
import { type Invitation, needsNoCopy } from '../../../replica/exchange.ts';
import type { CopyProgress, ReplicaPort } from '../../../replica/port.ts';
import { faultOfLeg, type Standing } from '../../../replica/situation.ts';
import type { Task, TaskEnd } from '../../../replica/state.ts';
import type { BeforeCopy } from '../../mirror/io/before-copy.ts';
import { commit, waysTo } from '../../mirror/io/mirror-world.ts';
import { daemonsOn } from '../../questions/encryption.ts';
import type { ReplicaWorld } from './replica-world.ts';

type Parts = {
  readonly name: MirrorName;
  readonly port: ReplicaPort;
  readonly beforeCopy: BeforeCopy;
};

export class ReplicaTasks {
  /** The owner's for the next `invite`, or the standby's for the next `follow`. */
  invitation: Invitation | null = null;
  /** Of the copy that runs now. */
  copy: (CopyProgress & { readonly sinceMs: Millis }) | null = null;
  readonly #world: ReplicaWorld;
  readonly #parts: Parts;
  readonly #updates = new KeyedMutex();
  /** Of the settings that the standby of this pairing has. */
  #known: { readonly pairing: number; readonly digest: string | null } | null = null;
  /** The last `follow` has failed there. */
  #suspect: Interconnect | null = null;

  constructor(world: ReplicaWorld, parts: Parts) {
    this.#world = world;
    this.#parts = parts;
  }

  /** @param standing the one for which the task was chosen. @throws HoldfastError */
  async perform(task: Task, standing: Standing, signal: AbortSignal): Promise<TaskEnd> {
    const { port, beforeCopy } = this.#parts;
    if (task.kind === 'confirm') return { kind: 'confirmed', position: await port.confirm(signal) };
    if (task.kind !== 'check-leg') {
      await this.#change(task, standing, signal);
      return { kind: 'done' };
    }
    const reading = await port.readLeg();
    const fault =
      faultOfLeg(reading, standing) ??
      (task.purpose === 'join' ? beforeCopy.obstacle(standing) : null);
    if (fault !== null) throw new HoldfastError(fault.code, { detail: fault.detail });
    return { kind: 'checked', generation: reading.generation };
  }

  /** Sends the standby what the WAL does not carry, one update at a time. @throws HoldfastError */
  update(pairing: number, { peer }: Standing, generation: Generation | null): Promise<void> {
    const { name, port } = this.#parts;
    return this.#updates.run(null, async () => {
      const gathered = await port.gather(
        this.#known?.pairing === pairing ? this.#known.digest : null,
      );
      const update = { ...gathered, ...(generation && { generation }) };
      const question = { kind: 'replica-update', ...name, pairing, update } as const;
      this.#known = null;
      const { digest, problem } = await this.#world.ask(peer, question);
      if (problem !== null) throw refusalOf(peer, problem);
      this.#known = { pairing, digest };
    });
  }

  async #change(
    task: Exclude<Task, { readonly kind: 'confirm' | 'check-leg' }>,
    standing: Standing,
    signal: AbortSignal,
  ): Promise<void> {
    const world = this.#world;
    const { name, port } = this.#parts;
    const leg = { ...name, node: world.node.config.node };
    switch (task.kind) {
      case 'commit-alone': {
        const alone = { ...task, ...leg, expectedEpoch: standing.epoch, forgetsMark: false };
        return await commit(world, { ...alone, kind: 'mirror-alone' });
      }
      case 'commit-join': {
        const legId = assertDefined(standing.leg, 'the leg that joins').label.leg;
        const join = { ...leg, pairing: task.pairing, legId, era: null };
        return await commit(world, { ...join, kind: 'mirror-join', over: this.#choose(standing) });
      }
      case 'commit-copy':
        return await commit(world, { ...task, ...leg, kind: 'mirror-copy' });
      case 'commit-synced':
        return await commit(world, { ...task, ...leg, kind: 'mirror-synced', mark: task.pairing });
      case 'commit-generation':
        return await commit(world, { ...task, ...leg, kind: 'mirror-generation' });
      case 'commit-forget':
        return await commit(world, { ...task, ...leg, kind: 'mirror-forget' });
      case 'require':
        return await port.require(task.pairing);
      case 'open':
        this.invitation = await port.open(world.secret(), signal, (identifier) =>
          this.#mayCopy(identifier, standing),
        );
        return;
      case 'invite':
        return await this.#invite(task.pairing, standing);
      case 'follow':
        return await this.#follow(task.pairing, standing, signal);
      case 'update':
        if (task.generation !== null) await port.writeGeneration(task.generation);
        await port.tend();
        if (task.pairing !== null) await this.update(task.pairing, standing, task.generation);
        return;
      case 'release':
      case 'stop':
        return await port[task.kind]();
    }
  }

  #choose({ peer, interconnect: preferred }: Standing): Interconnect {
    const heard = waysTo(this.#world, peer);
    const over = chooseInterconnect({ heard, preferred, suspect: this.#suspect });
    if (over === null) throw new HoldfastError('MIRROR_BUSY', { detail: `${peer} is not heard` });
    return over;
  }

  async #mayCopy(identifier: string, { peer, lineage }: Standing): Promise<boolean> {
    const question = { kind: 'replica-leg', ...this.#parts.name } as const;
    // The invitation will report a peer that does not answer.
    const reply = await this.#world.ask(peer, question).catch(() => null);
    return !reply?.leg || !needsNoCopy(reply.leg, { identifier, lineage });
  }

  async #invite(pairing: number, { peer }: Standing): Promise<void> {
    const invitation = assertDefined(this.invitation, 'the result of `open`');
    const question = { kind: 'replica-invite', ...this.#parts.name, pairing, invitation } as const;
    const { problem } = await this.#world.ask(peer, question);
    if (problem !== null) throw refusalOf(peer, problem);
  }

  async #follow(pairing: number, standing: Standing, signal: AbortSignal): Promise<void> {
    const { node, clock } = this.#world;
    const { peer, over, lineage } = standing;
    const invitation = assertDefined(this.invitation, "the owner's invitation");
    const host = over === null ? undefined : daemonsOn(node, peer, over)?.peer.host;
    this.invitation = null;
    this.#suspect = over;
    if (host === undefined)
      throw new HoldfastError('REPLICA_STEP_FAILED', {
        detail: `${peer} has no address on ${over}`,
      });
    const progress = (now: CopyProgress): void => {
      this.copy = { ...now, sinceMs: this.copy?.sinceMs ?? clock.now() };
    };
    try {
      await this.#parts.port.follow({ pairing, host, invitation, lineage, progress }, signal);
      this.#suspect = null;
    } finally {
      this.copy = null;
      if (signal.aborted) this.#suspect = null;
    }
  }
}

function refusalOf(peer: string, { code, detail }: { code: string; detail: string }) {
  const known = isProblemCode(code) ? code : 'REPLICA_STEP_FAILED';
  return new HoldfastError(known, { detail: `${peer}: ${detail}` });
}
