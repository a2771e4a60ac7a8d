/**
 * The vocabulary of an outage. It is here because the dashboard cannot load `cluster/`. Stored records hold positions
 * in these lists, so add new words at the end.
 */

/** Why a group stopped serving, or why it did not come back at the first try. */
export const CAUSE_KINDS = [
  'start',
  'move',
  'restart',
  'stop',
  /** An edit has restarted resources. */
  'change',
  /** The owner's daemon has ended, and has stopped the group gracefully. */
  'shutdown',
  'node-lost',
  'daemon-lost',
  /** The owner has rebooted, or has a new daemon, and no longer runs the group. */
  'node-restarted',
  'failure',
  'lease',
  'storage',
  'network',
  /** No node could take the group. */
  'blocked',
  /** No entry has named the cause. */
  'other',
] as const;
export type CauseKind = (typeof CAUSE_KINDS)[number];

const PLANNED: readonly CauseKind[] = ['start', 'move', 'restart', 'stop', 'change', 'shutdown'];

export function isPlannedCause({ kind }: { readonly kind: CauseKind }): boolean {
  return PLANNED.includes(kind);
}

/** What an outage waits for while no resource starts or stops. */
export const STAGE_KINDS = [
  /** Its owner still has the group, and no takeover is decided. */
  'recovery',
  /** The owner was told to stop. */
  'stop',
  /** The group has no owner: the leader decides, backs off, or finds no node. */
  'node',
  /** The group is stopped on purpose. */
  'operator',
  /** The new owner waits for commits, and for the end of the old lease. */
  'takeover',
  /** Further takeovers have failed, and their steps were dropped. */
  'retries',
] as const;
export type StageKind = (typeof STAGE_KINDS)[number];

/** With these codes, a group waits for its turn, which is a part of any plan. */
export function isQueued(code: string | undefined): boolean {
  return code === 'NODE_BUSY' || code === 'WAITS_FOR_GROUP';
}
