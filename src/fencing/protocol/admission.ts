/**
 * Decides whether a returned path may join the multipath map of a mounted disk. A pure state machine.
 *
 * This machine may have been fenced a moment ago. A new registration would then let it write old dirty pages. So the
 * path is registered while nothing can use it. Afterwards three checks must pass:
 * - No newer key is registered, unless the disk is a volume's.
 * - The reservation is ours.
 * - An old path, the witness, is still registered. Only a REGISTER on that path shows this, since keys name no path.
 *
 * These checks find an earlier takeover. A later one removes our key from every path, also from the new one (SPC-4
 * §5.13.11.2.5). A refused path is unregistered again. Reference: src/fencing/README.md, "Outside a takeover".
 */
import { assert, unreachable } from '../../lib/assert.ts';
import type {
  PathId,
  PrCommand,
  PrReply,
  ReservationKey,
  ReservationType,
} from '../fence-device.ts';
import type { ProtocolStep } from './protocol-step.ts';
import { isReservedFor, rivalAmong } from './registrants.ts';
import { MAX_REPEATS } from './takeover.ts';

export type AdmissionGoal = {
  readonly key: ReservationKey;
  readonly type: ReservationType;
  /** Outside the map, and kept there until the answer. */
  readonly path: PathId;
  /** In the map, and verified by the takeover or an earlier admission. */
  readonly witness: PathId;
  readonly aptpl: boolean;
};

export type AdmissionVerdict = { readonly kind: 'admitted' | 'refused' };

type Facts = {
  readonly goal: AdmissionGoal;
  readonly repeats: number;
  /** It was not registered before this attempt. */
  readonly fresh: boolean;
};

export type AdmissionState =
  | {
      readonly kind:
        | 'registering'
        | 'confirming'
        | 'reading-keys'
        | 'reading-reservation'
        | 'touching-witness'
        | 'withdrawing';
      readonly facts: Facts;
    }
  | { readonly kind: 'over'; readonly verdict: AdmissionVerdict };

export type AdmissionStep = ProtocolStep<AdmissionState>;

type Asking = Exclude<AdmissionState, { kind: 'over' }>;

export function beginAdmission(goal: AdmissionGoal): AdmissionStep {
  assert(goal.path !== goal.witness, 'a path cannot be its own witness');
  return emit({ kind: 'registering', facts: { goal, repeats: 0, fresh: true } });
}

export function admit(state: AdmissionState, reply: PrReply): AdmissionStep {
  if (state.kind === 'over') return { state, commands: [] };
  assert(reply.path === commandOf(state).path, 'a reply of another path');
  switch (reply.kind) {
    case 'unit-attention':
    case 'busy':
      return emit(repeat(state));
    case 'path-lost':
    case 'timeout':
    case 'not-supported':
    case 'no-room':
      return emit(refuse(state));
    case 'reservation-conflict':
      return emit(onConflict(state));
    case 'keys':
      return emit(onKeys(state, reply.keys));
    case 'reservation':
      return emit(onReservation(state, isReservedFor(state.facts.goal, reply)));
    case 'good':
      return emit(onGood(state));
    default:
      return unreachable(reply);
  }
}

function commandOf({ kind, facts }: Asking): PrCommand {
  const { key, path, witness, aptpl } = facts.goal;
  switch (kind) {
    case 'registering':
      return { kind: 'register', path, current: 0n, key, aptpl };
    case 'confirming':
      return { kind: 'register', path, current: key, key, aptpl };
    case 'reading-keys':
      return { kind: 'read-keys', path: witness };
    case 'reading-reservation':
      return { kind: 'read-reservation', path: witness };
    case 'touching-witness':
      return { kind: 'register', path: witness, current: key, key, aptpl };
    case 'withdrawing':
      return { kind: 'register', path, current: key, key: 0n, aptpl };
    default:
      return unreachable(kind);
  }
}

function onGood(state: Asking): AdmissionState {
  if (state.kind === 'touching-witness') return over('admitted');
  if (state.kind === 'withdrawing') return over('refused');
  return next(state, 'reading-keys');
}

function onConflict(state: Asking): AdmissionState {
  if (state.kind !== 'registering') return refuse(state);
  // The path is registered already, with our key if only its link was down. That registration is never withdrawn.
  return { kind: 'confirming', facts: { ...state.facts, repeats: 0, fresh: false } };
}

function onKeys(state: Asking, keys: readonly ReservationKey[]): AdmissionState {
  const { key } = state.facts.goal;
  const fenced = rivalAmong(state.facts.goal, keys) !== undefined || !keys.includes(key);
  return fenced ? refuse(state) : next(state, 'reading-reservation');
}

function onReservation(state: Asking, isOurs: boolean): AdmissionState {
  return isOurs ? next(state, 'touching-witness') : refuse(state);
}

function next(state: Asking, kind: Asking['kind']): AdmissionState {
  return { kind, facts: { ...state.facts, repeats: 0 } };
}

function repeat(state: Asking): AdmissionState {
  if (state.facts.repeats >= MAX_REPEATS) return refuse(state);
  return { ...state, facts: { ...state.facts, repeats: state.facts.repeats + 1 } };
}

/** A register whose answer was lost may have been done: it is withdrawn too. */
function refuse(state: Asking): AdmissionState {
  if (state.kind === 'withdrawing' || !state.facts.fresh) return over('refused');
  return next(state, 'withdrawing');
}

function over(kind: AdmissionVerdict['kind']): AdmissionState {
  return { kind: 'over', verdict: { kind } };
}

function emit(state: AdmissionState): AdmissionStep {
  return { state, commands: state.kind === 'over' ? [] : [commandOf(state)] };
}
