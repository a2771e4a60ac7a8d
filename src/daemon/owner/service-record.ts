/**
 * Notes when an owner stops and resumes serving a group within one epoch, for the record of outages. No other
 * decision depends on it.
 *
 * Only the owner knows these moments: during a lapse nothing can be committed, and a restart in place begins no epoch.
 */
import type { Account, Cause } from '../../cluster/outages/schema.ts';
import { isPlanned } from '../../cluster/outages/sums.ts';
import { groupOf } from '../../cluster/queries.ts';
import type { DerivedTimeouts } from '../../cluster/timing.ts';
import { ROUND_MS, SILENT_ROUNDS } from '../../detector/client-network.ts';
import type { Millis, NodeId } from '../../lib/ids.ts';
import type { CauseKind } from '../../lib/outage.ts';
import type { GroupRun } from '../../owner/group-run.ts';
import type { Context } from '../context.ts';
import { type Effect, type GroupContext, report } from '../effects.ts';
import type { NodeEvent, OfKind } from '../events.ts';
import { InterruptionAccount } from './interruption-account.ts';
import { LONGEST_LAPSE_MS } from './lapse-rule.ts';
import type { ResourceReport } from './resource-report.ts';

type Service =
  | { readonly kind: 'not-yet' }
  /** `doubtedMs`: a monitor has complained, and had last found its resource well at this time. */
  | { readonly kind: 'serving'; readonly sinceMs: Millis; readonly doubtedMs: Millis }
  | { readonly kind: 'interrupted'; readonly sinceMs: Millis };

export type Interruption = { readonly lastedMs: Millis; readonly account: Account };

export type ServiceFacts = {
  readonly serves: boolean;
  /** Why it does not serve. Null: it stops as it was told, or a resource has failed, which the account knows. */
  readonly hindrance: Cause | null;
  /** The last moment at which the lease was valid. A daemon that has hung learns of its end only later. */
  readonly leasedUntilMs: Millis;
};

export class ServiceRecord {
  readonly account = new InterruptionAccount();
  private service: Service = { kind: 'not-yet' };

  /** For a group of an earlier daemon, which has served until its lease ended. */
  inherit(serveUntilMs: Millis, node: NodeId, now: Millis): void {
    if (now < serveUntilMs) {
      this.service = { kind: 'serving', sinceMs: now, doubtedMs: Infinity };
      return;
    }
    this.service = { kind: 'interrupted', sinceMs: serveUntilMs };
    this.account.blame({ kind: 'lease', node, detail: '' });
  }

  /** If the next `observe` finds the service interrupted, the interruption counts from `wellMs`. */
  doubt(wellMs: Millis): void {
    if (this.service.kind === 'serving') this.service = { ...this.service, doubtedMs: wellMs };
  }

  /** The hellos have another result. If this node is now cut off from clients, the silence began some rounds ago. */
  doubtReach(now: Millis): void {
    this.doubt(now - SILENT_ROUNDS * ROUND_MS);
  }

  /** not-yet -> serving <-> interrupted. Returns the interruption that has just ended. */
  observe({ serves, hindrance, leasedUntilMs }: ServiceFacts, now: Millis): Interruption | null {
    const before = this.service;
    if (serves) {
      const sinceMs = before.kind === 'serving' ? before.sinceMs : now;
      this.service = { kind: 'serving', sinceMs, doubtedMs: Infinity };
      if (before.kind === 'interrupted')
        return { lastedMs: now - before.sinceMs, account: this.account.take(now) };
      this.account.clear();
      return null;
    }
    if (before.kind === 'serving') {
      const sinceMs = Math.max(before.sinceMs, Math.min(before.doubtedMs, leasedUntilMs, now));
      this.service = { kind: 'interrupted', sinceMs };
      if (hindrance !== null) this.account.blame(hindrance);
    }
    return null;
  }

  /** Null: the group has never served in this epoch. */
  unservedMs(now: Millis): Millis | null {
    if (this.service.kind === 'not-yet') return null;
    return this.service.kind === 'serving' ? 0 : now - this.service.sinceMs;
  }
}

/** A group does not serve while it is frozen, repairs an address, is stalled, or is cut off from its clients. */
export function serviceFactsOf(
  {
    config: { node },
    lease,
    detection,
    replica,
  }: Context<'config' | 'lease' | 'detection' | 'replica'>,
  { run, resourceReport }: { readonly run: GroupRun; readonly resourceReport: ResourceReport },
  now: Millis,
): ServiceFacts {
  const { adoption, change } = run.situation;
  const isUp = adoption.isRunning ? run.runs && !adoption.isFrozen : run.phase === 'serving';
  const leasedUntilMs = lease.lastValidMs(now);
  const { stalled } = resourceReport;
  const isCutOff = detection.isCutOffFromClients(run.group, now);
  const serves = isUp && !run.suspended && !run.isRepairing && stalled === undefined && !isCutOff;
  const because = (kind: CauseKind, detail = ''): ServiceFacts => ({
    serves,
    hindrance: { kind, node, detail },
    leasedUntilMs,
  });
  if (serves) return { serves, hindrance: null, leasedUntilMs };
  if (run.suspended || adoption.isFrozen || leasedUntilMs < now) return because('lease');
  if (stalled === 'storage') return because('storage');
  if (stalled !== undefined) return because('network', `it waits for its ${stalled}`);
  if (isCutOff) return because('network');
  if (!change.isOpen) return { serves, hindrance: null, leasedUntilMs };
  const orders = Object.entries(groupOf(replica.state, run.group)?.orders ?? {});
  const [resource] = orders.find(([, { verb, isDone }]) => verb === 'restart' && !isDone) ?? [];
  if (resource === undefined) return because('change');
  return { serves, hindrance: { kind: 'restart', node, resource, detail: '' }, leasedUntilMs };
}

/** The guardian forgets the end of a lease that has lapsed. But its deadline for the kill was counted from there. */
export function inheritedServiceEndMs(
  { serveUntilMs, downByMs, graceEndMs }: OfKind<NodeEvent, 'inherited'>,
  { leaseMs, teardownMs }: DerivedTimeouts,
): Millis {
  if (graceEndMs !== undefined) return graceEndMs - LONGEST_LAPSE_MS - teardownMs;
  return serveUntilMs > 0 ? serveUntilMs : downByMs - leaseMs;
}

/** Tells the cluster of an interruption that has just ended. */
export function resumedReport({ group, epoch, node }: GroupContext, ended: Interruption): Effect {
  const { account } = ended;
  const { cause, setback } = account;
  const lastedMs = Math.round(ended.lastedMs);
  const facts = { lastedMs, unservedMs: lastedMs, account };
  return report({
    kind: 'resumed',
    group,
    epoch,
    node,
    ...facts,
    isPlanned: cause !== null && isPlanned({ cause, setback }),
  });
}
