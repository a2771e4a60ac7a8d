/**
 * Joins the disk of a volume, or fences its dead members. A pure state machine: one command, then its reply.
 *
 *   join:  read the reservation → read the keys → REGISTER on each path → RESERVE → verify
 *   fence: read the keys ⇄ PREEMPT a dead key → LOGICAL UNIT RESET → verify → read the keys
 *
 * A fence resets even if it found no dead key. An earlier fencer may have died after its PREEMPT, or a rebooted node
 * may have swapped its key. The target can still hold a write of the dead member in both cases. PREEMPT AND ABORT
 * would not cover them, and LIO aborts the survivors' commands with it.
 *
 * No member unregisters, since two that leave at once would end the reservation. The others preempt a leaver's key.
 * Reference: SPC-4 §5.13.10, §5.13.11.2.5; SAM-5 §7.7.
 */
import { assert, assertDefined, unreachable } from '../../lib/assert.ts';
import type { ProblemCode } from '../../lib/problems.ts';
import type { PathId, PrCommand, PrReply, ReservationKey } from '../fence-device.ts';
import { standing } from './key.ts';
import type { ProtocolStep } from './protocol-step.ts';
import { type Registrants, roleOf, SHARED_TYPE } from './registrants.ts';
import { MAX_REPEATS } from './takeover.ts';

export type SharingGoal = {
  readonly task: 'join' | 'fence';
  readonly key: ReservationKey;
  readonly registrants: Registrants;
  /** A join gets every path that the block layer will use. A fence gets the registered ones. */
  readonly paths: readonly PathId[];
  readonly aptpl: boolean;
};

type Facts = {
  readonly goal: SharingGoal;
  /** The paths that still answer. */
  readonly paths: readonly PathId[];
  readonly round: number;
  readonly repeats: number;
  /** The latest victim for which the target has answered "good". */
  readonly preempted: ReservationKey | null;
};

type Doing =
  | { readonly kind: 'reading-reservation' | 'reserving' | 'resetting' | 'verifying' }
  | { readonly kind: 'reading-keys'; readonly wasReset: boolean }
  | {
      readonly kind: 'registering';
      readonly left: readonly PathId[];
      /** The keys that a path of this node may have. 0 stands for none. */
      readonly candidates: readonly ReservationKey[];
      readonly tried: number;
    }
  | { readonly kind: 'preempting'; readonly victims: readonly ReservationKey[] };

type Running = Doing & { readonly facts: Facts };

export type SharingState =
  | Running
  /** After a join, only these paths may carry IO. */
  | { readonly kind: 'done'; readonly paths: readonly PathId[] }
  | { readonly kind: 'failed'; readonly code: ProblemCode; readonly by: ReservationKey | null };

/** Each lost path allows one more. */
const MAX_ROUNDS = 8;

export function beginSharing(goal: SharingGoal): ProtocolStep<SharingState> {
  return emit(nextRound({ goal, paths: goal.paths, round: 0, repeats: 0, preempted: null }));
}

export function share(state: SharingState, reply: PrReply): ProtocolStep<SharingState> {
  if (state.kind === 'done' || state.kind === 'failed') return emit(state);
  assert(reply.path === commandOf(state).path, 'a reply of another path');
  if (reply.kind !== 'unit-attention' && reply.kind !== 'busy') {
    return emit(onReply({ ...state, facts: { ...state.facts, repeats: 0 } }, reply));
  }
  const facts = { ...state.facts, repeats: state.facts.repeats + 1 };
  return emit(facts.repeats > MAX_REPEATS ? withoutPath(facts, reply.path) : { ...state, facts });
}

function commandOf(state: Running): PrCommand {
  const { key, aptpl } = state.facts.goal;
  const path = assertDefined(state.facts.paths[0], 'a path that answers');
  switch (state.kind) {
    case 'reading-reservation':
    case 'verifying':
      return { kind: 'read-reservation', path };
    case 'reading-keys':
      return { kind: 'read-keys', path };
    case 'registering': {
      const current = assertDefined(state.candidates[state.tried], 'a candidate key');
      return {
        kind: 'register',
        path: assertDefined(state.left[0], 'a path'),
        current,
        key,
        aptpl,
      };
    }
    case 'reserving':
      return { kind: 'reserve', path, key, type: SHARED_TYPE };
    case 'preempting': {
      const victim = assertDefined(state.victims[0], 'a victim');
      return { kind: 'preempt', path, key, victim, type: SHARED_TYPE };
    }
    case 'resetting':
      return { kind: 'logical-unit-reset', path };
    default:
      return unreachable(state);
  }
}

function onReply(state: Running, reply: PrReply): SharingState {
  const { facts } = state;
  switch (reply.kind) {
    case 'keys':
      assert(state.kind === 'reading-keys', 'only READ KEYS answers keys');
      if (facts.goal.task === 'join') return register(facts, reply.keys);
      return removeDead(facts, reply.keys, state.wasReset);
    case 'reservation':
      return onReservation(state, reply);
    case 'good':
      return onGood(state);
    case 'reservation-conflict':
      return onConflict(state);
    case 'not-supported':
      return failed('VOLUME_DISK_UNSUITABLE');
    case 'no-room':
      return failed('RESERVATION_KEYS_FULL');
    case 'timeout':
      return facts.paths.length > 1 ? withoutPath(facts, reply.path) : nextRound(facts);
    default:
      return withoutPath(facts, reply.path);
  }
}

/** A fence reads the keys last: its own key proves that no CLEAR has opened the disk meanwhile. */
function onReservation(
  { kind, facts }: Running,
  { holder, type }: Extract<PrReply, { kind: 'reservation' }>,
): SharingState {
  const isShared = type === SHARED_TYPE;
  if (facts.goal.task === 'fence') {
    return isShared ? { kind: 'reading-keys', facts, wasReset: true } : failed('DISK_FENCED');
  }
  if (holder !== null && !isShared) return failed('VOLUME_DISK_RESERVED', holder);
  if (kind !== 'verifying') return { kind: 'reading-keys', facts, wasReset: false };
  return isShared ? { kind: 'done', paths: facts.paths } : failed('DISK_FENCED');
}

/** reading-keys → registering. REGISTER compares and swaps, so a late one never replaces a newer key. */
function register(facts: Facts, keys: readonly ReservationKey[]): SharingState {
  const { goal } = facts;
  const foreign = keys.find((key) => roleOf(goal, key) === 'foreign');
  if (foreign !== undefined) return failed('FOREIGN_RESERVATION', foreign);
  const own = keys.filter((key) => key === goal.key || standing(goal.key, key) === 'own-older');
  const candidates = [...new Set([...own, 0n])];
  return { kind: 'registering', facts, left: facts.paths, candidates, tried: 0 };
}

/** reading-keys → preempting | resetting | done. Only a reset after a read without dead keys counts. */
function removeDead(
  facts: Facts,
  keys: readonly ReservationKey[],
  wasReset: boolean,
): SharingState {
  const { goal } = facts;
  if (!keys.includes(goal.key)) return failed('DISK_FENCED');
  const newer = keys.find((key) => roleOf(goal, key) === 'newer');
  if (newer !== undefined) return failed('VOLUME_KEY_NEWER', newer);
  const victims = [...new Set(keys.filter((key) => roleOf(goal, key) === 'dead'))];
  const survivor = victims.find((key) => key === facts.preempted);
  if (survivor !== undefined && isLastRound(facts)) return failed('KEY_SURVIVES_PREEMPT', survivor);
  if (victims.length > 0) return { kind: 'preempting', facts, victims };
  return wasReset ? { kind: 'done', paths: facts.paths } : { kind: 'resetting', facts };
}

function onGood(state: Running): SharingState {
  const { facts } = state;
  switch (state.kind) {
    case 'registering': {
      const left = state.left.slice(1);
      return left.length > 0 ? { ...state, left, tried: 0 } : { kind: 'reserving', facts };
    }
    case 'preempting': {
      const [preempted = null, ...victims] = state.victims;
      return victims.length > 0 ? { ...state, victims } : nextRound({ ...facts, preempted });
    }
    default:
      assert(state.kind === 'reserving' || state.kind === 'resetting', 'a read answers data');
      return { kind: 'verifying', facts };
  }
}

/** The disk is not as it was read, and the command did nothing. */
function onConflict(state: Running): SharingState {
  if (state.kind === 'registering' && state.tried + 1 < state.candidates.length) {
    return { ...state, tried: state.tried + 1 };
  }
  // A preempted joiner that registered again could keep a fence from ever ending.
  return state.kind === 'reserving' ? failed('DISK_FENCED') : nextRound(state.facts);
}

/** The lost command may have been executed, so everything is read again on the other paths. */
function withoutPath(facts: Facts, path: PathId): SharingState {
  return nextRound({ ...facts, paths: facts.paths.filter((other) => other !== path) });
}

function isLastRound({ goal, paths, round }: Facts): boolean {
  return round >= MAX_ROUNDS + goal.paths.length - paths.length;
}

function nextRound(before: Facts): SharingState {
  if (before.paths.length === 0) return failed('DISK_PATHS_LOST');
  if (isLastRound(before)) return failed('TAKEOVER_ROUNDS_EXHAUSTED');
  const facts = { ...before, round: before.round + 1, repeats: 0 };
  if (facts.goal.task === 'join') return { kind: 'reading-reservation', facts };
  return { kind: 'reading-keys', facts, wasReset: false };
}

function failed(code: ProblemCode, by: ReservationKey | null = null): SharingState {
  return { kind: 'failed', code, by };
}

function emit(state: SharingState): ProtocolStep<SharingState> {
  const isOver = state.kind === 'done' || state.kind === 'failed';
  return { state, commands: isOver ? [] : [commandOf(state)] };
}
