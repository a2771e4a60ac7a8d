/**
 * Runs the protocols of `protocol/` on a device: takeover, defence, and the admission of returned paths.
 *
 * A caller gets its answer at the deadline, but its last command may still be in the kernel. So only one protocol
 * runs on a disk at a time, and no command overtakes a change on its path. Two attempts of one node never interleave.
 * `conversation.ts` decides how long a command waits.
 *
 * It does not prove that the node is idle (`idle-proof.ts`). Reference: src/fencing/README.md.
 */
import type { Clock } from '../lib/clock.ts';
import { detailOf, HoldfastError } from '../lib/error.ts';
import type { Millis } from '../lib/ids.ts';
import type { ProblemCode } from '../lib/problems.ts';
import { failure, type Result, success } from '../lib/result.ts';
import { KeyedMutex } from '../linux/keyed-mutex.ts';
import { Conversation } from './conversation.ts';
import {
  changesDisk,
  type FenceCapabilities,
  type FenceDevice,
  type PathId,
  type PrCommand,
  type PrReply,
  type ReservationKey,
} from './fence-device.ts';
import { admit, beginAdmission } from './protocol/admission.ts';
import { beginDefence, type DefenceVerdict, defend } from './protocol/defence.ts';
import { formatKey } from './protocol/key.ts';
import type { ProtocolStep } from './protocol/protocol-step.ts';
import type { Registrants } from './protocol/registrants.ts';
import { beginSharing, type SharingGoal, share } from './protocol/sharing.ts';
import { begin, step } from './protocol/takeover.ts';
import type { TakeoverGoal, TakeoverHeld } from './protocol/takeover-state.ts';

/** The fence reads the rest of the goal from the device. */
export type TakeOver = Omit<TakeoverGoal, 'paths' | 'abort' | 'reset' | 'aptpl'> & {
  readonly device: FenceDevice;
  /** Recently read capabilities. Without them, the takeover asks the target first. */
  readonly capabilities?: FenceCapabilities | undefined;
  /** Awaited before each command that changes the disk (`idle-proof.ts`). False ends the attempt. */
  readonly isIdle?: () => Promise<boolean>;
  /** The name that the disk must have; null only where the operator named none. */
  readonly identity: string | null;
  /** Called when the disk has confirmed its identity. A HoldfastError ends the attempt before any change. */
  readonly onIdentified?: () => void;
  /** Accept a target that forgets reservations at a power loss. */
  readonly volatileReservations: boolean;
  /** The deadline. */
  readonly signal: AbortSignal;
};

/** Only the verified `paths` may carry IO. */
export type Held = Omit<TakeoverHeld, 'kind'> & {
  /** As the disk gave it, on every path. */
  readonly identity: string;
  /** PTPL_A was read back after the registration. */
  readonly durable: boolean;
  /** Commands that were sent, for the log and for benchmarks. */
  readonly commands: number;
};

export type TakeoverError = {
  readonly code: ProblemCode;
  /** The key in the way, where it is one: `0x…`. */
  readonly by: string | null;
  readonly detail: string;
};

export type Defend = {
  readonly device: FenceDevice;
  readonly held: Pick<Held, 'key' | 'type' | 'paths' | 'identity' | 'durable'>;
  /** Only for the disk of a volume. */
  readonly registrants?: Registrants;
  /** See `ConversationOptions`. */
  readonly pathTimeoutMs?: Millis;
  readonly signal: AbortSignal;
};

/** `unreachable`: every path has failed for certain. `slow`: no path has answered yet. */
export type DiskVerdict = DefenceVerdict | { readonly kind: 'slow' };

export type FenceOptions = {
  readonly clock: Clock;
  /** Gets one sentence for each preempt of a defence. */
  readonly log?: ((line: string) => void) | undefined;
};

export class Fence {
  readonly #clock: Clock;
  readonly #log: FenceOptions['log'];
  /** Of the last defence, by the disk's identity. Each defence preempts them again, and that must not fill the log. */
  readonly #survivors = new Map<string, readonly ReservationKey[]>();
  /** The key of the last attempt that has sent a change, by the disk's identity. */
  readonly #attempted = new Map<string, ReservationKey>();
  /** Keyed by the disk's identity. */
  readonly #mutex = new KeyedMutex();

  constructor(options: FenceOptions) {
    this.#clock = options.clock;
    this.#log = options.log;
  }

  /**
   * After success, no write of an older owner can reach the disk (P2), unless `guaranteed` is false. A failed attempt
   * keeps the reservation if it got that far. After DISK_SLOW, another attempt may succeed.
   */
  async takeOver(options: TakeOver): Promise<Result<Held, TakeoverError>> {
    const { device, signal } = options;
    const name = options.identity ?? (await device.paths()).join();
    return await this.#mutex.take(name, signal, TIMED_OUT, async () => {
      try {
        return await this.#attempt(options);
      } catch (error) {
        if (!(error instanceof HoldfastError)) throw error;
        return failed(error.code, detailOf(error));
      }
    });
  }

  async #attempt(options: TakeOver): Promise<Result<Held, TakeoverError>> {
    const { device, signal, isIdle } = options;
    const identity = await device.identity(signal);
    if (options.identity !== null && identity !== options.identity) {
      return failed('DISK_IDENTITY_MISMATCH', `it is ${identity}`);
    }
    options.onIdentified?.();
    const capabilities = options.capabilities ?? (await device.capabilities(signal));
    if (!capabilities.aptpl && !options.volatileReservations)
      return failed('VOLATILE_RESERVATIONS');
    if (!capabilities.types.includes(options.type)) return failed('RESERVATION_TYPE_UNSUPPORTED');
    const paths = await device.paths();
    // An earlier attempt may have removed a key without a confirmed abort, or seen the disk without a reservation.
    const isFirst = this.#attempted.get(identity) !== options.key;
    const predecessorFenced = options.predecessorFenced && isFirst;
    const { abort, reset, aptpl } = capabilities;
    const first = begin({ ...options, paths, abort, reset, aptpl, predecessorFenced });
    let commands = 0;
    const talk = new Conversation({ clock: this.#clock, device, paths, signal });
    const state = await runProtocol(
      first,
      (now, reply) => step(now, signal.aborted ? { kind: 'deadline' } : { kind: 'reply', reply }),
      async (command) => {
        commands += 1;
        if (changesDisk(command) && (await isIdle?.()) === false) {
          throw new HoldfastError('DISK_IN_USE', { identity });
        }
        if (changesDisk(command)) this.#attempted.set(identity, options.key);
        const reply = await talk.send(command);
        // The protocol would go on without this path, although it may only have paused with all others.
        if (reply.kind === 'timeout' && paths.length > 1 && (await talk.answers(command.path))) {
          throw new HoldfastError('DISK_SLOW', { detail: talk.silences });
        }
        return reply;
      },
    );
    if (state.kind === 'failed') {
      if (state.by === null) return failed(talk.explain(state.code), talk.silences);
      const by = formatKey(state.by);
      return failure({ code: state.code, by, detail: `key ${by}` });
    }
    if (state.kind !== 'held') return TIMED_OUT;
    if (device.gate !== undefined) {
      const unverified = (await device.paths()).filter((path) => !state.paths.includes(path));
      await device.gate.close(unverified).catch(ignoreOperatingError);
    }
    // Reads PTPL_A back, since a successful REGISTER with APTPL does not prove that the target set it.
    const durable = aptpl && (await device.capabilities(signal)).aptplActive;
    if (!durable && !options.volatileReservations) {
      return failed('VOLATILE_RESERVATIONS', 'PTPL_A stays 0 after a REGISTER with APTPL');
    }
    const { kind: _, ...held } = state;
    return success({ ...held, identity, commands, durable });
  }

  /** Checks key and reservation on every path, and preempts older keys. Gives `slow` at the deadline. */
  async defend({ device, held, registrants, pathTimeoutMs, signal }: Defend): Promise<DiskVerdict> {
    const late: DiskVerdict = { kind: 'slow' };
    return await this.#mutex.take<DiskVerdict>(held.identity, signal, late, async () => {
      const { key, type } = held;
      // Check the map's new paths too: one without a registration ends the ownership.
      const live = (await device.livePaths?.()) ?? [];
      const paths = [...new Set([...held.paths, ...live])];
      const talk = new Conversation({ clock: this.#clock, device, paths, pathTimeoutMs, signal });
      const ask = async (command: PrCommand) => {
        const reply = await talk.send(command);
        this.#logPreempt(held.identity, command, reply);
        return reply;
      };
      const first = beginDefence({ key, type, paths, aptpl: held.durable, registrants });
      const state = await runProtocol(first, defend, ask);
      if (signal.aborted || state.kind !== 'over') return late;
      const { verdict } = state;
      if (verdict.kind === 'unreachable' && talk.isSlow) return late;
      // While the map queues, no write has failed, and the paths may return.
      if (
        verdict.kind === 'unreachable' &&
        (await device.queuesWrites?.().catch(ignoreOperatingError))
      )
        return late;
      if (verdict.kind !== 'mine') return verdict;
      this.#survivors.set(held.identity, verdict.survivors);
      await rejoinPaths({ device, held: { ...held, paths }, signal }, verdict.silent, ask);
      const silent = [
        ...withoutReplaced(verdict.silent, held.paths, live),
        ...(device.gate?.waiting() ?? []),
        ...(device.lostPaths?.() ?? []),
      ];
      return { ...verdict, silent: [...new Set(silent)] };
    });
  }

  #logPreempt(identity: string, command: PrCommand, reply: PrReply): void {
    if (!('victim' in command) || this.#survivors.get(identity)?.includes(command.victim)) return;
    const key = formatKey(command.victim);
    this.#log?.(`disk ${identity}: the defence sent ${command.kind} for key ${key}: ${reply.kind}`);
  }

  /**
   * Joins the disk of a volume, or fences its dead members. Returns the paths that answered.
   *
   * @throws HoldfastError DISK_SLOW, or the code of `protocol/sharing.ts`
   */
  async share(
    disk: { readonly device: FenceDevice; readonly identity: string; readonly signal: AbortSignal },
    goal: SharingGoal,
  ): Promise<readonly PathId[]> {
    const { device, identity, signal } = disk;
    const talk = new Conversation({ clock: this.#clock, device, paths: goal.paths, signal });
    const first = beginSharing(goal);
    const state = await this.#mutex.take(identity, signal, first.state, () =>
      runProtocol(first, share, (command) => talk.send(command)),
    );
    if (state.kind === 'done') return state.paths;
    if (state.kind !== 'failed') throw new HoldfastError('DISK_SLOW', { identity });
    const context = state.by ? { key: formatKey(state.by) } : { identity };
    throw new HoldfastError(talk.explain(state.code), context);
  }
}

type Send = (command: PrCommand) => Promise<PrReply>;

/** Sends each command that the protocol asks for, and returns the protocol's last state. */
async function runProtocol<State>(
  first: ProtocolStep<State>,
  next: (state: State, reply: PrReply) => ProtocolStep<State>,
  send: Send,
): Promise<State> {
  let now = first;
  for (let [command] = now.commands; command !== undefined; [command] = now.commands) {
    now = next(now.state, await send(command));
  }
  return now.state;
}

/** Puts returned paths back into the multipath map, if `protocol/admission.ts` admits them. */
async function rejoinPaths(owner: Defend, silent: readonly PathId[], send: Send): Promise<void> {
  const { device, held, signal } = owner;
  const { key, type, durable } = held;
  const returned = (await device.returnedPaths?.(signal)) ?? [];
  const outside = new Set(returned.map(({ path }) => path));
  const witness = held.paths.find((path) => !silent.includes(path) && !outside.has(path));
  for (const path of returned) {
    try {
      if (witness === undefined) continue;
      const first = beginAdmission({ key, type, path: path.path, witness, aptpl: durable });
      const state = await runProtocol(first, admit, send);
      if (state.kind === 'over' && state.verdict.kind === 'admitted') await path.join(signal);
    } catch (error) {
      // The other paths still serve the disk, and the next defence tries again.
      ignoreOperatingError(error);
    } finally {
      await path.letGo();
    }
  }
}

/** Stops reporting a lost path once a path with a new name has replaced it in the map. */
function withoutReplaced(
  silent: readonly PathId[],
  taken: readonly PathId[],
  live: readonly PathId[],
): readonly PathId[] {
  return live.length < taken.length ? silent : silent.filter((path) => live.includes(path));
}

/** Trouble with a spare path must not fail an action on the disk. The defence reports that path. */
export function ignoreOperatingError(error: unknown): void {
  if (!(error instanceof HoldfastError)) throw error;
}

const TIMED_OUT = failed('TAKEOVER_TIMED_OUT');

function failed(code: ProblemCode, detail = ''): Result<Held, TakeoverError> {
  return failure({ code, by: null, detail });
}
