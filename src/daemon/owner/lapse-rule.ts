/**
 * How long a group may live without a lease. A lost lease silences a group, and only a successor kills it. That holds
 * for a group that its own disk fences, because no write of it can reach the disk after a takeover (P2).
 *
 * Any other group dies soon after its lease. A successor relies on that, or on a fence that costs this node more than
 * the group: a volume's.
 *
 * Reference: src/lease/README.md, "A lost lease silences".
 */
import type { ResourceDefinition } from '../../cluster/definition.ts';
import { needsFencedStorage } from '../../cluster/dependencies.ts';
import type { GroupPolicy } from '../../cluster/policy.ts';
import type { DerivedTimeouts } from '../../cluster/timing.ts';
import type { Millis } from '../../lib/ids.ts';
import { classOf } from '../../resources/manifests.ts';

/** Longer than the reboot of a switch stack. A database that is frozen for longer has lost its clients anyway. */
export const LONGEST_LAPSE_MS: Millis = 600_000;

/** Both times count from the soft expiry. */
export type LapseRule = {
  readonly isDiskFenced: boolean;
  /** The group is killed if it is not silent by then. */
  readonly silentWithinMs: Millis;
  /** A silent group is killed if no renewal has come by then. */
  readonly renewedWithinMs: Millis;
};

/** `resources` are the critical ones. An optional resource is killed at each lapse. */
export function lapseRuleOf(
  resources: readonly ResourceDefinition[],
  { waitsForLease }: Pick<GroupPolicy, 'waitsForLease'>,
  { leaseMs, teardownMs, quorumLossGraceMs }: DerivedTimeouts,
): LapseRule {
  if (!waitsForLease && isFencedByItsDisk(resources))
    return { isDiskFenced: true, silentWithinMs: leaseMs, renewedWithinMs: LONGEST_LAPSE_MS };
  const renewedWithinMs = teardownMs + quorumLossGraceMs;
  return { isDiskFenced: false, silentWithinMs: teardownMs, renewedWithinMs };
}

function isFencedByItsDisk(resources: readonly ResourceDefinition[]): boolean {
  const applications = resources.filter((resource) => classOf(resource) === 'application');
  return (
    resources.some((resource) => classOf(resource) === 'disk') &&
    resources.every(({ type }) => type !== 'volume') &&
    applications.every((application) => needsFencedStorage(application, resources))
  );
}
