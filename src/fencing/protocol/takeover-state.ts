/** The goal, the states and the results of a takeover. `takeover.ts` has the steps. */
import type { DiskPast } from '../../cluster/disk-past.ts';
import type { KeyRange } from '../../cluster/state.ts';
import type { Epoch } from '../../lib/ids.ts';
import type { PathId, PrReply, ReservationKey, ReservationType } from '../fence-device.ts';
import type { ProtocolStep } from './protocol-step.ts';

export type TakeoverGoal = {
  readonly key: ReservationKey;
  /** 7 and 8 are refused. 1 and 3 allow one path only: a mere registrant cannot write. */
  readonly type: ReservationType;
  /** Every path that the block layer will use. Not empty, no duplicates. */
  readonly paths: readonly PathId[];
  /** False: the target has refused PREEMPT AND ABORT before. */
  readonly abort?: boolean;
  /** False: the target is known to have no reset. A SCSI target never says that in advance. */
  readonly reset?: boolean;
  /** Every earlier epoch's takeover of this disk was verified and committed. */
  readonly predecessorFenced: boolean;
  /**
   * Epoch of that last takeover. Only the abort of its key (or of a newer one) proves that its
   * writes are over: after a CLEAR an older attacker may hold the disk in its place. Left out where
   * it is not known; then every abort counts.
   */
  readonly predecessor?: Epoch | undefined;
  /** Used only if the target has no reset: see `pastRulesOut`. */
  readonly past?: DiskPast | undefined;
  /** The keys that the log has issued for this disk. Missing: the tag alone shows whose a key is. */
  readonly issued?: readonly KeyRange[] | undefined;
  /** Highest epoch that the cluster is known to have committed. */
  readonly lastEpoch: Epoch;
  /** False only for a target without PTPL_C that the operator accepted. */
  readonly aptpl: boolean;
  /** The operator accepts a target that can neither abort nor reset: `guaranteed` is then false. */
  readonly acceptLateWrites: boolean;
};

export type TakeoverFailure =
  | 'TAKEOVER_SUPERSEDED'
  | 'STATE_ROLLED_BACK'
  | 'FOREIGN_RESERVATION'
  | 'RESERVATION_TYPE_UNSUPPORTED'
  | 'RESERVATIONS_UNSUPPORTED'
  | 'RESERVATION_KEYS_FULL'
  | 'LATE_WRITES_POSSIBLE'
  | 'KEY_SURVIVES_PREEMPT'
  | 'DISK_PATHS_LOST'
  | 'TAKEOVER_ROUNDS_EXHAUSTED'
  | 'TAKEOVER_TIMED_OUT';

/** What an attempt has learnt so far. */
export type Facts = {
  readonly goal: TakeoverGoal;
  /** The paths that still answer. The first one does what is done once for the logical unit. */
  readonly paths: readonly PathId[];
  readonly round: number;
  /** Repetitions of the command that is out (unit attention, busy). */
  readonly repeats: number;
  /** As last read, with what we registered since; one entry per registered nexus. */
  readonly keys: readonly ReservationKey[];
  /** Older keys seen on the disk whose tasks the target has not confirmed to be aborted. */
  readonly unaborted: readonly ReservationKey[];
  /** Did a PREEMPT AND ABORT of the predecessor's key, or of a newer one, succeed? */
  readonly abortedSome: boolean;
  /** Did a RESERVE or a PREEMPT of ours succeed, as far as its answer or the disk told? */
  readonly took: boolean;
  /** The disk had no reservation for a while, so any machine could write. Only a reset ends such a write. */
  readonly gap: boolean;
  /** Our key holds the reservation through an earlier nexus, not through this path. */
  readonly elsewhere: boolean;
  /** False once the target refused PREEMPT AND ABORT. */
  readonly canAbort: boolean;
  /** This round preempts as the holder, on a target without a reset. Linux' NVMe target then aborts nothing. */
  readonly mayBeIgnored: boolean;
  /** False once the target refused a reset, and `goal.past` took its place. */
  readonly canReset: boolean;
  /** Only with `goal.past`: the epoch from which we take the reservation, and the aborts confirmed since. */
  readonly taking: { readonly from: Epoch | null; readonly aborted: readonly Epoch[] } | null;
  readonly wasReset: boolean;
  readonly guaranteed: boolean;
};

export type Check = 'keys' | 'reservation' | 'registration' | 'holding';
/** What `verifying` asks on each path, in this order: where one path holds; where every registered one writes. */
export const CHECKS: Readonly<Record<'oneHolds' | 'allWrite', readonly Check[]>> = {
  oneHolds: ['keys', 'reservation', 'holding'],
  allWrite: ['keys', 'reservation', 'registration'],
};

/** Each state is the command that is out: see `commandOf`. */
export type TakeoverState =
  /** Before anything is changed: may this disk be taken? */
  | { readonly kind: 'reading-keys'; readonly facts: Facts }
  /** Registered: who has to be preempted? */
  | { readonly kind: 'reading-reservation'; readonly facts: Facts }
  | {
      readonly kind: 'registering';
      readonly facts: Facts;
      readonly left: readonly PathId[];
      /** What the first path of `left` may hold now, most likely first. */
      readonly candidates: readonly ReservationKey[];
    }
  | { readonly kind: 'reserving'; readonly facts: Facts }
  | {
      readonly kind: 'preempting';
      readonly facts: Facts;
      readonly victims: readonly ReservationKey[];
    }
  | {
      readonly kind: 'verifying';
      readonly facts: Facts;
      readonly left: readonly PathId[];
      readonly check: Check;
    }
  | { readonly kind: 'resetting'; readonly facts: Facts }
  | { readonly kind: 'flushing'; readonly facts: Facts }
  | TakeoverHeld
  | TakeoverFailed;

export type TakeoverHeld = {
  readonly kind: 'held';
  readonly key: ReservationKey;
  readonly type: ReservationType;
  /** Verified: only these may carry IO. Paths that did not answer are not among them. */
  readonly paths: readonly PathId[];
  readonly rounds: number;
  readonly wasReset: boolean;
  /** False: a write accepted earlier may still land (P2 not guaranteed on this target). */
  readonly guaranteed: boolean;
};

export type TakeoverFailed = {
  readonly kind: 'failed';
  readonly code: TakeoverFailure;
  /** The key that stands in the way, when it is a key. */
  readonly by: ReservationKey | null;
};

export type TakeoverInput =
  { readonly kind: 'reply'; readonly reply: PrReply } | { readonly kind: 'deadline' };

export type TakeoverStep = ProtocolStep<TakeoverState>;

/** A state in which a command is out. */
export type Running = Exclude<TakeoverState, TakeoverHeld | TakeoverFailed>;
