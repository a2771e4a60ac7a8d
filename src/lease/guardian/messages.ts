/**
 * The messages between the daemon and its guardian: one line of JSON each, over a pipe. Times are CLOCK_MONOTONIC,
 * which both processes share.
 */
import type { Epoch, GroupId, LeaseSubject, Millis } from '../../lib/ids.ts';
import type { Teardown } from '../../linux/teardown.ts';

/** A message about one epoch of one group. */
type About<Kind> = { readonly kind: Kind; readonly group: GroupId; readonly epoch: Epoch };

/** `steps` freeze the applications. The teardown list says how to silence the addresses. `forMs` is the grace. */
export type Freeze = { readonly steps: readonly Teardown[]; readonly forMs: Millis };

export type ToGuardian =
  /**
   * Sets the teardown list of a group. The guardian runs it when `downByMs` passes or the pipe closes.
   * The deadlines count only for a guardian that does not hold this epoch yet. They open no address.
   */
  | (About<'register'> & {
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
      /** When that wait ends. Only a guardian sets it, and the next daemon's `register` clears it. */
      readonly staysUntilMs?: Millis;
      /** The end of a grace that `awaitsThaw`. While it is set, it counts in place of `downByMs`. */
      readonly graceEndMs?: Millis;
      /** Set: at the end of its lease, the group is frozen and not torn down. */
      readonly freeze?: Freeze;
    })
  /** Freezes the group now, because the daemon's agents have not adopted all of it. */
  | About<'freeze'>
  /** Runs the teardown now. */
  | About<'tear-down'>
  /**
   * A grant of the node's lease. The packet filter lets the addresses of `subjects` pass until `serveUntilMs`.
   * Any other group keeps the deadlines that it has.
   */
  | {
      readonly kind: 'renew';
      readonly requestId: number;
      readonly serveUntilMs: Millis;
      readonly downByMs: Millis;
      readonly subjects: readonly LeaseSubject[];
    }
  /** The node's lease is void. No address passes until the next `renew`, and no group waits for another daemon. */
  | { readonly kind: 'silence' }
  /**
   * The group is silent and frozen. So it may stay until `downByMs`, unless a later `renew` covers it.
   * `awaitsThaw`: only `thawed` ends this grace, because the daemon may never count that renewal.
   */
  | (About<'frozen'> & { readonly downByMs: Millis; readonly awaitsThaw?: true })
  /** The daemon resumes the group next. So the deadline of its newest renewal counts again. */
  | About<'thawed'>
  /** `keepsBlocked`: an action of the daemon may still add an address. A second `unregister` follows its end. */
  | (About<'unregister'> & { readonly keepsBlocked?: true })
  /** The guardian answers when it has handled all earlier messages. */
  | { readonly kind: 'ping' };

export type RegisteredGroup = Extract<ToGuardian, { kind: 'register' }>;

/** The guardian suspends the mount with this lock table at `serveUntilMs`. Null ends the guard. */
export type RegisteredVolume = {
  readonly kind: 'register-volume';
  readonly requestId: number;
  readonly table: string;
  readonly serveUntilMs: Millis | null;
};
export type VolumeRegistered = { readonly kind: 'volume-registered'; readonly requestId: number };

/** No group serves longer without a daemon: the kernel may drop a floating address after 40 s without one. */
export const LONGEST_STAY_MS: Millis = 35_000;

export type FromGuardian =
  /** `inherited`, `volumes`: the running groups and the volumes that it has taken over from an earlier guardian. */
  | {
      readonly kind: 'ready';
      readonly pid: number;
      readonly inherited?: readonly RegisteredGroup[];
      readonly volumes?: readonly RegisteredVolume[];
    }
  /** The pipe has closed, and the guardian keeps groups for the next daemon. */
  | { readonly kind: 'staying' }
  | { readonly kind: 'pong' }
  /** The daemon counts a grant only after this, and not for the groups in `refused`. */
  | {
      readonly kind: 'renewed';
      readonly requestId: number;
      readonly refused: readonly GroupId[];
    }
  | (About<'torn-down'> & { readonly failures: readonly string[] });

/** The datagram (JSON) that a guardian sends to the members after a teardown. */
export type GuardianEvidence = About<'torn-down'> & {
  readonly clusterId: string;
  readonly secret: string;
};
