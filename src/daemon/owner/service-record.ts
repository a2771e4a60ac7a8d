/**
 * Notes when an owner stops and resumes serving a group within one epoch, and when it cannot tell (`suspicion.ts`).
 * That is for the record of outages, and no other decision depends on it.
 *
 * Only the owner knows these moments: during a lapse nothing can be committed, and a restart in place begins no epoch.
 */
import type { Account, Cause } from '../../cluster/outages/schema.ts';
import { isPlanned } from '../../cluster/outages/sums.ts';
import { groupOf } from '../../cluster/queries.ts';
import type { DerivedTimeouts } from '../../cluster/timing.ts';
import { CLIENT_ROUNDS, type Reach, SILENT_ROUNDS } from '../../detector/client-network.ts';
import type { Millis, NodeId } from '../../lib/ids.ts';
import type { CauseKind } from '../../lib/outage.ts';
import type { GroupRun } from '../../owner/group-run.ts';
import type { Context } from '../context.ts';
import { type Effect, type GroupContext, report } from '../effects.ts';
import type { NodeEvent, OfKind } from '../events.ts';
import { InterruptionAccount } from './interruption-account.ts';
import { LONGEST_LAPSE_MS } from './lapse-rule.ts';
import type { ResourceReport, Suspect } from './resource-report.ts';
import { type Suspicion, silenceOf, suspicionOf } from './suspicion.ts';

type Serving = {
  readonly kind: 'serving';
  readonly sinceMs: Millis;
  /** A monitor has just complained, and had last found its resource well at this time. */
  readonly doubtedMs: Millis;
  /** The first of the suspicions that have followed each other without a break. */
  readonly suspicion: Suspicion | null;
};

type Service =
  | { readonly kind: 'not-yet' }
  | Serving
  | { readonly kind: 'interrupted'; readonly sinceMs: Millis };

/** `lastedMs` is 0 if the account has only a suspicion. */
export type Interruption = { readonly lastedMs: Millis; readonly account: Account };

export type ServiceFacts = {
  readonly serves: boolean;
  /** Why it does not serve. Null: it stops as it was told, or a resource has failed, which the account knows. */
  readonly hindrance: Cause | null;
  /** The last moment at which the lease was valid. A daemon that has hung learns of its end only later. */
  readonly leasedUntilMs: Millis;
  readonly suspicion: Suspicion | null;
};

/** Two reports of one monitor differ by their time in the queue. A shorter suspicion is a part of the interruption. */
const SHORTEST_SUSPICION_MS: Millis = 500;

export class ServiceRecord {
  readonly account = new InterruptionAccount();
  private service: Service = { kind: 'not-yet' };
  private reach: Reach | null = null;

  /** For a group of an earlier daemon, which has served until its lease ended. */
  inherit(serveUntilMs: Millis, node: NodeId, now: Millis): void {
    if (now < serveUntilMs) {
      this.service = { kind: 'serving', sinceMs: now, doubtedMs: Infinity, suspicion: null };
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
  doubtReach(reach: Reach | null, now: Millis): void {
    this.doubt(now - silenceOf(this.reach === 'only-clients' ? CLIENT_ROUNDS : SILENT_ROUNDS));
    this.reach = reach;
  }

  /** not-yet -> serving <-> interrupted. Returns the interruption or the suspicion that has just ended. */
  observe(facts: ServiceFacts, now: Millis): Interruption | null {
    const before = this.service;
    if (!facts.serves) {
      if (before.kind === 'serving') this.interrupt(before, facts, now);
      return null;
    }
    const ended = this.endedBy(facts, now);
    const begun = { sinceMs: now, doubtedMs: Infinity, suspicion: null };
    const serving = before.kind === 'serving' && ended === null ? before : begun;
    const { sinceMs } = serving;
    const suspicion = suspicionDuring(serving, facts);
    this.service = { kind: 'serving', sinceMs, doubtedMs: Infinity, suspicion };
    return ended;
  }

  /** What ends if the group serves with these facts. */
  private endedBy(facts: ServiceFacts, now: Millis): Interruption | null {
    const { service, account } = this;
    if (service.kind === 'interrupted')
      return { lastedMs: now - service.sinceMs, account: account.take(now) };
    account.clear();
    if (service.kind === 'not-yet' || service.suspicion === null || facts.suspicion !== null)
      return null;
    account.blame(service.suspicion.cause);
    account.suspect(service.suspicion, now);
    return { lastedMs: 0, account: account.take(now) };
  }

  private interrupt(before: Serving, facts: ServiceFacts, now: Millis): void {
    const { hindrance, leasedUntilMs } = facts;
    const knownMs = Math.max(before.sinceMs, Math.min(before.doubtedMs, leasedUntilMs, now));
    const suspicion = suspicionDuring(before, facts);
    const earliestMs = Math.min(knownMs, suspicion?.sinceMs ?? knownMs);
    const hasLasted = suspicion !== null && knownMs - earliestMs >= SHORTEST_SUSPICION_MS;
    if (hasLasted) this.account.suspect(suspicion, knownMs);
    if (hindrance !== null) this.account.blame(hindrance);
    this.service = { kind: 'interrupted', sinceMs: hasLasted ? knownMs : earliestMs };
  }

  /** Null: the group has never served in this epoch. */
  unservedMs(now: Millis): Millis | null {
    if (this.service.kind === 'not-yet') return null;
    return this.service.kind === 'serving' ? 0 : now - this.service.sinceMs;
  }
}

function suspicionDuring(serving: Omit<Serving, 'kind'>, facts: ServiceFacts): Suspicion | null {
  if (serving.suspicion !== null || facts.suspicion === null) return serving.suspicion;
  const sinceMs = Math.max(serving.sinceMs, Math.min(serving.doubtedMs, facts.suspicion.sinceMs));
  return { ...facts.suspicion, sinceMs };
}

/** A group does not serve while it is frozen, repairs an address, is stalled, or is cut off from its clients. */
export function serviceFactsOf(
  context: Context<'config' | 'lease' | 'detection' | 'replica' | 'reach'>,
  owned: {
    readonly run: GroupRun;
    readonly resourceReport: ResourceReport;
    readonly suspect: Suspect | null;
  },
  now: Millis,
): ServiceFacts {
  const { lease, detection, replica } = context;
  const { node } = context.config;
  const { run, resourceReport, suspect } = owned;
  const { adoption, change } = run.situation;
  const isUp = adoption.isRunning ? run.runs && !adoption.isFrozen : run.phase === 'serving';
  const leasedUntilMs = lease.lastValidMs(now);
  const { stalled } = resourceReport;
  const isCutOff = detection.isCutOffFromClients(run.group, now);
  const serves = isUp && !run.suspended && !run.isRepairing && stalled === undefined && !isCutOff;
  const lapsedMs = run.suspended || adoption.isFrozen || leasedUntilMs < now ? leasedUntilMs : null;
  const suspicion = suspicionOf(context, { group: run.group, suspect, lapsedMs }, now);
  const facts = { serves, hindrance: null, leasedUntilMs, suspicion };
  const because = (kind: CauseKind, detail = ''): ServiceFacts => ({
    ...facts,
    hindrance: { kind, node, detail },
  });
  if (serves) return facts;
  if (lapsedMs !== null) return because('lease');
  if (stalled === 'storage') return because('storage');
  if (stalled !== undefined) return because('network', `it waits for its ${stalled}`);
  if (isCutOff) return because('network');
  if (!change.isOpen) return facts;
  const orders = Object.entries(groupOf(replica.state, run.group)?.orders ?? {});
  const [resource] = orders.find(([, { verb, isDone }]) => verb === 'restart' && !isDone) ?? [];
  if (resource === undefined) return because('change');
  return { ...facts, hindrance: { kind: 'restart', node, resource, detail: '' } };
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
