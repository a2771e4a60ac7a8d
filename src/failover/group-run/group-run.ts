/**
 * Runs one group on its owner for one epoch: from the assignment to `serving`, and then until all is down.
 *
 * Resources start in parallel, as their dependencies allow. Disks and mounts need no lease, because the reservation
 * guards them. Addresses and applications wait for a valid lease and for the end of the predecessor's lease. An
 * application that may overlap skips the second wait (src/README.md, "Ownership and lease").
 *
 * A run stops its resources in one of three ways:
 * - Stop: in the reverse order of the dependencies.
 * - Suspend, at soft expiry: addresses fall silent and applications freeze. A renewal undoes it, addresses first.
 * - Kill: addresses and applications first, then mounts, then disks.
 *
 * It repairs a broken resource in place, as often as the group allows:
 * - An address is put back, and no application is touched.
 * - An application restarts, with all that needs it.
 * - A mount that has vanished is stopped in order and started again, with all that needs it.
 *
 * Each resource waits for one answer at a time and ignores late ones. The driver performs the effects.
 */
import { isPowerFence } from '../../cluster/power-duty.ts';
import type { Epoch, GroupId, Millis } from '../../lib/ids.ts';
import type { PhaseStamp } from '../../lib/phases.ts';
import { type Incident, withRepair } from './repair-budget.ts';
import { type Report, reportOf, stampsOf } from './run-report.ts';
import {
  isGivenUp,
  isOver,
  isVisible,
  MAX_KILLS,
  needsPreparation,
  type Slot,
  Slots,
  WAITING_FOR,
} from './run-slots.ts';
import type {
  ActionEnd,
  ActionVerb,
  RunEffect,
  RunEvent,
  RunOptions,
  RunPhase,
  RunResource,
  RunResourceState,
} from './run-types.ts';

export class GroupRun {
  readonly group: GroupId;
  readonly epoch: Epoch;
  private readonly options: Omit<
    Required<RunOptions>,
    'resources' | 'classOf' | 'overlaps' | 'visibleFromMs'
  >;
  private readonly slots: Slots;
  private currentPhase: RunPhase = 'starting';
  private leaseValid = false;
  private isSuspended = false;
  private visibleFromMs: Millis;
  /** The rest of the predecessor's lease is over, or what it allowed is known to be down. */
  private mayBeSeen = false;
  /** Why the run ends; decides what is proposed when all is down. */
  private ending: { readonly code: string; readonly detail: string } | null = null;
  /** By resource: what is started anew is stamped anew, the rest stays as it was. */
  private readonly stamps = new Map<string, readonly PhaseStamp[]>();
  private restartedMs: Millis[] = [];
  private incidents: readonly Incident[] = [];
  /** Addresses are being put back. The applications are not watched meanwhile, because their probes may use them. */
  isRepairing = false;
  private effects: RunEffect[] = [];

  constructor(options: RunOptions) {
    this.group = options.group;
    this.epoch = options.epoch;
    const { group, epoch, node, incarnation, bootId = '', restarts, killTimeoutMs } = options;
    this.options = { group, epoch, node, incarnation, bootId, restarts, killTimeoutMs };
    this.slots = new Slots(options);
    this.visibleFromMs = options.visibleFromMs;
  }

  get phase(): RunPhase {
    return this.currentPhase;
  }

  get suspended(): boolean {
    return this.isSuspended;
  }

  /** No resource that clients can see is up. */
  get silent(): boolean {
    return this.slots.silent;
  }

  resources(): readonly RunResource[] {
    return this.slots.all.map(({ definition: { name, type }, state, code, detail, paused }) => {
      return { name, type, state, code, paused, ...(detail !== null && { detail }) };
    });
  }

  /** When `step({kind: 'deadline'})` is wanted; Infinity when only events can change anything. */
  get nextDeadlineMs(): Millis {
    return this.currentPhase === 'starting' && !this.mayBeSeen ? this.visibleFromMs : Infinity;
  }

  step(event: RunEvent, now: Millis): readonly RunEffect[] {
    this.effects = [];
    switch (event.kind) {
      case 'begin':
        if (event.adopts) this.slots.adopt();
        this.effects.push({ kind: 'lease', verb: 'begin' });
        break;
      case 'action-done':
        this.actionDone(this.slots.named(event.resource), event.verb, event.end);
        break;
      case 'progress':
        this.slots.named(event.resource).detail = event.detail;
        break;
      case 'broken':
        this.broken(this.slots.named(event.resource), event.code, event.detail, now);
        break;
      case 'lease':
        this.lease(event.state);
        break;
      case 'stop':
        if (this.runs) this.enter('stopping', '');
        break;
      case 'paused':
        this.pause(event.resources);
        break;
      case 'superseded':
        this.kill('SUPERSEDED', 'a newer epoch of the group exists');
        break;
      case 'predecessors':
        this.visibleFromMs = Math.min(this.visibleFromMs, event.untilMs);
        break;
      case 'power-fenced':
        this.slots.awaitsPowerFenced = false;
        break;
      case 'deadline':
        break;
    }
    this.mayBeSeen ||= now >= this.visibleFromMs;
    this.advance();
    return this.effects;
  }

  private get runs(): boolean {
    return this.currentPhase === 'starting' || this.currentPhase === 'serving';
  }

  /** An orderly stop may take minutes, and may use the addresses. So it follows the lease too. */
  private get followsLease(): boolean {
    return this.runs || this.currentPhase === 'stopping';
  }

  private actionDone(slot: Slot, verb: ActionVerb, end: ActionEnd): void {
    if (slot.state !== WAITING_FOR[verb]) return; // a late answer to a question that is settled
    slot.detail = null;
    if (verb === slot.owed) slot.owed = null;
    // A link that stays down is no reason to kill a database that is stopping in order.
    const putsBack = slot.class === 'address' && (verb === 'repair' || verb === 'resume');
    if (!end.ok && (!putsBack || this.runs)) {
      this.actionFailed(slot, verb, end);
      return;
    }
    slot.code = null;
    switch (verb) {
      case 'prepare':
        slot.prepared = true;
        slot.state = 'prepared';
        break;
      case 'start':
        this.started(slot, end);
        break;
      case 'suspend':
        slot.state = 'suspended';
        break;
      case 'repair':
      case 'resume':
        slot.state = 'started';
        this.watch(slot);
        break;
      case 'stop':
      case 'kill':
        slot.state = 'stopped';
        slot.killed ||= end.byForce === true;
        break;
    }
  }

  private actionFailed(slot: Slot, verb: ActionVerb, end: ActionEnd): void {
    slot.state = 'failed';
    if (verb === 'kill') this.killFailed(slot, end);
    slot.code = end.code ?? (verb === 'stop' || verb === 'kill' ? 'STOP_FAILED' : 'START_FAILED');
    const { name } = slot.definition;
    const what =
      verb === 'kill' && this.runs
        ? `${name} had to restart, and did not end`
        : `${verb} of ${name}`;
    this.kill(slot.code, `${what}: ${end.detail}`);
  }

  private started(slot: Slot, end: ActionEnd): void {
    slot.state = 'started';
    slot.killed = false;
    this.watch(slot);
    const again = slot.proof === 'asked';
    slot.proof = 'given';
    if (again) return;
    this.stamps.set(slot.definition.name, stampsOf(this.options, slot.class, end));
    if (slot.class === 'disk') this.report({ kind: 'fenced', disk: slot.definition.name });
    if (this.slots.awaitsPowerFenced && isPowerFence(slot.definition)) {
      this.report({ kind: 'power-fenced', bootId: this.options.bootId });
    }
    // The lease went while the start was under way: what became visible goes silent at once.
    if (this.isSuspended && this.followsLease && isVisible(slot)) this.act(slot, 'suspend');
  }

  private killFailed(slot: Slot, end: ActionEnd): void {
    slot.failures += 1;
    const { name } = slot.definition;
    // A process that hangs on a fenced disk is harmless. An address, or an application without a disk, is not.
    const harms = isVisible(slot) && !this.slots.isFenced(slot);
    const next =
      slot.failures < MAX_KILLS
        ? 'it is tried again'
        : harms
          ? 'the machine is reset'
          : 'it is left behind, and the next owner fences its disk';
    const times = `kill ${slot.failures} of ${MAX_KILLS} of ${name} failed`;
    this.enter(this.currentPhase, `${times}, ${next}: ${end.detail}`);
    if (slot.failures < MAX_KILLS || !harms) return;
    this.effects.push({
      kind: 'self-fence',
      cause: `${slot.definition.name} cannot be brought down: ${end.detail}`,
    });
  }

  private broken(slot: Slot, code: string, detail: string, now: Millis): void {
    // A resource that is being changed is not watched, so this report is stale.
    if (slot.state !== 'started' || slot.owed !== null || !this.runs) return;
    // A disk that another node has taken is lost, even in maintenance.
    if (slot.paused && code !== 'DISK_FENCED') return;
    if (this.isRepairing && slot.class === 'application') return;
    if (slot.class === 'address') this.repairAddresses(slot, code, detail, now);
    else this.restart(slot, code, detail, now);
  }

  /** What removed one address has probably removed the others too. So all are repaired, which harms no healthy one. */
  private repairAddresses(slot: Slot, code: string, detail: string, now: Millis): void {
    const what = `${slot.definition.name}: ${detail}`;
    const incidents = withRepair(this.incidents, now);
    if (incidents === null || (code !== 'NOT_RUNNING' && code !== 'LINK_DOWN')) {
      this.kill(code, what);
      return;
    }
    this.incidents = incidents;
    this.isRepairing = true;
    slot.code = code;
    this.enter(this.currentPhase, `${code}, repair of ${what}`);
    for (const one of this.slots.all) {
      if (one.state !== 'started' || one.paused || !isVisible(one)) continue;
      if (one.class === 'address') one.owed = 'repair';
      this.effects.push({ kind: 'unwatch', resource: one.definition.name });
    }
  }

  private repairWhatMay(): void {
    const due = this.slots.all.filter(({ owed }) => owed === 'repair');
    for (const slot of due) {
      if (slot.state !== 'started' || !this.mayShow()) continue;
      if (this.slots.needsAre(slot, (need) => !due.includes(need))) this.act(slot, 'repair');
    }
    if (due.length > 0) return;
    this.isRepairing = false;
    for (const slot of this.slots.all) {
      if (slot.class === 'application' && slot.state === 'started') this.watch(slot);
    }
  }

  private restart(slot: Slot, code: string, detail: string, now: Millis): void {
    const { count, windowMs } = this.options.restarts;
    this.restartedMs = this.restartedMs.filter((at) => now - at < windowMs);
    const affected = this.slots.withDependents(slot);
    // A mount that is read-only or hangs has a sick disk or path, so another node does better.
    const hasVanished = code === 'NOT_RUNNING' && this.currentPhase === 'serving';
    // Mounts come back before addresses and applications, so none may need one that is killed.
    const isInOrder = affected
      .filter(isVisible)
      .every((one) => this.slots.withDependents(one).every(isVisible));
    const local =
      slot.class === 'application'
        ? affected.every(isVisible)
        : hasVanished && isInOrder && affected.every((one) => one.class !== 'disk' && !one.paused);
    if (!local || this.restartedMs.length >= count || !this.leaseValid) {
      this.kill(code, `${slot.definition.name}: ${detail}`);
      return;
    }
    this.restartedMs.push(now);
    for (const one of affected) this.stamps.delete(one.definition.name);
    this.enter('starting', `restart of ${slot.definition.name}: ${detail}`);
    // It may have ended because a write failed, or because the disk was taken away. What the page cache then holds
    // was never written, and a new process would serve it as durable (P3).
    for (const one of this.slots.storage) if (one.state === 'started') one.proof = 'due';
    // Only the orderly stop of a mount proves that its device is free, and that no write was lost.
    for (const one of affected) if (!isVisible(one)) one.owed = 'stop';
    // It may only have stopped to answer: a `start` would find it running and change nothing.
    for (const one of affected.filter(isVisible)) {
      if (one.touched && !isOver(one)) this.act(one, 'kill');
    }
  }

  private lease(state: 'serve' | 'suspend' | 'resume' | 'lost'): void {
    if (state === 'lost') {
      this.kill('LEASE_LOST', 'the lease ran out');
      return;
    }
    this.leaseValid = state !== 'suspend';
    this.isSuspended = state === 'suspend';
    if (!this.followsLease || !this.isSuspended) return;
    for (const slot of this.slots.lossOrder().filter(isVisible)) {
      if (['started', 'resuming', 'repairing'].includes(slot.state)) this.act(slot, 'suspend');
    }
  }

  /** A running suspension finishes first. Otherwise a flapping lease would queue up resumptions. */
  private resumeWhatMay(): void {
    for (const slot of this.slots.all) {
      if (slot.state === 'suspended' && this.slots.hasItsAddresses(slot)) this.act(slot, 'resume');
    }
  }

  /** Starts or stops everything that the graph allows now. */
  private advance(): void {
    if (!this.isSuspended && this.followsLease) this.resumeWhatMay();
    if (this.isRepairing && this.runs) this.repairWhatMay();
    if (this.currentPhase === 'starting') this.startWhatMay();
    if (this.currentPhase === 'stopping') this.stopWhatMay();
    if (this.currentPhase === 'killing') this.killWhatMay();
    const ending = this.currentPhase === 'stopping' || this.currentPhase === 'killing';
    if (ending && this.slots.all.every(isOver)) this.down();
  }

  /**
   * `start` of a running disk checks that it is still reserved. `start` of a mount checks that every write arrived.
   * All writers must be dead before that.
   */
  private proveStorage(): void {
    if (this.slots.all.some(({ state }) => state === 'killing')) return;
    for (const slot of this.slots.storage) {
      if (slot.proof !== 'due') continue;
      if (!this.slots.needsAre(slot, ({ proof }) => proof === 'given')) continue;
      slot.proof = 'asked';
      this.act(slot, 'start');
    }
  }

  private startWhatMay(): void {
    const remounts = this.slots.all.filter(({ owed }) => owed === 'stop');
    for (const slot of remounts) {
      if (slot.state === 'started' && this.slots.unneeded(slot)) this.act(slot, 'stop');
    }
    if (remounts.length > 0) return;
    this.proveStorage();
    const proven = this.slots.storage.every(({ proof }) => proof === 'given');
    for (const slot of this.slots.all) {
      if (slot.state === 'stopped' && !slot.prepared) {
        if (this.slots.needsAre(slot, (need) => need.prepared)) this.act(slot, 'prepare');
      }
      const idle = slot.prepared && (slot.state === 'prepared' || slot.state === 'stopped');
      if (!idle || !this.slots.mayLeanOn(slot)) continue;
      if (slot.proof === 'due') continue;
      if (isVisible(slot) && !this.mayShow(slot.overlaps)) continue;
      // Until the old lease is over, the target may still prove its stop.
      if (isPowerFence(slot.definition) && !this.mayShow()) continue;
      const usesDisks = slot.class === 'mount' || slot.class === 'application';
      if (usesDisks && !this.slots.disksAreOurs(slot)) continue;
      if (slot.class === 'application' && !proven) continue;
      this.act(slot, 'start');
    }
    if (this.slots.every('started') && this.mayShow() && !this.slots.awaitsPowerFenced)
      this.serving();
  }

  private serving(): void {
    this.enter('serving', '');
    this.report({ kind: 'serving', stamps: [...this.stamps.values()].flat() });
  }

  private mayShow(overlaps = false): boolean {
    return this.leaseValid && !this.isSuspended && (this.mayBeSeen || overlaps);
  }

  private stopWhatMay(): void {
    const busy: readonly RunResourceState[] = ['stopped', 'stopping', 'starting', 'preparing'];
    for (const slot of this.slots.all) {
      // A start that makes progress may take hours, so the stop interrupts it.
      const isLongStart = slot.state === 'starting' && slot.detail !== null;
      // A kill that was under way when the stop came is as good as a stop.
      if ((busy.includes(slot.state) && !isLongStart) || slot.state === 'killing') continue;
      // A stop would thaw the application. Only a renewal may do that (P5).
      if (slot.class === 'application' && slot.state === 'suspended') continue;
      if (this.slots.unneeded(slot)) this.act(slot, 'stop');
    }
  }

  /** Addresses, then applications, then mounts; a later rank waits until the earlier one is down. */
  private killWhatMay(): void {
    for (const slot of this.slots.lossOrder()) {
      if (slot.state === 'killing' || slot.state === 'stopped' || isGivenUp(slot)) continue;
      if (this.slots.mayBeKilled(slot)) this.act(slot, 'kill');
    }
  }

  private kill(code: string, detail: string): void {
    if (this.currentPhase === 'killing' || this.currentPhase === 'down') return;
    this.ending = { code, detail };
    // `stopped` may hide something half-made; everything that was ever touched is killed.
    for (const slot of this.slots.all) {
      if (slot.state === 'stopped' && slot.touched) slot.state = 'failed';
    }
    this.enter('killing', `${code}: ${detail}`);
  }

  private down(): void {
    this.enter('down', this.ending?.code ?? '');
    this.effects.push({ kind: 'lease', verb: 'end' });
    // `stopped` comes first: with it in the log the next owner need not wait for this lease.
    if (this.slots.areHarmless) {
      // What was killed, and was not started since, has left its data as a crash does.
      const clean = this.ending === null && !this.slots.all.some(({ killed }) => killed);
      this.report({ kind: 'stopped', clean });
    }
    const failed = this.ending;
    if (failed !== null && failed.code !== 'SUPERSEDED' && failed.code !== 'LEASE_LOST') {
      this.report({ kind: 'takeover-failed', ...failed });
    }
  }

  private act(slot: Slot, verb: ActionVerb): void {
    const { name, startTimeoutMs, stopTimeoutMs } = slot.definition;
    // What is being changed is not watched: a frozen application does not answer, and that is no news.
    if (verb === 'stop' || verb === 'kill' || verb === 'suspend') {
      this.effects.push({ kind: 'unwatch', resource: name });
    }
    if (verb === 'kill') {
      slot.killed = true;
      slot.owed = null;
      slot.prepared = !needsPreparation(slot.class);
    }
    slot.detail = null;
    slot.touched = true;
    slot.state = WAITING_FOR[verb];
    const timeoutMs =
      verb === 'prepare' || verb === 'start' || verb === 'repair'
        ? startTimeoutMs
        : verb === 'stop'
          ? stopTimeoutMs
          : this.options.killTimeoutMs;
    this.effects.push({ kind: 'act', resource: name, verb, timeoutMs });
  }

  /** What comes back from maintenance is watched anew: what broke meanwhile is found then. */
  private pause(names: readonly string[]): void {
    for (const slot of this.slots.all) {
      const paused = names.includes(slot.definition.name);
      if (paused === slot.paused) continue;
      slot.paused = paused;
      if (slot.state !== 'started') continue;
      if (!paused) this.watch(slot);
      else if (slot.class !== 'disk') {
        this.effects.push({ kind: 'unwatch', resource: slot.definition.name });
      }
    }
  }

  private watch(slot: Slot): void {
    if (slot.paused && slot.class !== 'disk') return;
    this.effects.push({ kind: 'watch', resource: slot.definition.name });
  }

  private enter(phase: RunPhase, detail: string): void {
    this.currentPhase = phase;
    this.effects.push({ kind: 'state', phase, detail });
  }

  private report(report: Report): void {
    this.effects.push({ kind: 'propose', command: reportOf(this.options, report) });
  }
}
