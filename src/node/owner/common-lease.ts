/**
 * One lease for all calm groups of this node. With it, a renewal costs the same for a thousand groups as for one.
 *
 * The leader and the guardian get the list of its groups once. After that, they hear only which groups have joined or
 * left. Each change gives the list a new number, so the leader notices a change that it has missed.
 *
 * The common lease handles no trouble. A group leaves it before it handles any event, and goes on with its own lease
 * from the last common deadline. After a lapse or a refusal, all groups do so. `local-groups.ts` begins and ends it.
 *
 * Reference: src/README.md, "Ownership and lease".
 */
import { type LeaseEffect, type LeaseEvent, OwnerLease } from '../../lease/owner-lease.ts';
import { assertDefined } from '../../lib/assert.ts';
import type { GroupId, Millis } from '../../lib/ids.ts';
import { COMMON_LEASE, type CommonList, type LeaseSubject } from '../../mesh/control.ts';
import type { NodeContext } from '../context.ts';
import type { Effect } from '../effects.ts';
import type { NodeEvent, OfKind } from '../events.ts';

export type CommonLeaseEvent =
  | { readonly kind: 'deadline' | 'heartbeat-due' }
  | OfKind<Effect, 'lease-answer'>
  | OfKind<NodeEvent, 'common-armed'>;

/** Each group that leaves costs a transaction of the packet filter. The end of the lease costs one for all. */
const MOST_CHANGES = 16;

export class CommonLease {
  nextDeadlineMs: Millis = 0;
  /** The groups must go back to their own leases. */
  isOver = false;
  /** The number of the current list. A daemon uses no number twice. */
  number: number;
  private readonly node: NodeContext;
  /** Its epoch is the number of the first list. */
  private readonly lease: OwnerLease;
  private readonly followers: Map<GroupId, OwnerLease>;
  /** The leader of this term has the list with this number, or a later one. */
  private confirmed: { readonly term: number; readonly number: number } | null = null;
  /** The groups that have joined or left since the confirmed list. */
  private readonly changed = new Set<GroupId>();
  /** The groups that have joined since the guardian's last message. Null: it has got no message yet. */
  private newToGuardian: Set<GroupId> | null = null;

  /** `followers` are valid and have no request under way. */
  constructor(node: NodeContext, number: number, followers: readonly OwnerLease[], now: Millis) {
    this.node = node;
    this.number = number;
    this.followers = new Map(followers.map((one) => [one.group, one]));
    this.lease = new OwnerLease(COMMON_LEASE, number, node.config.times, now);
    this.lease.lead(followers, now);
  }

  step(event: CommonLeaseEvent, now: Millis): readonly Effect[] {
    switch (event.kind) {
      case 'deadline':
        return now < this.nextDeadlineMs ? [] : this.stepLease({ kind: 'deadline' }, now);
      case 'heartbeat-due': {
        const againInMs = this.node.config.times.heartbeatMs;
        return this.stepLease({ kind: 'heartbeat', againInMs }, now);
      }
      case 'lease-answer':
        if (event.epoch < this.lease.epoch) return [];
        if (event.answer.kind === 'granted' && event.epoch === this.number) {
          this.confirmed = { term: this.node.raft.term, number: this.number };
          this.changed.clear();
        }
        // Separate requests show which group the leader refuses.
        if (event.refusal !== undefined && event.refusal !== 'NOT_LEADER') this.isOver = true;
        return this.stepLease(event.answer, now);
      case 'common-armed':
        if (event.number !== this.lease.epoch) return [];
        this.isOver ||= event.isRefused;
        if (this.isOver) return [];
        return this.stepLease({ kind: 'armed', requestId: event.requestId }, now);
    }
  }

  /** Takes a calm group in. False: the group must try again after its next renewal. */
  admit(follower: OwnerLease, now: Millis): boolean {
    if (!this.lease.admit(follower, now)) return false;
    this.followers.set(follower.group, follower);
    this.newToGuardian?.add(follower.group);
    this.noteChange(follower.group);
    return true;
  }

  /** False: it is cheaper to end this lease than to let one more group leave. */
  get mayRelease(): boolean {
    return this.followers.size > 1 && this.changed.size < MOST_CHANGES;
  }

  /** Hands the last deadline to one group. The guardian must get the result before any other word about the group. */
  release(group: GroupId): Effect {
    const follower = assertDefined(this.followers.get(group), group);
    follower.stopFollowing();
    this.followers.delete(group);
    this.newToGuardian?.delete(group);
    this.noteChange(group);
    return { kind: 'leave-common', group, epoch: follower.epoch };
  }

  /** Hands the last deadline to all groups, and returns them. */
  end(): readonly GroupId[] {
    for (const follower of this.followers.values()) follower.stopFollowing();
    return [...this.followers.keys()];
  }

  private noteChange(group: GroupId): void {
    this.number += 1;
    this.changed.add(group);
  }

  private stepLease(event: LeaseEvent, now: Millis): readonly Effect[] {
    const { effects, nextDeadlineMs } = this.lease.step(event, now);
    this.nextDeadlineMs = nextDeadlineMs;
    this.isOver ||= !this.lease.valid(now);
    return this.isOver ? [] : effects.flatMap((effect) => this.follow(effect));
  }

  private follow(effect: LeaseEffect): readonly Effect[] {
    if (effect.kind === 'request') {
      const subject = { group: COMMON_LEASE, epoch: this.number };
      return [
        { kind: 'ask-lease', ...subject, requestId: effect.requestId, list: this.forLeader() },
      ];
    }
    if (effect.kind !== 'arm') return [];
    const list = this.forGuardian();
    this.newToGuardian = new Set();
    return [{ ...effect, kind: 'arm-common', number: this.lease.epoch, ...list }];
  }

  /** A request may get lost, so each one repeats what the leader has not confirmed. */
  private forLeader(): CommonList {
    const { confirmed, followers, changed } = this;
    if (confirmed?.term !== this.node.raft.term) return { common: this.among(followers.keys()) };
    if (changed.size === 0) return {};
    const left = [...changed].filter((group) => !followers.has(group));
    return { commonChange: { since: confirmed.number, joined: this.among(changed), left } };
  }

  private forGuardian(): Pick<OfKind<Effect, 'arm-common'>, 'subjects' | 'joined'> {
    const { newToGuardian } = this;
    if (newToGuardian === null) return { subjects: this.among(this.followers.keys()) };
    return newToGuardian.size === 0 ? {} : { joined: this.among(newToGuardian) };
  }

  /** The followers among `groups`. */
  private among(groups: Iterable<GroupId>): readonly LeaseSubject[] {
    return [...groups].flatMap((group) => {
      const follower = this.followers.get(group);
      return follower === undefined ? [] : [[group, follower.epoch] as const];
    });
  }
}
