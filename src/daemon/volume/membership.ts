/**
 * One membership of this node in a volume. It joins the run (`volume/member-run.ts`) with the node's lease.
 *
 * A mount has no hard expiry: it stays suspended until a grant or an expulsion comes.
 * Reference: src/volume/README.md, "The protocol".
 */

import type { MemberReport } from '../../cluster/command.ts';
import { isTooNew } from '../../cluster/level.ts';
import { extensionOfNode } from '../../cluster/queries.ts';
import type { VolumeState } from '../../cluster/state.ts';
import { volumeOf } from '../../cluster/volume-queries.ts';
import type { LeaseEnd } from '../../lease/node-lease.ts';
import type { Millis } from '../../lib/ids.ts';
import { missingRoute } from '../../volume/lock-routes.ts';
import {
  type MemberEffect,
  type MemberEvent,
  type MemberFacts,
  MemberRun,
} from '../../volume/member-run.ts';
import type { Mount, Warning } from '../../volume/port.ts';
import { type Context, Part } from '../context.ts';
import { type Effect, log, report, type VolumeCall } from '../effects.ts';
import type { DeadlineSource, NodeEvent, OfKind } from '../events.ts';

type Node = Context<'config' | 'incarnation' | 'replica' | 'members' | 'detection' | 'lease'>;

export type MembershipEvent =
  | OfKind<NodeEvent, 'volume-done' | 'volume-registered' | 'volume-notice'>
  | OfKind<Effect, 'lease-renewed' | 'lease-changed'>
  | OfKind<Effect, 'heartbeat-due'>
  /** The committed state or the local facts have changed. */
  | { readonly kind: 'follow'; readonly local: LocalFacts };

type LocalFacts = Pick<MemberFacts, 'mustLeave' | 'hasGroup'>;

/** With `on-expulsion: reset`, a clearing may take this long. A node that holds no mount needs far less. */
const RESET_AFTER_MS: Millis = 3_000;
/** The locks may wait this long for a link between two members. */
const ROUTE_LIMIT_MS: Millis = 10_000;
/** A path that flaps must not fill the history. */
const WARNING_EVERY_MS: Millis = 30_000;
/** The leader acts on these codes, so they must be current. */
const URGENT_WARNINGS: ReadonlySet<string | undefined> = new Set(['DISK_SLOW', 'VOLUME_BUSY']);

export class Membership extends Part<keyof Node> {
  readonly run: MemberRun;
  /** The last defence got no answer in time. */
  isSlow = false;
  private readonly mount: Mount;
  private local: LocalFacts = { mustLeave: false, hasGroup: false };
  /** The requests for the node's lease name this epoch. */
  private isNamed = false;
  private hasLapsed = false;
  /** The last deadline that the port has acknowledged. */
  private registered: { source: DeadlineSource; serveUntilMs: Millis } = {
    source: { kind: 'lapse' },
    serveUntilMs: 0,
  };
  private nextIntervalMs: Millis = 0;
  private nextWarningMs: Millis = 0;
  private unroutedSinceMs: Millis = Infinity;
  private resetMs: Millis | null = null;
  /** When the last fence and the last recovery began, for the history. */
  private readonly beganMs = { fence: 0, mount: 0 };
  /** The code of the last failed call. A failure that repeats is logged once. */
  private lastCode: string | null = null;
  private readonly effects: Effect[] = [];

  constructor(node: Node, mount: Mount, phase: 'joining' | 'adopting' | 'expelled') {
    super(node);
    this.mount = mount;
    this.run = new MemberRun(mount.epoch, phase);
  }

  step(event: MembershipEvent, now: Millis): readonly Effect[] {
    if ('failure' in event && event.failure !== null && event.failure.code !== this.lastCode) {
      this.lastCode = event.failure.code;
      this.effects.push(log('warn', `a step on volume ${event.volume} has failed`, event.failure));
    }
    switch (event.kind) {
      case 'follow':
        this.local = event.local;
        this.stepRun({ kind: 'look' }, now);
        break;
      case 'volume-done':
        this.stepRun({ ...event, kind: 'done' }, now);
        if (event.verb === 'defend') this.reportHealth(event.warning ?? null, now);
        break;
      case 'volume-notice':
        this.stepRun(event.notice, now);
        break;
      case 'volume-registered':
        if (event.failure !== null) break;
        this.registered = { source: event.source, serveUntilMs: event.end.serveUntilMs };
        this.stepRun({ kind: event.source.kind === 'last-suspension' ? 'suspended' : 'look' }, now);
        break;
      case 'heartbeat-due':
        this.checkIntervals(now);
        break;
      case 'lease-renewed':
        if (this.isCovered(now))
          this.register(event.end, { kind: 'grant', requestId: event.requestId });
        break;
      case 'lease-changed':
        this.followLease(now);
        break;
    }
    return this.effects.splice(0);
  }

  /** Processes may use the mount, and the guardian knows when to suspend it. */
  hasLease(now: Millis): boolean {
    return this.isCovered(now) && now < this.registered.serveUntilMs;
  }

  /** The mount has a deadline from after the last change of the node's extension. */
  get isSettled(): boolean {
    const { source } = this.registered;
    return source.kind === 'grant' && source.requestId >= this.node.lease.settlingId;
  }

  /** The mount stays usable until the next daemon has come. */
  isReadyForRestart(withinMs: Millis, now: Millis): boolean {
    const hasTime = this.hasLease(now) && this.registered.serveUntilMs > now + withinMs / 2;
    return this.run.hasEnded || (this.node.lease.isExtended && this.isSettled && hasTime);
  }

  private isCovered(now: Millis): boolean {
    return this.node.lease.covers(this.run.epoch, now);
  }

  private get volume(): VolumeState | null {
    const { members, replica } = this.node;
    return members.isRemoved ? null : volumeOf(replica.state, this.mount.definition.volume);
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
    const mayJudge =
      this.hasLease(now) &&
      members.every(({ node }) => extensionOfNode(this.node.replica.state, node) === null);
    const missing = mayJudge ? missingRoute(this.node.detection.view(now, []), older) : null;
    this.unroutedSinceMs = missing === null ? Infinity : Math.min(this.unroutedSinceMs, now);
    if (missing !== null && now >= this.unroutedSinceMs + ROUTE_LIMIT_MS)
      this.stepRun({ kind: 'broken', ...missing }, now);
  }

  private reportHealth(warning: Warning | null, now: Millis): void {
    this.isSlow = warning?.code === 'DISK_SLOW';
    if (this.run.hasEnded || !this.hasLease(now)) return;
    const self = this.volume?.members.find(({ epoch }) => epoch === this.run.epoch);
    if (self?.warning?.code === warning?.code) return;
    const isUrgent = URGENT_WARNINGS.has(self?.warning?.code) || URGENT_WARNINGS.has(warning?.code);
    if (now < this.nextWarningMs && !isUrgent) return;
    this.nextWarningMs = now + WARNING_EVERY_MS;
    this.report({ kind: 'health', code: warning?.code ?? null, detail: warning?.detail ?? '' });
  }

  private stepRun(event: MemberEvent, now: Millis): void {
    const facts = { ...this.local, volume: this.volume, hasLease: this.hasLease(now) };
    for (const effect of this.run.step(event, facts)) this.followRun(effect, now);
    if (this.isNamed === (this.run.phase === 'member')) return;
    this.isNamed = !this.isNamed;
    const { definition, epoch } = this.mount;
    const subject = [definition.volume, epoch] as const;
    this.effects.push({
      kind: 'lease',
      event: this.isNamed ? { kind: 'add', subject } : { kind: 'remove', epoch },
    });
  }

  private followRun(effect: MemberEffect, now: Millis): void {
    switch (effect.kind) {
      case 'suspend':
        this.register({ serveUntilMs: now, downByMs: now }, { kind: 'last-suspension' });
        break;
      case 'report':
        this.report(this.timed(effect.report, now));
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

  private timed(memberReport: MemberReport, now: Millis): MemberReport {
    if (!('timings' in memberReport)) return memberReport;
    const phase = memberReport.kind === 'fenced' ? 'fence' : 'mount';
    const startedMs = this.beganMs[phase];
    const { config, incarnation } = this.node;
    return {
      ...memberReport,
      timings: [{ phase, node: config.node, incarnation, startedMs, durationMs: now - startedMs }],
    };
  }

  private followLease(now: Millis): void {
    const { volume } = this.mount.definition;
    if (this.hasLapsed !== this.isCovered(now)) return;
    this.hasLapsed = !this.hasLapsed;
    // A void lease ends before the deadline that the guardian has.
    if (this.hasLapsed) this.register({ serveUntilMs: now, downByMs: now }, { kind: 'lapse' });
    const text = this.hasLapsed
      ? `the lease of volume ${volume} has lapsed, so it is suspended`
      : `volume ${volume} is usable again`;
    this.effects.push(log('warn', text));
  }

  private register({ serveUntilMs, downByMs }: LeaseEnd, source: DeadlineSource): void {
    this.call({ verb: 'register', source, end: { serveUntilMs, downByMs } });
  }

  private call(call: VolumeCall): void {
    this.effects.push({ kind: 'volume-call', mount: this.mount, call });
  }

  private report(memberReport: MemberReport): void {
    const { definition, epoch } = this.mount;
    const { volume } = definition;
    const command = { kind: 'member-report', volume, epoch, report: memberReport } as const;
    const tooNew = `volume ${volume}: the report "${memberReport.kind}" needs a higher feature level`;
    this.effects.push(
      isTooNew(this.node.replica.state, command) ? log('warn', tooNew) : report(command),
    );
  }
}
