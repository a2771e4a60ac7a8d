/**
 * One membership of this node in a volume. It joins the run (`volume/member-run.ts`) with a lease.
 *
 * The lease is that of a group, but it has no hard expiry: the mount stays paused until a grant or an expulsion comes.
 * Reference: src/README.md, "Volumes".
 */

import type { MemberReport } from '../../cluster/command.ts';
import type { GroupState, VolumeState } from '../../cluster/state.ts';
import type { Times } from '../../cluster/timing.ts';
import { volumeOf } from '../../cluster/volume-queries.ts';
import { type ExtensionEffect, OwnerExtension, wishFor } from '../../lease/owner-extension.ts';
import { type LeaseEnd, type LeaseEvent, OwnerLease } from '../../lease/owner-lease.ts';
import type { Millis } from '../../lib/ids.ts';
import { missingRoute } from '../../volume/lock-routes.ts';
import { type MemberEffect, type MemberEvent, MemberRun } from '../../volume/member-run.ts';
import type { Mount, Warning } from '../../volume/port.ts';
import type { NodeContext } from '../context.ts';
import { type Effect, log, type VolumeCall } from '../effects.ts';
import type { NodeEvent, OfKind } from '../events.ts';
import { isUnheardWith } from '../owner/handover.ts';
import { report } from '../owner/owned-group.ts';

export type MembershipEvent =
  | OfKind<NodeEvent, 'volume-done' | 'volume-armed' | 'volume-notice' | 'deadline'>
  | OfKind<Effect, 'lease-answer' | 'times'>
  | { readonly kind: 'heartbeat-due' | 'void' | 'clock-stood-still' }
  /** The committed state or the wishes have changed. */
  | { readonly kind: 'follow'; readonly wishes: Wishes };

type Wishes = {
  readonly mustLeave: boolean;
  readonly restartWithinMs: Millis | null;
  /** Of a group that runs here on any volume. */
  readonly disarmed: GroupState['disarmed'];
};

/** Request ids of the two sorts of pause. Those of a lease begin at 1. */
const PAUSE = 0;
const LAST_PAUSE = -1;
/** With `on-expulsion: reset`, a clearing may take so long. A node that holds no mount needs far less. */
const RESET_AFTER_MS: Millis = 3_000;
/** The locks may wait so long for a link between two members. */
const ROUTE_LIMIT_MS: Millis = 10_000;
/** A path that flaps must not fill the history. */
const WARNING_EVERY_MS: Millis = 30_000;

export class Membership {
  readonly run: MemberRun;
  readonly lease: OwnerLease;
  nextDeadlineMs: Millis = Infinity;
  /** The last defence got no answer in time. */
  isSlow = false;
  private readonly node: NodeContext;
  private readonly mount: Mount;
  private readonly extension: OwnerExtension;
  private wishes: Wishes = { mustLeave: false, restartWithinMs: null, disarmed: undefined };
  private hasAskedForLease = false;
  private nextIntervalMs: Millis = 0;
  private nextWarningMs: Millis = 0;
  private unroutedSinceMs: Millis = Infinity;
  private resetMs: Millis | null = null;
  /** When the last fence and the last recovery began, for the history. */
  private readonly beganMs = { fence: 0, mount: 0 };
  /** The code of the last failed call. A failure that repeats is logged once. */
  private lastCode: string | null = null;
  private readonly effects: Effect[] = [];

  constructor(
    node: NodeContext,
    mount: Mount,
    phase: 'joining' | 'adopting' | 'expelled',
    now: Millis,
  ) {
    this.node = node;
    this.mount = mount;
    this.run = new MemberRun(mount.epoch, phase);
    this.lease = new OwnerLease(
      mount.definition.volume,
      mount.epoch,
      withoutHardExpiry(node.config.times),
      now,
    );
    this.extension = new OwnerExtension(node.incarnation);
  }

  step(event: MembershipEvent, now: Millis): readonly Effect[] {
    if ('failure' in event && event.failure !== null && event.failure.code !== this.lastCode) {
      this.lastCode = event.failure.code;
      this.effects.push(log('warn', `a step on volume ${event.volume} has failed`, event.failure));
    }
    switch (event.kind) {
      case 'follow':
        this.wishes = event.wishes;
        this.stepRun({ kind: 'look' }, now);
        break;
      case 'volume-done':
        this.stepRun({ ...event, kind: 'done' }, now);
        if (event.verb === 'defend') this.reportHealth(event.warning ?? null, now);
        break;
      case 'volume-notice':
        this.stepRun(event.notice, now);
        break;
      case 'volume-armed':
        if (event.failure !== null) break;
        this.stepLease({ kind: 'armed', requestId: event.requestId }, now);
        this.stepRun({ kind: event.requestId === LAST_PAUSE ? 'paused' : 'look' }, now);
        break;
      case 'heartbeat-due':
        if (this.hasAskedForLease)
          this.stepLease({ kind: 'heartbeat', againInMs: this.node.config.times.heartbeatMs }, now);
        this.checkIntervals(now);
        break;
      case 'deadline':
        this.stepLease(event, now);
        break;
      case 'lease-answer':
        this.stepLease(event.answer, now);
        break;
      case 'times':
        this.stepLease({ kind: 'times', times: withoutHardExpiry(event.times) }, now);
        break;
      case 'void':
        if (!this.lease.isExtended) this.voidLease(now);
        break;
      case 'clock-stood-still':
        this.followExtension(this.extension.giveUp(), now);
        this.voidLease(now);
        break;
    }
    if (this.run.phase === 'member') this.stepExtension(now);
    return this.effects.splice(0);
  }

  /** The mount stays usable until the next daemon has come. */
  isReadyForRestart(now: Millis): boolean {
    const { lease, wishes, run } = this;
    return (
      run.hasEnded ||
      (lease.isExtended &&
        lease.isSettled &&
        (lease.remainingMs(now) ?? 0) > (wishes.restartWithinMs ?? Infinity) / 2)
    );
  }

  private get volume(): VolumeState | null {
    const { members, replica } = this.node;
    return members.isRemoved ? null : volumeOf(replica.state, this.lease.group);
  }

  private checkIntervals(now: Millis): void {
    const { volume, disk, onExpulsion } = this.volume?.definition ?? this.mount.definition;
    if (onExpulsion === 'reset' && now >= (this.resetMs ?? Infinity)) {
      this.resetMs = Infinity;
      this.effects.push({
        kind: 'self-fence',
        cause: `this node was expelled from volume ${volume}`,
      });
    }
    if (now < this.nextIntervalMs) return;
    this.nextIntervalMs = now + disk.monitorIntervalMs;
    this.stepRun({ kind: 'interval' }, now);
    this.checkRoutes(now);
  }

  /** Of two members without a link, the younger one gives up. An extension announces work, so it waits for that. */
  private checkRoutes(now: Millis): void {
    const members = this.volume?.members ?? [];
    const older = members.filter(({ epoch }) => epoch < this.run.epoch);
    const mayJudge = this.lease.valid(now) && members.every(({ extension }) => extension === null);
    const missing = mayJudge ? missingRoute(this.node.detection.view(now, []), older) : null;
    this.unroutedSinceMs = missing === null ? Infinity : Math.min(this.unroutedSinceMs, now);
    if (missing !== null && now >= this.unroutedSinceMs + ROUTE_LIMIT_MS)
      this.stepRun({ kind: 'broken', ...missing }, now);
  }

  private reportHealth(warning: Warning | null, now: Millis): void {
    this.isSlow = warning?.code === 'DISK_SLOW';
    if (this.run.hasEnded || !this.lease.valid(now)) return;
    const self = this.volume?.members.find(({ epoch }) => epoch === this.run.epoch);
    if (self?.warning?.code === warning?.code) return;
    // The leader compares the members by this code, so it must be current.
    const isUrgent = [self?.warning?.code, warning?.code].includes('DISK_SLOW');
    if (now < this.nextWarningMs && !isUrgent) return;
    this.nextWarningMs = now + WARNING_EVERY_MS;
    this.report({ kind: 'health', code: warning?.code ?? null, detail: warning?.detail ?? '' });
  }

  private stepRun(event: MemberEvent, now: Millis): void {
    const facts = {
      volume: this.volume,
      hasLease: this.lease.valid(now),
      mustLeave: this.wishes.mustLeave,
    };
    for (const effect of this.run.step(event, facts)) this.followRun(effect, now);
    if (this.run.hasEnded) this.stepLease({ kind: 'end' }, now);
    if (this.run.phase !== 'member' || this.hasAskedForLease) return;
    this.hasAskedForLease = true;
    this.stepLease({ kind: 'begin' }, now);
  }

  private followRun(effect: MemberEffect, now: Millis): void {
    switch (effect.kind) {
      case 'pause':
        this.arm({ serveUntilMs: now, downByMs: now }, LAST_PAUSE);
        break;
      case 'report':
        this.report(this.stamped(effect.report, now));
        break;
      case 'call': {
        const { verb } = effect.call;
        if (verb === 'fence') this.beganMs.fence = now;
        if (verb === 'start') this.beganMs.mount = now;
        if (verb === 'clear' && this.run.phase === 'expelled')
          this.resetMs ??= now + RESET_AFTER_MS;
        this.call(effect.call);
      }
    }
  }

  private stamped(said: MemberReport, now: Millis): MemberReport {
    if (!('stamps' in said)) return said;
    const phase = said.kind === 'fenced' ? 'fence' : 'mount';
    const startedMs = this.beganMs[phase];
    const { config, incarnation } = this.node;
    return {
      ...said,
      stamps: [{ phase, node: config.node, incarnation, startedMs, durationMs: now - startedMs }],
    };
  }

  private stepLease(event: LeaseEvent, now: Millis): void {
    const { group, epoch } = this.lease;
    const { effects, nextDeadlineMs } = this.lease.step(event, now);
    this.nextDeadlineMs = nextDeadlineMs;
    for (const effect of this.run.hasEnded ? [] : effects) {
      if (effect.kind === 'request')
        this.effects.push({ ...effect, kind: 'ask-lease', group, epoch });
      if (effect.kind === 'arm') this.arm(effect, effect.requestId);
      if (effect.kind === 'resume')
        this.effects.push(log('warn', `volume ${group} is usable again`));
      if (effect.kind !== 'suspend') continue;
      // The guardian has the same deadline, and pauses the mount by itself.
      this.effects.push(log('warn', `the lease of volume ${group} has lapsed, so it is paused`));
      this.stepLease({ kind: 'silent' }, now);
    }
  }

  private voidLease(now: Millis): void {
    if (this.run.phase !== 'member') return;
    this.arm({ serveUntilMs: now, downByMs: now }, PAUSE);
    this.stepLease({ kind: 'void' }, now);
  }

  private stepExtension(now: Millis): void {
    const { config, groups } = this.node;
    const self = this.volume?.members.find(({ epoch }) => epoch === this.run.epoch);
    const { restartWithinMs, disarmed } = this.wishes;
    const times = { restartWithinMs, leaseMs: config.times.leaseMs, wallMs: groups.wallMs };
    const wish = self?.status === 'mounted' ? wishFor({ phase: 'serving', disarmed }, times) : null;
    const { lease } = this;
    const committed = self?.extension ?? null;
    const isUnheard = isUnheardWith(this.node, lease, now);
    const effect = this.extension.step({ committed, wish, lease, isUnheard }, now);
    if (effect !== null) this.followExtension(effect, now);
  }

  private followExtension(effect: ExtensionEffect, now: Millis): void {
    if (effect.kind !== 'extend-lease') this.report(effect);
    else if (this.hasAskedForLease) this.stepLease({ ...effect, kind: 'extend' }, now);
  }

  private arm({ serveUntilMs, downByMs }: LeaseEnd, requestId: number): void {
    this.call({ verb: 'arm', requestId, end: { serveUntilMs, downByMs } });
  }

  private call(call: VolumeCall): void {
    this.effects.push({ kind: 'volume-call', mount: this.mount, call });
  }

  private report(said: MemberReport): void {
    const { group: volume, epoch } = this.lease;
    this.effects.push(report({ kind: 'member-report', volume, epoch, report: said }));
  }
}

function withoutHardExpiry(times: Times): Times {
  return { ...times, quorumLossGraceMs: Infinity };
}
