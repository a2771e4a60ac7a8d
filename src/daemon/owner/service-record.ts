/**
 * Notes when an owner stops and resumes serving a group within one epoch, for the history of outages. No other
 * decision depends on it.
 *
 * Only the owner knows these moments: during a lapse nothing can be committed, and a restart in place begins no epoch.
 */
import type { DerivedTimeouts } from '../../cluster/timing.ts';
import { ROUND_MS, SILENT_ROUNDS } from '../../detector/client-network.ts';
import type { Millis } from '../../lib/ids.ts';
import type { GroupRun } from '../../owner/group-run.ts';
import type { Context } from '../context.ts';
import { type Effect, type GroupContext, report } from '../effects.ts';
import type { NodeEvent, OfKind } from '../events.ts';
import { LONGEST_LAPSE_MS } from './lapse-rule.ts';
import type { ResourceReport } from './resource-report.ts';

type Service =
  | { readonly kind: 'not-yet' }
  /** `doubtedMs`: a monitor has complained, and had last found its resource well at this time. */
  | { readonly kind: 'serving'; readonly sinceMs: Millis; readonly doubtedMs: Millis }
  | { readonly kind: 'interrupted'; readonly sinceMs: Millis; readonly isPlanned: boolean };

export type Interruption = { readonly lastedMs: Millis; readonly isPlanned: boolean };

export type ServiceFacts = {
  readonly serves: boolean;
  /** An operator has asked for what goes on. */
  readonly isPlanned: boolean;
  /** The last moment at which the lease was valid. A daemon that has hung learns of its end only later. */
  readonly leasedUntilMs: Millis;
};

export class ServiceRecord {
  private service: Service = { kind: 'not-yet' };

  /** For a group of an earlier daemon, which has served until its lease ended. */
  inherit(serveUntilMs: Millis, now: Millis): void {
    this.service =
      now < serveUntilMs
        ? { kind: 'serving', sinceMs: now, doubtedMs: Infinity }
        : { kind: 'interrupted', sinceMs: serveUntilMs, isPlanned: false };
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
  observe({ serves, isPlanned, leasedUntilMs }: ServiceFacts, now: Millis): Interruption | null {
    const before = this.service;
    if (serves) {
      const sinceMs = before.kind === 'serving' ? before.sinceMs : now;
      this.service = { kind: 'serving', sinceMs, doubtedMs: Infinity };
      if (before.kind !== 'interrupted') return null;
      return { lastedMs: now - before.sinceMs, isPlanned: before.isPlanned };
    }
    if (before.kind === 'serving') {
      const sinceMs = Math.max(before.sinceMs, Math.min(before.doubtedMs, leasedUntilMs, now));
      this.service = { kind: 'interrupted', sinceMs, isPlanned };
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
  { lease, detection }: Context<'lease' | 'detection'>,
  { run, resourceReport }: { readonly run: GroupRun; readonly resourceReport: ResourceReport },
  now: Millis,
): ServiceFacts {
  const { adoption, change } = run.situation;
  const isUp = adoption.isRunning ? run.runs && !adoption.isFrozen : run.phase === 'serving';
  const isStalled =
    resourceReport.stalled !== undefined || detection.isCutOffFromClients(run.group, now);
  const isHindered = run.suspended || run.isRepairing || isStalled;
  return {
    serves: isUp && !isHindered,
    isPlanned: change.isOpen,
    leasedUntilMs: lease.lastValidMs(now),
  };
}

/** The guardian forgets the end of a lease that has lapsed. But its deadline for the kill was counted from there. */
export function inheritedServiceEndMs(
  { serveUntilMs, downByMs, graceEndMs }: OfKind<NodeEvent, 'inherited'>,
  { leaseMs, teardownMs }: DerivedTimeouts,
): Millis {
  if (graceEndMs !== undefined) return graceEndMs - LONGEST_LAPSE_MS - teardownMs;
  return serveUntilMs > 0 ? serveUntilMs : downByMs - leaseMs;
}

/** Tells the history of an interruption that has just ended. */
export function resumedReport({ group, epoch, node }: GroupContext, ended: Interruption): Effect {
  const lastedMs = Math.round(ended.lastedMs);
  return report({ kind: 'resumed', group, epoch, node, ...ended, lastedMs, unservedMs: lastedMs });
}
