/**
 * Takes a disk from its earlier owners. A pure state machine: it asks for one command and receives the reply.
 *
 * Another node may take the disk between any two commands. So each change names the key that it expects, and a
 * conflict means "read again". The takeover ends with a read-back on every path.
 *
 * The alert is a late write: the target accepted it from the old owner but has not executed it yet. Only a confirmed
 * abort, a reset, or the clean stop of its sender rules it out.
 *
 * Types 1 and 5 are proven by exploration, and types 3 and 6 follow the same rules. Types 7 and 8 are refused.
 * Reference: src/fencing/README.md, "The takeover"; SPC-4 §5.13.7, §5.13.9, §5.13.11.2.
 */
import { assert, assertDefined, unreachable } from '../../lib/assert.ts';
import type { PathId, PrCommand, PrReply, ReservationKey } from '../fence-device.ts';
import { unpackKey } from './key.ts';
import {
  aloneOn,
  failed,
  holdsByPath,
  isPredecessor,
  lateWritePossible,
  obstacle,
  olderKeys,
  ownCandidates,
  pastRulesOut,
  sparedKey,
  withGap,
  withHolder,
  withKeys,
  withSwapped,
  withTaking,
} from './takeover-rules.ts';
import {
  CHECKS,
  type Facts,
  type Running,
  type TakeoverGoal,
  type TakeoverHeld,
  type TakeoverInput,
  type TakeoverState,
  type TakeoverStep,
} from './takeover-state.ts';

/** Full passes from the first read on; each lost path allows one more. */
const MAX_ROUNDS = 6;
/** A nexus queues a handful of unit attentions; a target that is busy for longer is not usable. */
export const MAX_REPEATS = 10;

type Preempting = Extract<TakeoverState, { kind: 'preempting' }>;
type Verifying = Extract<TakeoverState, { kind: 'verifying' }>;
type Success = Extract<PrReply, { kind: 'keys' }> | ReservationReply | { readonly kind: 'good' };
type ReservationReply = Extract<PrReply, { kind: 'reservation' }>;

export function begin(goal: TakeoverGoal): TakeoverStep {
  assert(goal.paths.length > 0, 'a takeover needs a path');
  assert(new Set(goal.paths).size === goal.paths.length, 'a path is named twice');
  assert(unpackKey(goal.key).epoch <= goal.lastEpoch, 'the own epoch is not committed');
  const facts: Facts = {
    goal,
    paths: goal.paths,
    round: 1,
    repeats: 0,
    keys: [],
    unaborted: [],
    abortedSome: false,
    took: false,
    gap: false,
    elsewhere: false,
    canAbort: goal.abort !== false,
    mayBeIgnored: false,
    canReset: true,
    taking: null,
    wasReset: false,
    guaranteed: true,
  };
  const noSingleHolder = goal.type === 7 || goal.type === 8;
  if (noSingleHolder || (holdsByPath(facts) && goal.paths.length > 1)) {
    return emit(failed('RESERVATION_TYPE_UNSUPPORTED', null));
  }
  return emit({ kind: 'reading-keys', facts });
}

export function step(state: TakeoverState, input: TakeoverInput): TakeoverStep {
  if (state.kind === 'held' || state.kind === 'failed') return { state, commands: [] };
  if (input.kind === 'deadline') return emit(failed('TAKEOVER_TIMED_OUT', null));
  const { reply } = input;
  assert(reply.path === commandOf(state).path, 'a reply of another path');
  switch (reply.kind) {
    case 'unit-attention':
    case 'busy':
      return emit(repeat(state, reply.path));
    case 'path-lost':
      return emit(withoutPath(state.facts, reply.path));
    case 'timeout':
      return emit(afterTimeout(state.facts, reply.path));
    case 'not-supported':
      return emit(withoutSupport(state));
    case 'no-room':
      return emit(failed('RESERVATION_KEYS_FULL', null));
    case 'reservation-conflict':
      return emit(onConflict(state));
    case 'keys':
    case 'reservation':
      return emit(onSuccess(withoutRepeats(state), reply));
    case 'good':
      return emit(onSuccess(withoutRepeats(state), { kind: 'good' }));
    default:
      return unreachable(reply);
  }
}

/** The command that a state waits for: the whole conversation, at one glance. */
function commandOf(state: Running): PrCommand {
  const { goal, paths, canAbort } = state.facts;
  const path = assertDefined(paths[0], 'a path that answers');
  switch (state.kind) {
    case 'reading-keys':
      return { kind: 'read-keys', path };
    case 'reading-reservation':
      return { kind: 'read-reservation', path };
    case 'registering':
      return {
        kind: 'register',
        path: assertDefined(state.left[0], 'a path to register'),
        current: assertDefined(state.candidates[0], 'a candidate key'),
        key: goal.key,
        aptpl: goal.aptpl,
      };
    case 'reserving':
      return { kind: 'reserve', path, key: goal.key, type: goal.type };
    case 'preempting':
      return {
        kind: canAbort ? 'preempt-and-abort' : 'preempt',
        path,
        key: goal.key,
        victim: assertDefined(state.victims[0], 'a victim'),
        type: goal.type,
      };
    case 'verifying':
      return verification(state);
    case 'resetting':
      return { kind: 'logical-unit-reset', path };
    case 'flushing':
      return { kind: 'synchronize-cache', path };
    default:
      return unreachable(state);
  }
}

/**
 * Keys do not tell which path they came from. REGISTER of the own key onto itself changes nothing and succeeds
 * only on a registered path; RESERVE by the holder changes nothing and succeeds only on the holding path,
 * which is registered then.
 */
function verification(state: Verifying): PrCommand {
  const { key, type, aptpl } = state.facts.goal;
  const path = assertDefined(state.left[0], 'a path to verify');
  switch (state.check) {
    case 'keys':
      return { kind: 'read-keys', path };
    case 'reservation':
      return { kind: 'read-reservation', path };
    case 'registration':
      return { kind: 'register', path, current: key, key, aptpl };
    case 'holding':
      return { kind: 'reserve', path, key, type };
    default:
      return unreachable(state.check);
  }
}

function onSuccess(state: Running, reply: Success): TakeoverState {
  const { facts } = state;
  switch (state.kind) {
    case 'reading-keys': {
      assert(reply.kind === 'keys', 'READ KEYS answers keys');
      const read = withKeys(facts, reply.keys);
      return obstacle(read) ?? register(read, facts.paths);
    }
    case 'reading-reservation': {
      assert(reply.kind === 'reservation', 'READ RESERVATION answers a reservation');
      if (reply.type === 7 || reply.type === 8) {
        return failed('RESERVATION_TYPE_UNSUPPORTED', reply.holder);
      }
      // The holder may have come after the keys were read: it is judged like each of them.
      const read = withHolder(facts, reply.holder);
      const stop = obstacle(read);
      return stop ?? take(withGap(withTaking(read, reply.holder), reply.holder), reply);
    }
    case 'registering':
      return register(
        withSwapped(facts, assertDefined(state.candidates[0], 'a key')),
        state.left.slice(1),
      );
    case 'reserving':
      return preempt({ ...facts, took: true }, olderKeys(facts));
    case 'preempting':
      return preempt(afterPreempt(state), state.victims.slice(1));
    case 'verifying':
      return afterCheck(state, reply);
    case 'resetting':
      // What was in flight is gone; what was registered stays and is looked at again.
      return verify({ ...facts, wasReset: true, gap: false, unaborted: [] });
    case 'flushing':
      return held(facts);
    default:
      return unreachable(state);
  }
}

/** A conflict says that the disk is not as it was read. Nothing was done: read again. */
function onConflict(state: Running): TakeoverState {
  if (state.kind === 'verifying' && state.check === 'holding') {
    return nextRound({ ...state.facts, elsewhere: true });
  }
  if (state.kind !== 'registering') return nextRound(state.facts);
  const candidates = state.candidates.slice(1);
  if (candidates.length > 0) return { ...withoutRepeats(state), candidates };
  // Only the conflict shows that this host has the key. A member's replacement has its number, but is another host.
  const spared = sparedKey(state.facts);
  return spared === undefined ? nextRound(state.facts) : failed('LATE_WRITES_POSSIBLE', spared);
}

/**
 * reading → registering → reading who holds: on each path the key that it may hold now is swapped for ours. The
 * keys are not read again: a PREEMPT of one that is gone conflicts, and one that came is found at the end.
 */
function register(facts: Facts, left: readonly PathId[]): TakeoverState {
  if (left.length === 0) return { kind: 'reading-reservation', facts };
  return { kind: 'registering', facts, left, candidates: ownCandidates(facts) };
}

/**
 * reading → reserving | preempting | verifying: registered and read again, now the disk is taken.
 */
function take(read: Facts, { holder, type }: ReservationReply): TakeoverState {
  const { goal } = read;
  const asHolder = holder === null || holder === goal.key;
  const facts = { ...read, mayBeIgnored: asHolder && goal.reset === false };
  if (holder === null) return { kind: 'reserving', facts };
  if (holder === goal.key) {
    // The reservation is ours. If it has another type or belongs to an earlier nexus, preempt our own key. SPC-4
    // allows that and keeps the sender registered.
    const again = type === goal.type && !facts.elsewhere ? [] : [goal.key];
    return preempt(facts, [...again, ...olderKeys(facts)]);
  }
  // The holder comes last, because Linux' NVMe target ignores a preempt that the holder sends.
  return preempt(facts, [...olderKeys(facts).filter((key) => key !== holder), holder]);
}

/**
 * → preempting, one victim after the other → verifying, or resetting first where that is needed for certain:
 * what is verified before a reset has to be verified again.
 */
function preempt(facts: Facts, victims: readonly ReservationKey[]): TakeoverState {
  if (victims.length > 0) return { kind: 'preempting', facts, victims };
  return mustReset(facts) ? { kind: 'resetting', facts } : verify(facts);
}

function afterPreempt({ facts, victims }: Preempting): Facts {
  if (!facts.canAbort || facts.mayBeIgnored) return { ...facts, took: true, elsewhere: false };
  const victim = assertDefined(victims[0], 'a victim');
  // An abort of our own key says nothing about the predecessor's writes.
  if (victim === facts.goal.key) return { ...facts, took: true, elsewhere: false };
  const unaborted = facts.unaborted.filter((key) => key !== victim);
  const abortedSome = facts.abortedSome || isPredecessor(facts, victim);
  const taking = facts.taking && {
    ...facts.taking,
    aborted: [...facts.taking.aborted, unpackKey(victim).epoch],
  };
  return { ...facts, took: true, abortedSome, unaborted, taking };
}

function verify(facts: Facts): TakeoverState {
  return { kind: 'verifying', facts, left: facts.paths, check: 'keys' };
}

/** verifying → verifying | resetting | flushing, or reading in another round. */
function afterCheck(state: Verifying, reply: Success): TakeoverState {
  const facts = reply.kind === 'keys' ? withKeys(state.facts, reply.keys) : state.facts;
  if (reply.kind === 'keys') {
    const stop = obstacle(facts);
    if (stop !== null) return stop;
    // The target has answered "good" to a preempt of each older key that this round knew.
    const survivor = olderKeys(state.facts).find((key) => reply.keys.includes(key));
    if (survivor !== undefined && isLastRound(facts))
      return failed('KEY_SURVIVES_PREEMPT', survivor);
    if (!aloneOn(facts)) return nextRound(facts);
  }
  if (reply.kind === 'reservation') {
    const { key, type } = facts.goal;
    if (reply.holder !== key || reply.type !== type) return nextRound(facts);
  }
  const checks = CHECKS[holdsByPath(facts) ? 'oneHolds' : 'allWrite'];
  const check = checks[checks.indexOf(state.check) + 1];
  if (check !== undefined) return { ...state, facts, check };
  const left = state.left.slice(1);
  return left.length > 0 ? { ...state, facts, left, check: 'keys' } : settle(facts);
}

/** verified → resetting | flushing */
function settle(facts: Facts): TakeoverState {
  return { kind: mustReset(facts) ? 'resetting' : 'flushing', facts };
}

/** A target that has refused a reset is not asked again. */
function mustReset(facts: Facts): boolean {
  return facts.guaranteed && lateWritePossible(facts);
}

function repeat(state: Running, path: PathId): TakeoverState {
  const { facts } = state;
  if (facts.repeats >= MAX_REPEATS) return withoutPath(facts, path);
  return { ...state, facts: { ...facts, repeats: facts.repeats + 1 } };
}

/** The lost command may have been executed, so everything is read again on the other paths. */
function withoutPath(facts: Facts, path: PathId): TakeoverState {
  const paths = facts.paths.filter((other) => other !== path);
  if (paths.length === 0) return failed('DISK_PATHS_LOST', null);
  return nextRound({ ...facts, paths });
}

/** Drops a slow path if another one remains. The last path gets another round. */
function afterTimeout(facts: Facts, path: PathId): TakeoverState {
  return facts.paths.length > 1 ? withoutPath(facts, path) : nextRound(facts);
}

function withoutSupport(state: Running): TakeoverState {
  const { facts } = state;
  switch (state.kind) {
    case 'preempting':
      if (!facts.canAbort) return failed('RESERVATIONS_UNSUPPORTED', null);
      return { ...state, facts: { ...facts, repeats: 0, canAbort: false } };
    case 'resetting':
      if (pastRulesOut(facts)) return verify({ ...facts, repeats: 0, canReset: false });
      if (!facts.goal.acceptLateWrites) return failed('LATE_WRITES_POSSIBLE', null);
      return verify({ ...facts, repeats: 0, guaranteed: false });
    case 'flushing':
      // SBC-3: optional. A target without it has no volatile cache to write back.
      return held(facts);
    default:
      return failed('RESERVATIONS_UNSUPPORTED', null);
  }
}

function isLastRound({ goal, paths, round }: Facts): boolean {
  return round >= MAX_ROUNDS + goal.paths.length - paths.length;
}

function nextRound(facts: Facts): TakeoverState {
  if (isLastRound(facts)) return failed('TAKEOVER_ROUNDS_EXHAUSTED', null);
  const next = { ...facts, repeats: 0, round: facts.round + 1 };
  return { kind: 'reading-keys', facts: next };
}

function held({ goal, paths, round, wasReset, guaranteed }: Facts): TakeoverHeld {
  const { key, type } = goal;
  return { kind: 'held', key, type, paths, rounds: round, wasReset, guaranteed };
}

function withoutRepeats<T extends Running>(state: T): T {
  return { ...state, facts: { ...state.facts, repeats: 0 } };
}

function emit(state: TakeoverState): TakeoverStep {
  const over = state.kind === 'held' || state.kind === 'failed';
  return { state, commands: over ? [] : [commandOf(state)] };
}
