/**
 * The messages between the daemon and its guardian: one line of JSON each, over a pipe. Times are CLOCK_MONOTONIC,
 * which both processes share.
 */
import type { Epoch, GroupId, Millis } from '../lib/ids.ts';
import type { Teardown } from '../system/teardown.ts';

type Subjects = readonly (readonly [group: GroupId, epoch: Epoch])[];

export type ToGuardian =
  /**
   * Sets the teardown list and the deadlines of a group. The packet filter lets `addresses` pass until `serveUntilMs`.
   * The guardian runs `teardown` when `downByMs` passes or the pipe closes.
   */
  | {
      readonly kind: 'arm';
      readonly requestId: number;
      readonly group: GroupId;
      readonly epoch: Epoch;
      readonly serveUntilMs: Millis;
      readonly downByMs: Millis;
      readonly addresses: readonly string[];
      readonly teardown: readonly Teardown[];
      /** Published after the teardown as proof for the leader. */
      readonly secret: string;
      /** `host:port` (UDP) of the other members, on every interconnect. */
      readonly publishTo: readonly string[];
      /** Set: after the end of the daemon, the group waits for the next one, which gets this text. */
      readonly handover?: string;
      /** When that wait ends. Only a guardian sets it, and the next daemon's `arm` clears it. */
      readonly staysUntilMs?: Millis;
    }
  /** Runs the teardown now. */
  | { readonly kind: 'tear-down'; readonly group: GroupId; readonly epoch: Epoch }
  /** Sets new deadlines for armed groups, in one transaction of the packet filter. Their lists stay. */
  | {
      readonly kind: 'renew';
      readonly requestId: number;
      readonly serveUntilMs: Millis;
      readonly downByMs: Millis;
      readonly subjects: Subjects;
    }
  /**
   * Sets new deadlines for all groups of the common lease, or for none. The answer is `armed` or `refused`.
   * `subjects` begins a new list, and `joined` adds to the current one. Any other message about a listed group ends the
   * list, except for `leave-common`.
   */
  | {
      readonly kind: 'renew-common';
      readonly requestId: number;
      readonly serveUntilMs: Millis;
      readonly downByMs: Millis;
      readonly subjects?: Subjects;
      readonly joined?: Subjects;
    }
  /** Takes a group off that list. It keeps its deadlines. */
  | { readonly kind: 'leave-common'; readonly group: GroupId }
  | {
      readonly kind: 'disarm';
      readonly requestId: number;
      readonly group: GroupId;
      readonly epoch: Epoch;
    };

export type ArmedGroup = Extract<ToGuardian, { kind: 'arm' }>;

/** The guardian pauses the mount with this lock table at `serveUntilMs`. Null ends the guard. */
export type ArmedVolume = {
  readonly kind: 'arm-volume';
  readonly requestId: number;
  readonly table: string;
  readonly serveUntilMs: Millis | null;
};
export type VolumeArmed = { readonly kind: 'volume-armed'; readonly requestId: number };

/** No group waits longer for a daemon: the kernel may drop a floating address after 40 s without one. */
export const LONGEST_STAY_MS: Millis = 35_000;

export type FromGuardian =
  /** `inherited`, `volumes`: the running groups and the volumes that it has taken over from an earlier guardian. */
  | {
      readonly kind: 'ready';
      readonly pid: number;
      readonly inherited?: readonly ArmedGroup[];
      readonly volumes?: readonly ArmedVolume[];
    }
  /** The pipe has closed, and the guardian keeps groups for the next daemon. */
  | { readonly kind: 'staying' }
  /** No acknowledgement, no renewal: the daemon counts a lease only when it is acknowledged. */
  | { readonly kind: 'armed'; readonly requestId: number }
  /** As `armed`, for all groups of the renewal but these. */
  | {
      readonly kind: 'renewed';
      readonly requestId: number;
      readonly refused: readonly GroupId[];
    }
  | { readonly kind: 'disarmed'; readonly requestId: number }
  /** Not armed, and why: the epoch is older than what it holds or has torn down, or the filter failed. */
  | { readonly kind: 'refused'; readonly requestId: number; readonly reason: string }
  | {
      readonly kind: 'torn-down';
      readonly group: GroupId;
      readonly epoch: Epoch;
      readonly failures: readonly string[];
    };

/** The datagram (JSON) that a guardian sends to the members after a teardown. */
export type GuardianEvidence = {
  readonly kind: 'torn-down';
  readonly clusterId: string;
  readonly group: GroupId;
  readonly epoch: Epoch;
  readonly secret: string;
};
