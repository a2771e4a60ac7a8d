/**
 * Knows which groups this node could take over now. It checks each group at intervals, because a node
 * that finds a missing disk only during a failover causes a second outage.
 *
 * Each group has its own check, so a disk that hangs delays no other group. Groups that run here are not
 * checked. `owner/io/preflight-probe.ts` asks the agents.
 */

import { groupNamedBy } from '../../cluster/command.ts';
import { allowsNode, policyOf } from '../../cluster/policy.ts';
import { groupOf, memberOf } from '../../cluster/queries.ts';
import type { GroupState } from '../../cluster/state.ts';
import { isEqual } from '../../lib/equal.ts';
import type { GroupId, Millis } from '../../lib/ids.ts';
import { valuesAt } from '../../lib/map.ts';
import { type Check, Part, type PreflightResult } from '../context.ts';
import { type Effect, report } from '../effects.ts';
import type { NodeEvent, OfKind } from '../events.ts';
import { isNewcomer } from '../members/admission.ts';

export type PreflightEvent =
  | OfKind<NodeEvent, 'deadline' | 'preflight-checked' | 'files-compared' | 'guardian-state'>
  | OfKind<Effect, 'applied' | 'group-ended' | 'dark'>;

/** A round with more groups is spread over the interval. */
export const CHECKED_AT_ONCE = 50;

export class Preflight extends Part<'config' | 'replica' | 'raft' | 'witness' | 'groups'> {
  private readonly known = new Map<GroupId, PreflightResult>();
  private readonly checking = new Map<GroupId, Check>();
  /**
   * Verdicts about an unknown key that are held back. A new owner's key can reach the disk before its
   * `assign` reaches this node.
   */
  private readonly doubted = new Map<GroupId, PreflightResult & { readonly untilMs: Millis }>();
  /** These outlive a verdict, because the standbys compare theirs with the owner's. */
  private readonly accounts = new Map<GroupId, number>();
  /** The groups that the current round has not reached yet. */
  private unchecked: GroupId[] = [];
  private batches = 1;
  private nextBatchMs: Millis = 0;
  /** A report of this node's initiator names is under way until then. */
  private reportsUntilMs: Millis = 0;
  /** Without its guardian, this node would get no lease for any group. */
  private guardian: 'answering' | 'silent' = 'answering';

  step(event: PreflightEvent, now: Millis): readonly Effect[] {
    const { config, replica } = this.node;
    switch (event.kind) {
      case 'deadline':
        return [...this.resolveDoubts(now), ...this.checkBatch(now)];
      case 'preflight-checked': {
        const { group, code, initiators, warning = null, detail } = event;
        const check = this.checking.get(group);
        if (check === undefined) return [];
        this.checking.delete(group);
        // Until the replica reaches this node's admission, it shows the names of an earlier machine.
        const isEarlier = isNewcomer(config, replica.state, []);
        const committed = isEarlier ? undefined : memberOf(replica.state, config.node)?.initiators;
        if (initiators !== undefined && initiators.join() !== committed?.join()) {
          return this.reportNames(group, initiators, now);
        }
        const cause = { code: code ?? warning, ...(detail && { detail }) };
        const verdict = { ...check, group, eligible: code === null, ...cause };
        const hasOtherAccounts = this.noteAccounts(group, event.accounts);
        const mayBeEarly =
          code === 'STATE_ROLLED_BACK' ||
          (code === 'FOREIGN_RESERVATION' && replica.state.issuedKeys !== undefined);
        if (!mayBeEarly) return this.accept(verdict, now, hasOtherAccounts);
        this.doubted.set(group, { ...verdict, untilMs: now + config.timeouts.silenceMs });
        return this.resolveDoubts(now);
      }
      case 'guardian-state':
        this.guardian = event.state;
        return [...this.known.keys()].map((group) => ({ kind: 'report-changed', group }));
      case 'group-ended':
      case 'files-compared':
        return this.check(event.group, now);
      case 'applied':
        return [...this.resolveDoubts(now), ...this.applied(event, now)];
      case 'dark':
        // A leader needs a new verdict before it goes on with the witness (`witness-precedence.ts`).
        if (this.node.witness.isVoter && this.node.raft.role === 'leader') this.nextBatchMs = now;
        return [];
    }
  }

  /** `only`: leaves the other groups out. */
  verdicts(only?: readonly GroupId[]): readonly PreflightResult[] {
    const verdicts = valuesAt(this.known, only);
    return this.guardian === 'answering' ? verdicts : verdicts.map(withoutGuardian);
  }

  /** The field of a heartbeat, from the last check of the group. */
  accountsOf(group: GroupId): { readonly accounts?: number } {
    const accounts = this.accounts.get(group);
    return accounts === undefined ? {} : { accounts };
  }

  get nextDeadlineMs(): Millis {
    let next = this.nextBatchMs;
    for (const { untilMs } of this.doubted.values()) next = Math.min(next, untilMs);
    return next;
  }

  private checkBatch(now: Millis): Effect[] {
    if (now < this.nextBatchMs) return [];
    const { config, replica } = this.node;
    if (this.unchecked.length === 0) {
      this.unchecked = [...new Set([...this.known.keys(), ...Object.keys(replica.state.groups)])];
      this.batches = Math.max(1, Math.ceil(this.unchecked.length / CHECKED_AT_ONCE));
    }
    const batch = this.unchecked.splice(0, CHECKED_AT_ONCE);
    // A new daemon can take no group before its first check.
    const isNew = (name: GroupId) => !this.known.has(name) && this.revisionToCheck(name) !== null;
    const pauseMs = config.timeouts.preflightIntervalMs / this.batches;
    this.nextBatchMs = now + (this.unchecked.some(isNew) ? pauseMs / 10 : pauseMs);
    return batch.flatMap((name) => this.check(name, now));
  }

  private applied({ envelope, before, after }: OfKind<Effect, 'applied'>, now: Millis): Effect[] {
    const { command } = envelope;
    const named = groupNamedBy(command);
    const names = named === null ? Object.keys(after.groups) : [named];
    const isReported = command.kind === 'set-initiators' && command.node === this.node.config.node;
    return names.flatMap((name) => {
      const group = groupOf(after, name);
      const isRedefined = group?.revision !== groupOf(before, name)?.revision;
      const expectsOtherData = !isEqual(dataToFit(group), dataToFit(groupOf(before, name)));
      return isRedefined || isReported || expectsOtherData ? this.check(name, now) : [];
    });
  }

  /** The group gets no verdict until the names are committed, so the leader has compared them before it assigns. */
  private reportNames(group: GroupId, initiators: readonly string[], now: Millis): Effect[] {
    const { node, timeouts } = this.node.config;
    const forgotten = this.forget(group);
    if (now < this.reportsUntilMs) return forgotten;
    this.reportsUntilMs = now + timeouts.preflightIntervalMs;
    const command = { kind: 'set-initiators', node, initiators } as const;
    return [...forgotten, report(command, this.reportsUntilMs)];
  }

  private check(group: GroupId, now: Millis): Effect[] {
    const revision = this.revisionToCheck(group);
    const forgotten = this.known.get(group)?.revision === revision ? [] : this.forget(group);
    if (revision === null || this.checking.has(group) || this.doubted.has(group)) return forgotten;
    this.checking.set(group, { atMs: now, revision, lastEpoch: this.node.replica.state.lastEpoch });
    return [...forgotten, { kind: 'check-preflight', group }];
  }

  /** The group may have been redefined, deleted or assigned to this node during the check. */
  private accept(verdict: PreflightResult, now: Millis, isNews = false): Effect[] {
    const { group, revision } = verdict;
    if (revision !== this.revisionToCheck(group)) return this.check(group, now);
    const before = this.known.get(group);
    const isSame = !isNews && before?.code === verdict.code && before.eligible === verdict.eligible;
    this.known.set(group, verdict);
    return isSame ? [] : [{ kind: 'report-changed', group }];
  }

  /** Returns whether they have changed. */
  private noteAccounts(group: GroupId, accounts: number | undefined): boolean {
    const before = this.accounts.get(group);
    if (accounts === undefined) this.accounts.delete(group);
    else this.accounts.set(group, accounts);
    return accounts !== before;
  }

  private forget(group: GroupId): Effect[] {
    return this.known.delete(group) ? [{ kind: 'report-changed', group }] : [];
  }

  private resolveDoubts(now: Millis): Effect[] {
    return [...this.doubted].flatMap(([group, verdict]) => {
      const hasNewEpoch = this.node.replica.state.lastEpoch > verdict.lastEpoch;
      if (!hasNewEpoch && now < verdict.untilMs) return [];
      this.doubted.delete(group);
      return hasNewEpoch ? this.check(group, now) : this.accept(verdict, now);
    });
  }

  /** Null: the group runs here, may not run here, or does not exist. */
  private revisionToCheck(group: GroupId): number | null {
    if (this.node.groups.owned(group) !== undefined) return null;
    const known = groupOf(this.node.replica.state, group);
    return known && allowsNode(policyOf(known.definition), this.node.config.node)
      ? known.revision
      : null;
  }
}

function withoutGuardian(verdict: PreflightResult): PreflightResult {
  const { detail: _, ...check } = verdict;
  return verdict.eligible ? { ...check, eligible: false, code: 'GUARDIAN_SILENT' } : verdict;
}

/** What decides whether a node fits the data of the group's services. */
function dataToFit(group: GroupState | null) {
  return group?.serviceData && { serviceData: group.serviceData, upTo: group.upTo };
}
