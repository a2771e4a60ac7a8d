/**
 * Holds this node's lease (`lease/node-lease.ts`) and its extension (`lease/owner-extension.ts`). It exchanges their
 * messages with the leader, and voids the lease when this node's clock cannot be trusted.
 *
 * Groups and memberships of volumes add their epochs. After a `lease-changed`, they look whether they are covered.
 *
 * Reference: src/lease/README.md, "Ownership and lease" and "Restart and disarm".
 */

import { extensionOfNode, holderOf } from '../../cluster/queries.ts';
import { soonMs } from '../../cluster/timing.ts';
import { allVolumes, membershipOf } from '../../cluster/volume-queries.ts';
import { LapseRecord } from '../../lease/lapse-record.ts';
import { type LeaseEvent, NodeLease } from '../../lease/node-lease.ts';
import { type ExtensionEffect, OwnerExtension, requestFor } from '../../lease/owner-extension.ts';
import type { LeaseSubject, Millis } from '../../lib/ids.ts';
import { Part } from '../context.ts';
import { type Effect, log, report } from '../effects.ts';
import type { NodeEvent, OfKind } from '../events.ts';

export type LeaseHolderEvent =
  | OfKind<NodeEvent, 'deadline' | 'woke-late' | 'turn-ended' | 'restart' | 'link'>
  | OfKind<NodeEvent, 'lease-round-reply' | 'renewed' | 'check-lease'>
  | OfKind<Effect, 'lease' | 'frozen' | 'paused' | 'isolated' | 'leadership'>
  | OfKind<Effect, 'heartbeat-due'>;

export class LeaseHolder extends Part<
  | 'config'
  | 'incarnation'
  | 'bootId'
  | 'replica'
  | 'raft'
  | 'detection'
  | 'pulse'
  | 'groups'
  | 'volumes'
> {
  readonly lease = new NodeLease();
  readonly lapses = new LapseRecord();
  private readonly extension = new OwnerExtension(this.node.incarnation);
  private restartWithinMs: Millis | null = null;

  step(event: LeaseHolderEvent, now: Millis): readonly Effect[] {
    const { timeouts } = this.node.config;
    switch (event.kind) {
      case 'lease':
        return this.stepLease(event.event, now);
      case 'leadership':
      case 'heartbeat-due':
      case 'check-lease':
        return this.stepLease({ kind: 'due' }, now);
      case 'link':
        // Only a lease that is newer than this connection survives the loss of the others (`isolation.ts`).
        return event.state === 'open' ? this.stepLease({ kind: 'due' }, now) : [];
      case 'turn-ended':
        return [
          ...this.stepExtension(event.wallMs, now),
          ...this.stepLease({ kind: 'ask', againInMs: soonMs(timeouts) }, now),
        ];
      case 'lease-round-reply':
        // An earlier run of the daemon used the same request ids for other epochs.
        return event.incarnation === this.node.incarnation ? this.answered(event, now) : [];
      case 'restart':
        this.restartWithinMs = event.withinMs;
        return [];
      case 'woke-late':
        // After a shorter delay, the peers cannot have declared this node dead.
        return event.byMs < timeouts.silenceMs
          ? this.stepLease({ kind: 'deadline' }, now)
          : this.doubt('the daemon stalled', now);
      case 'isolated':
        return [...this.doubt(event.why, now), log('warn', event.why)];
      case 'paused':
        // The clock has lost time, so an extension may be over.
        return [
          ...this.follow(this.extension.giveUp(), now),
          ...this.void('the machine was paused', now, { hasLostTime: true }),
          { kind: 'suspend-inherited-volumes' },
          log('warn', 'this machine was paused', { byMs: Math.round(event.byMs) }),
        ];
      default:
        return this.stepLease(event, now);
    }
  }

  get nextDeadlineMs(): Millis {
    return this.lease.nextDeadlineMs;
  }

  /** An extension exists to outlast silence. Only a clock that is known to be wrong ends it. */
  private doubt(cause: string, now: Millis): readonly Effect[] {
    return this.lease.isExtended
      ? this.stepLease({ kind: 'deadline' }, now)
      : this.void(cause, now);
  }

  /** The guardian blocks all addresses in one step, also one whose start is under way. */
  private void(cause: string, now: Millis, { hasLostTime = false } = {}): readonly Effect[] {
    return [{ kind: 'silence' }, ...this.stepLease({ kind: 'void', hasLostTime }, now, cause)];
  }

  private answered(reply: OfKind<NodeEvent, 'lease-round-reply'>, now: Millis): readonly Effect[] {
    const { requestId, terms } = reply;
    const refusals = new Map(reply.refused.map((refusal) => [refusal.group, refusal]));
    const waits = new Map(reply.waits);
    const news: Effect[] = [];
    for (const [group, epoch] of this.lease.subjectsOf(requestId)) {
      const [refusal, waitMs] = [refusals.get(group), waits.get(group)];
      if (waitMs !== undefined)
        news.push({ kind: 'predecessors', group, epoch, untilMs: now + waitMs });
      // Only the leader's word about epochs counts.
      if (refusal !== undefined && refusal.code !== 'NOT_LEADER' && refusal.newestEpoch > epoch)
        news.push({ kind: 'superseded', group, epoch });
    }
    const refused = [...refusals.keys()];
    return [...this.stepLease({ kind: 'granted', requestId, terms, refused }, now), ...news];
  }

  /** `voidCause`: why this node voids its lease. */
  private stepLease(event: LeaseEvent, now: Millis, voidCause?: string): readonly Effect[] {
    const { config, incarnation, raft, pulse, detection } = this.node;
    if (event.kind === 'remove') this.lapses.remove(event.epoch, now);
    return this.lease.step(event, now).flatMap((effect): Effect[] => {
      if (effect.kind === 'lease-changed') this.recordCover(effect.subjects, now, voidCause);
      if (effect.kind !== 'request') return [effect];
      if (raft.leader === null || pulse.isCutOff) return [];
      const head = { from: config.node, to: raft.leader, incarnation };
      const stalls = detection.stallsFor(raft.leader, now);
      return [{ kind: 'send', message: { ...effect, ...head, ...stalls, kind: 'lease-round' } }];
    });
  }

  private recordCover(subjects: readonly LeaseSubject[], now: Millis, voidCause?: string): void {
    const hasExpired = this.lease.remainingMs(now) === 0;
    const cause =
      voidCause ??
      (hasExpired ? 'no renewal came in time' : 'the leader or the guardian refused a renewal');
    for (const [, epoch] of subjects) {
      if (this.lease.covers(epoch, now)) this.lapses.cover(epoch, now);
      else this.lapses.uncover(epoch, cause, now);
    }
  }

  private stepExtension(wallMs: Millis, now: Millis): readonly Effect[] {
    const { config, replica, groups, volumes, detection } = this.node;
    if (!groups.isCaughtUp || groups.isAdopting) return [];
    const { lease, restartWithinMs } = this;
    const { leaseMs } = config.timeouts;
    // A node that only mounts volumes keeps its short lease, so that its death holds no locks for hours.
    const disarmed = groups.keepsAny ? replica.state.disarmed : undefined;
    const isInUse = groups.keepsAny || volumes.mountsAny;
    const { isExtended } = lease;
    const facts = {
      committed: extensionOfNode(replica.state, config.node),
      request: isInUse ? requestFor({ disarmed, restartWithinMs, leaseMs, wallMs }) : null,
      lease: { isExtended, isSettled: this.extension.isChanging && this.isSettled(now) },
      isUnheard: isExtended && lease.remainingMs(now) > leaseMs && detection.isNewToPeers(now),
    };
    const effect = this.extension.step(facts, now);
    return effect === null ? [] : this.follow(effect, now);
  }

  /** Each epoch that an extension protects has a deadline from after the last change of that extension. */
  private isSettled(now: Millis): boolean {
    const { config, replica, volumes } = this.node;
    const { lease } = this;
    if (!lease.isSettled) return false;
    if (extensionOfNode(replica.state, config.node) === null) return true;
    const areGroupsSettled = Object.values(replica.state.groups).every(
      (group) => holderOf(group) !== config.node || lease.covers(group.epoch, now),
    );
    const areMountsSettled = allVolumes(replica.state).every(
      (volume) =>
        (membershipOf(volume, config.node)?.isSuspended ?? true) ||
        volumes.membership(volume.definition.volume)?.isSettled,
    );
    return areGroupsSettled && areMountsSettled;
  }

  private follow(effect: ExtensionEffect, now: Millis): readonly Effect[] {
    if (effect.kind === 'extend-lease') return this.stepLease({ ...effect, kind: 'extend' }, now);
    const { config, replica, groups, bootId } = this.node;
    const { node } = config;
    if (effect.kind !== 'extend') return [report({ ...effect, node })];
    // An epoch that has ended here never gets this long deadline, so it must not keep the extension from ending.
    const ended = Object.entries(replica.state.groups)
      .filter(([group, known]) => holderOf(known) === node && groups.owned(group) === undefined)
      .map(([group, { epoch }]) => report({ kind: 'vacated', group, expectedEpoch: epoch, node }));
    return [...ended, report({ ...effect, node, ...(bootId !== '' && { bootId }) })];
  }
}
