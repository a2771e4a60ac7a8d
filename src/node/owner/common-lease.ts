/**
 * One lease for all calm groups of this node. With it, a renewal costs the same for a thousand groups as for one.
 *
 * Its list of groups never changes. The leader and the guardian each get the list until they have confirmed it. After
 * that, a renewal names only the number of this lease.
 *
 * The common lease handles no trouble. It ends with a lapse, a refusal, or any event for one of its groups. Each group
 * then goes on with its own lease, from the last common deadline. `local-groups.ts` begins and ends it.
 *
 * Reference: src/README.md, "Ownership and lease".
 */
import { type LeaseEffect, type LeaseEvent, OwnerLease } from '../../lease/owner-lease.ts';
import type { Millis } from '../../lib/ids.ts';
import { COMMON_LEASE, type LeaseSubject } from '../../mesh/control.ts';
import type { NodeContext } from '../context.ts';
import type { Effect } from '../effects.ts';
import type { NodeEvent, OfKind } from '../events.ts';

export type CommonLeaseEvent =
  | { readonly kind: 'deadline' | 'heartbeat-due' }
  | OfKind<Effect, 'lease-answer'>
  | OfKind<NodeEvent, 'common-armed'>;

export class CommonLease {
  nextDeadlineMs: Millis = 0;
  /** The groups must go back to their own leases. */
  isOver = false;
  private readonly node: NodeContext;
  /** Its epoch is the number of this common lease. */
  private readonly lease: OwnerLease;
  private readonly followers: readonly OwnerLease[];
  /** The leader of this term has the list. */
  private listedInTerm: number | null = null;
  private isListedAtGuardian = false;

  /** `number` is new for this daemon. `followers` are valid and have no request under way. */
  constructor(node: NodeContext, number: number, followers: readonly OwnerLease[], now: Millis) {
    this.node = node;
    this.followers = followers;
    this.lease = new OwnerLease(COMMON_LEASE, number, node.config.times, now);
    this.lease.lead(followers, now);
  }

  step(event: CommonLeaseEvent, now: Millis): readonly Effect[] {
    const { config, raft } = this.node;
    switch (event.kind) {
      case 'deadline':
        return now < this.nextDeadlineMs ? [] : this.stepLease({ kind: 'deadline' }, now);
      case 'heartbeat-due':
        return this.stepLease({ kind: 'heartbeat', againInMs: config.times.heartbeatMs }, now);
      case 'lease-answer':
        if (event.epoch !== this.lease.epoch) return [];
        if (event.answer.kind === 'granted') this.listedInTerm = raft.term;
        // Separate requests show which group the leader refuses.
        if (event.refusal !== undefined && event.refusal !== 'NOT_LEADER') this.isOver = true;
        return this.stepLease(event.answer, now);
      case 'common-armed':
        if (event.number !== this.lease.epoch) return [];
        if (event.isRefused) {
          this.isOver = true;
          return [];
        }
        this.isListedAtGuardian = true;
        return this.stepLease({ kind: 'armed', requestId: event.requestId }, now);
    }
  }

  /** Hands the last deadline to the groups, and returns them. */
  end(): readonly LeaseSubject[] {
    for (const follower of this.followers) follower.stopFollowing();
    return this.list();
  }

  private stepLease(event: LeaseEvent, now: Millis): readonly Effect[] {
    const { effects, nextDeadlineMs } = this.lease.step(event, now);
    this.nextDeadlineMs = nextDeadlineMs;
    this.isOver ||= !this.lease.valid(now);
    return this.isOver ? [] : effects.flatMap((effect) => this.follow(effect));
  }

  private follow(effect: LeaseEffect): readonly Effect[] {
    const { group, epoch } = this.lease;
    if (effect.kind === 'request') {
      const isListed = this.listedInTerm === this.node.raft.term;
      const list = !isListed && { common: this.list() };
      return [{ kind: 'ask-lease', group, epoch, requestId: effect.requestId, ...list }];
    }
    if (effect.kind !== 'arm') return [];
    const list = !this.isListedAtGuardian && { subjects: this.list() };
    return [{ ...effect, kind: 'arm-common', number: epoch, ...list }];
  }

  private list(): readonly LeaseSubject[] {
    return this.followers.map(({ group, epoch }) => [group, epoch]);
  }
}
