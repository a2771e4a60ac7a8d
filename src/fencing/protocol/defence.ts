/**
 * The owner's regular check that it still holds the disk on every path. A pure state machine.
 *
 * A fenced node finds its key gone or a newer key present, and must stop at once. The defence preempts older keys,
 * which a thawed machine may have registered late. It never adds a registration and never reserves: a mount must not
 * regain a right that it lost, since it would write old dirty pages.
 *
 * Some targets answer "good" to a preempt and remove nothing. So each preempt is followed by READ KEYS.
 * The owner can only report a key that survives: a RELEASE or a CLEAR would open the disk to every machine.
 *
 * A member of a volume runs the same check. It accepts the other members' keys, and preempts the dead ones.
 *
 * Reference: src/fencing/README.md, "Outside a takeover".
 */
import { assert, assertDefined, unreachable } from '../../lib/assert.ts';
import type {
  PathId,
  PrCommand,
  PrReply,
  ReservationKey,
  ReservationType,
} from '../fence-device.ts';
import { standing } from './key.ts';
import type { ProtocolStep } from './protocol-step.ts';
import { isReservedFor, type Registrants, rivalAmong, roleOf } from './registrants.ts';
import { MAX_REPEATS } from './takeover.ts';

export type DefenceGoal = {
  readonly key: ReservationKey;
  readonly type: ReservationType;
  /** The paths that the takeover verified. */
  readonly paths: readonly PathId[];
  readonly aptpl: boolean;
  /** Only for the disk of a volume. */
  readonly registrants?: Registrants | undefined;
};

export type DefenceVerdict =
  | {
      readonly kind: 'mine';
      /** Paths that gave no answer in time; the others are still ours. */
      readonly silent: readonly PathId[];
      /** Keys that are not of this cluster: with type 5 their owners can write. An alarm. */
      readonly foreignKeys: readonly ReservationKey[];
      /** Keys of fenced nodes that were still there after their preempts. An alarm. */
      readonly survivors: readonly ReservationKey[];
    }
  /** The owner must stop at once. `by` is the newer key or the holder, if there is one. */
  | { readonly kind: 'fenced'; readonly by: ReservationKey | null }
  /** The reservation is ours, but this live path cannot write. The owner stops, and a new epoch registers it. */
  | { readonly kind: 'registration-lost'; readonly path: PathId }
  /** No path answers: nothing is known. `fence.ts` tells a slow disk from a lost one. */
  | { readonly kind: 'unreachable' };

type Facts = {
  readonly goal: DefenceGoal;
  /** Paths still to look at; the first one is being looked at. */
  readonly left: readonly PathId[];
  readonly repeats: number;
  readonly silent: readonly PathId[];
  /** As last read, without a key that was preempted since. */
  readonly keys: readonly ReservationKey[];
  /** One entry for each preempt that the target has answered. */
  readonly preempted: readonly ReservationKey[];
};

export type DefenceState =
  | { readonly kind: 'reading-keys' | 'reading-back'; readonly facts: Facts }
  | { readonly kind: 'reading-reservation'; readonly facts: Facts }
  | { readonly kind: 'touching'; readonly facts: Facts }
  | {
      readonly kind: 'preempting';
      readonly facts: Facts;
      readonly victim: ReservationKey;
      readonly abort: boolean;
    }
  | { readonly kind: 'over'; readonly verdict: DefenceVerdict };

export type DefenceStep = ProtocolStep<DefenceState>;

type Looking = Exclude<DefenceState, { kind: 'over' }>;

/** Of one key in one defence. A late REGISTER on another path may put the key back after the first. */
const MAX_PREEMPTS = 2;

export function beginDefence(goal: DefenceGoal): DefenceStep {
  assert(goal.paths.length > 0, 'a defence needs a path');
  const facts = { goal, left: goal.paths, repeats: 0, silent: [], keys: [], preempted: [] };
  return emit({ kind: 'reading-keys', facts });
}

export function defend(state: DefenceState, reply: PrReply): DefenceStep {
  if (state.kind === 'over') return { state, commands: [] };
  assert(reply.path === commandOf(state).path, 'a reply of another path');
  switch (reply.kind) {
    case 'unit-attention':
    case 'busy':
      return emit(repeat(state));
    case 'path-lost':
    case 'timeout':
      return emit(silent(state));
    case 'not-supported':
    case 'no-room': // Cannot happen, since the defence adds no registration.
      if (state.kind !== 'preempting') return emit(silent(state));
      return emit(state.abort ? { ...state, abort: false } : readBack(state));
    case 'reservation-conflict':
      return emit(onConflict(state));
    case 'keys':
      return emit(onKeys(state, reply.keys));
    case 'reservation':
      return emit(onReservation(state.facts, reply));
    case 'good':
      return emit(state.kind === 'preempting' ? readBack(state) : preemptOlder(state.facts));
    default:
      return unreachable(reply);
  }
}

function commandOf(state: Looking): PrCommand {
  const { goal, left } = state.facts;
  const { key, type, aptpl } = goal;
  const path = assertDefined(left[0], 'a path to look at');
  switch (state.kind) {
    case 'reading-keys':
    case 'reading-back':
      return { kind: 'read-keys', path };
    case 'reading-reservation':
      return { kind: 'read-reservation', path };
    case 'touching':
      return { kind: 'register', path, current: key, key, aptpl };
    case 'preempting':
      return {
        kind: state.abort ? 'preempt-and-abort' : 'preempt',
        path,
        key,
        victim: state.victim,
        type,
      };
    default:
      return unreachable(state);
  }
}

function onKeys({ kind, facts }: Looking, keys: readonly ReservationKey[]): DefenceState {
  const rival = rivalAmong(facts.goal, keys);
  if (rival !== undefined) return over({ kind: 'fenced', by: rival });
  const next = { ...facts, keys, repeats: 0 };
  if (kind === 'reading-back' && keys.includes(facts.goal.key)) return preemptOlder(next);
  // Our key may be gone; who took it stands in the reservation.
  return { kind: 'reading-reservation', facts: next };
}

function onReservation(
  facts: Facts,
  found: Extract<PrReply, { kind: 'reservation' }>,
): DefenceState {
  const { holder } = found;
  const { key, paths } = facts.goal;
  if (!facts.keys.includes(key) || !isReservedFor(facts.goal, found)) {
    return over({ kind: 'fenced', by: holder === key || holder === 0n ? null : holder });
  }
  const next = { ...facts, repeats: 0 };
  // With several paths, only a REGISTER on each shows which one has lost its key.
  return paths.length > 1 ? { kind: 'touching', facts: next } : preemptOlder(next);
}

/** preempting → reading-back. Only that read shows what the preempt has done. */
function readBack({ facts, victim }: Extract<Looking, { kind: 'preempting' }>): DefenceState {
  const keys = facts.keys.filter((key) => key !== victim);
  const preempted = [...facts.preempted, victim];
  return { kind: 'reading-back', facts: { ...facts, keys, preempted, repeats: 0 } };
}

/** A conflict on REGISTER means that the path has lost its registration. */
function onConflict(state: Looking): DefenceState {
  const facts = { ...state.facts, repeats: 0 };
  const path = assertDefined(facts.left[0], 'a path');
  if (state.kind === 'touching') return over({ kind: 'registration-lost', path });
  // The victim may have left, or we may just have been fenced.
  return state.kind === 'preempting' ? readBack(state) : nextPath(facts);
}

function preemptOlder(facts: Facts): DefenceState {
  const { registrants } = facts.goal;
  const older = facts.keys.filter((key) => {
    if (registrants !== undefined) return roleOf({ ...facts.goal, registrants }, key) === 'dead';
    const place = standing(facts.goal.key, key);
    return place === 'older' || place === 'own-older';
  });
  const victim = older.find((key) => !hasSurvived(facts, key));
  if (victim === undefined) return nextPath(facts);
  const abort = registrants === undefined;
  return { kind: 'preempting', facts: { ...facts, repeats: 0 }, victim, abort };
}

function hasSurvived({ preempted }: Facts, key: ReservationKey): boolean {
  return preempted.filter((otherKey) => otherKey === key).length >= MAX_PREEMPTS;
}

function nextPath(facts: Facts): DefenceState {
  const left = facts.left.slice(1);
  if (left.length > 0) return { kind: 'reading-keys', facts: { ...facts, left, repeats: 0 } };
  const { goal, silent } = facts;
  const keys = [...new Set(facts.keys)];
  if (silent.length === goal.paths.length) return over({ kind: 'unreachable' });
  const foreignKeys = keys.filter((key) => standing(goal.key, key) === 'foreign');
  const survivors = keys.filter((key) => hasSurvived(facts, key));
  return over({ kind: 'mine', silent, foreignKeys, survivors });
}

function repeat(state: Looking): DefenceState {
  const { facts } = state;
  if (facts.repeats >= MAX_REPEATS) return silent(state);
  return { ...state, facts: { ...facts, repeats: facts.repeats + 1 } };
}

function silent({ facts }: Looking): DefenceState {
  const path = assertDefined(facts.left[0], 'a path');
  return nextPath({ ...facts, silent: [...facts.silent, path] });
}

function over(verdict: DefenceVerdict): DefenceState {
  return { kind: 'over', verdict };
}

function emit(state: DefenceState): DefenceStep {
  return { state, commands: state.kind === 'over' ? [] : [commandOf(state)] };
}
