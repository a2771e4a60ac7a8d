/**
 * How long a group may live without a lease. A lost lease silences a group, and only a successor kills it. That needs
 * a disk, which shows the successor to an owner that hears no other node.
 *
 * If that disk fences the group, no write of it can reach the disk after a takeover (P2), so a part of it may still
 * run. Any other group must be frozen completely before its successor may start.
 *
 * Reference: src/lease/README.md, "A lost lease silences".
 */
import type { ResourceDefinition } from '../../cluster/definition.ts';
import { needsFencedStorage } from '../../cluster/dependencies.ts';
import type { GroupPolicy } from '../../cluster/policy.ts';
import type { DerivedTimeouts } from '../../cluster/timing.ts';
import type { Millis } from '../../lib/ids.ts';
import { mayRelyOnFences } from '../../planner/short-wait.ts';
import { classOf } from '../../resources/manifests.ts';

/** Longer than the reboot of a switch stack. A database that is frozen for longer has lost its clients anyway. */
export const LONGEST_LAPSE_MS: Millis = 600_000;

/** How long a silent group waits for a renewal. Only a thaw ends a `long` grace; a renewal ends a `short` one. */
export type Grace = 'short' | 'long';

/** All times count from the soft expiry. */
export type LapseRule = {
  readonly isDiskFenced: boolean;
  /** A volume rules the long grace out, because its fence would cost this node more than the group. */
  readonly longestGrace: Grace;
  /** The group is killed if it is not silent by then. */
  readonly silentWithinMs: Millis;
  /** The successor waits for the whole lease, even for one that this node has voided. So the kill waits too. */
  readonly usesWholeLease: boolean;
  /** A silent group is killed if no renewal has come by then. */
  readonly renewedWithinMs: Readonly<Record<Grace, Millis>>;
};

/** `resources` are the critical ones. An optional resource is killed at each lapse. */
export function lapseRuleOf(
  resources: readonly ResourceDefinition[],
  { waitsForLease }: Pick<GroupPolicy, 'waitsForLease'>,
  { leaseMs, teardownMs, quorumLossGraceMs }: DerivedTimeouts,
): LapseRule {
  const hasOwnDisk =
    resources.some((resource) => classOf(resource) === 'disk') &&
    resources.every(({ type }) => type !== 'volume');
  const applications = resources.filter((resource) => classOf(resource) === 'application');
  const isDiskFenced =
    hasOwnDisk &&
    !waitsForLease &&
    applications.every((application) => needsFencedStorage(application, resources));
  return {
    isDiskFenced,
    longestGrace: hasOwnDisk ? 'long' : 'short',
    silentWithinMs: isDiskFenced ? leaseMs : teardownMs,
    usesWholeLease: waitsForLease || !mayRelyOnFences(resources, classOf),
    renewedWithinMs: { short: teardownMs + quorumLossGraceMs, long: LONGEST_LAPSE_MS },
  };
}
