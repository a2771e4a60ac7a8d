/**
 * Runs the critical resources of one group on its owner, for one epoch: from the assignment to `serving`, and then
 * until all are down. It notes an event, asks the rules of `next-action.ts`, and begins the actions that they allow.
 *
 * Resources start in parallel, as their dependencies allow. Disks and mounts need no lease, because the reservation
 * guards them. Addresses and applications wait for a valid lease and for the end of the predecessor's lease
 * (src/lease/README.md, "Ownership and lease"). Only a database may begin its start during the short wait.
 *
 * A run stops its resources in one of three ways:
 * - Stop: dependents first, each with its own timeout. A resource is killed only if its stop fails (`kills.ts`).
 * - Suspend, at soft expiry: addresses fall silent and applications freeze. A renewal undoes it, addresses first.
 *   A start freezes too. So does a stop, unless the disk fences the group: then it goes on behind the silent addresses.
 *   When the whole group stops, the applications that a stopping one needs run too. A restart in place thaws nothing.
 * - Kill, when the lease or the storage is lost: addresses and applications first, then mounts, then disks.
 *
 * It repairs a broken resource in place, as often as the group allows. Then it stops, and gives the group back.
 * - An address is restored, and no application is touched.
 * - An application stops and starts again, with all that needs it. On a full file system it waits for free space,
 *   at no cost. A start that fails after a lapse has frozen it is repeated at no cost too.
 * - A mount that has vanished stops and starts again. Its applications have lost their storage, so they are killed.
 *
 * The run knows no optional resource. `README.md` has the states and their transitions.
 */

import type { ResourceDefinition } from '../cluster/definition.ts';
import { isPowerFence } from '../cluster/power-duty.ts';
import { isEqual } from '../lib/equal.ts';
import { OWNER_RESTARTED } from '../lib/give-back.ts';
import type { Epoch, GroupId, Millis } from '../lib/ids.ts';
import type { PhaseTiming } from '../lib/phases.ts';
import { Adoption, adoptionTimeoutMs, whatWasFound } from './adoption.ts';
import { Change, type CriticalEdit } from './change.ts';
import { Kills } from './kills.ts';
import {
  isUp,
  mayShow,
  mayThaw,
  mayTryAgain,
  type Next,
  nextToStart,
  nextToStop,
  type Situation,
} from './next-action.ts';
import { RepairBudget } from './repair-budget.ts';
import { type Report, type Reporter, repairOf, reportOf, timingsOf } from './run-report.ts';
import { isVisible, type Resource, type Slot, Slots, slotOf } from './run-slots.ts';
import {
  assertTransition,
  type Cause,
  causeOf,
  type LeaseState,
  type RunState,
} from './run-state.ts';
import {
  type ActionEnd,
  type ActionVerb,
  type Clearance,
  MOUNT_ADOPTED,
  type RunEffect,
  type RunEvent,
  type RunOptions,
  type RunPhase,
} from './run-types.ts';
import { StorageProof } from './storage-proof.ts';

type Event<Kind extends RunEvent['kind']> = Extract<RunEvent, { kind: Kind }>;

type OfResource = Event<
  'action-done' | 'action-frozen' | 'progress' | 'broken' | 'restart-resource'
>;

/** The leader already knows why the run has ended. */
const NOT_REPORTED = ['SUPERSEDED', 'LEASE_LOST'];

export class GroupRun {
  readonly group: GroupId;
  readonly epoch: Epoch;
  private readonly options: Reporter & { readonly bootId: string };
  private readonly slots: Slots;
  private readonly proof = new StorageProof();
  private readonly change = new Change();
  private readonly adoption = new Adoption();
  private readonly kills: Kills;
  private readonly budget: RepairBudget;
  private state: RunState = { phase: 'starting' };
  private lease: LeaseState = 'awaited';
  /** Null: the lease of the predecessor is over. */
  private visibleFromMs: Millis | null;
  private readonly allowsEarlyStart: boolean;
  private awaitsPowerFenced: boolean;
  /** What `advance` was told last. */
  private outside: Pick<Situation, 'clearance' | 'mayRetry'> = {
    clearance: 'clear',
    mayRetry: true,
  };
  /** By resource: what is started again is timed again, the rest stays as it was. */
  private readonly timings = new Map<string, readonly PhaseTiming[]>();
  /**
   * Addresses are being restored. The applications are not watched meanwhile, because their probes may use them.
   * The report waits for the end. With a dead NIC, a commit through a witness would bar the other server.
   */
  private repair: { readonly report: Report | null } | null = null;
  /** It was `serving` once, or was adopted. */
  hasServed = false;
  private readonly effects: RunEffect[] = [];
  /** The time of the current step. */
  private now: Millis = 0;

  constructor(options: Omit<RunOptions, 'resources'>, resources: readonly Resource[]) {
    this.group = options.group;
    this.epoch = options.epoch;
    const { group, epoch, node, incarnation, bootId = '' } = options;
    this.options = { group, epoch, node, incarnation, bootId };
    this.slots = new Slots(resources);
    this.kills = new Kills(this.slots, options.killTimeoutMs);
    this.budget = new RepairBudget(options.restarts);
    this.visibleFromMs = options.visibleFromMs;
    this.allowsEarlyStart = options.allowsEarlyStart ?? false;
    this.awaitsPowerFenced = this.slots.definitions.some(isPowerFence);
  }

  get phase(): RunPhase {
    return this.state.phase;
  }

  get runs(): boolean {
    return this.phase === 'starting' || this.phase === 'serving';
  }

  get suspended(): boolean {
    return this.lease === 'lapsed' || this.lease === 'lapsed-behind-fence';
  }

  get isRepairing(): boolean {
    return this.repair !== null;
  }

  /** For the rules and for `run-view.ts`, which only read it. */
  get situation(): Situation {
    const { state, lease, awaitsPowerFenced, slots, proof, change, adoption, outside } = this;
    const mayBeSeen = this.visibleFromMs === null;
    return {
      state,
      lease,
      mayBeSeen,
      allowsEarlyStart: this.allowsEarlyStart,
      awaitsPowerFenced,
      slots,
      proof,
      change,
      adoption,
      ...outside,
    };
  }

  /** No client can reach the group, and no application runs that P5 forbids. */
  get silent(): boolean {
    if (this.lease !== 'lapsed-behind-fence' || !this.followsLease) return this.slots.silent;
    return this.slots.areSettled({ isGroupStopping: this.phase === 'stopping' });
  }

  /** The early start of this resource must not end yet. */
  awaitsAddresses(resource: string): boolean {
    const slot = this.slots.find(resource);
    return slot !== undefined && this.slots.awaitsAddresses(slot);
  }

  /** The application that cannot be brought down, and keeps the group on this node. */
  get blockedBy(): string | undefined {
    return this.runs ? undefined : this.kills.blocker?.definition.name;
  }

  /** When `advance` is wanted. Infinity: only events can change anything. */
  get nextDeadlineMs(): Millis {
    if (this.phase === 'down') return Infinity;
    const visibleMs = this.phase === 'starting' ? (this.visibleFromMs ?? Infinity) : Infinity;
    return Math.min(visibleMs, (this.runs ? this.change : this.kills).nextDeadlineMs);
  }

  /** Takes note of an event, and begins only what cannot wait. `advance` must follow. */
  note(event: RunEvent, now: Millis): readonly RunEffect[] {
    this.now = now;
    if ('resource' in event && event.kind !== 'writes-checked') this.noteOfResource(event);
    else this.noteOfGroup(event);
    if (now >= (this.visibleFromMs ?? Infinity)) this.visibleFromMs = null;
    return this.effects.splice(0);
  }

  /** Starts or stops everything that the rules allow now. */
  advance(outside: GroupRun['outside']): readonly RunEffect[] {
    this.outside = outside;
    if (!this.suspended && this.followsLease) this.resumeWhatMay();
    if (this.runs) {
      this.repairWhatMay();
      this.followChange();
      this.startWhatMay();
    }
    if (this.phase === 'stopping') this.stopWhatMay(this.slots.all);
    if (this.phase === 'killing') this.killWhatMay();
    if (this.phase === 'stopping' || this.phase === 'killing') this.endIfDown(outside.clearance);
    return this.effects.splice(0);
  }

  /** The events that have waited for the end of the adoption. Each is returned once. */
  takePostponed(): readonly RunEvent[] {
    return this.adoption.takePostponed();
  }

  /** The outgoing resources stop from the next `advance` on, each by the definition that started it. */
  beginEdit(edit: CriticalEdit): void {
    this.change.edit(edit);
  }

  /** The critical resources are these from now on. One that is missing has stopped, or has become optional. */
  redefine(resources: readonly Resource[]): readonly RunEffect[] {
    const before = this.slots.all;
    this.slots.all = resources.map((resource) => this.redefined(resource));
    const isGone = ({ action }: Slot) => !resources.some((kept) => kept.action === action);
    if (before.some((slot) => isGone(slot) && slot.action.isInDoubt)) {
      for (const { action } of this.slots.all) if (!action.facts.wasTouched) action.inheritDoubt();
    }
    return this.effects.splice(0);
  }

  /** `hasWriterEnded`: an optional application has ended on the storage, and may have lost a write. */
  completeEdit({ hasWriterEnded }: { readonly hasWriterEnded: boolean }): void {
    this.change.noteReplaced();
    if (hasWriterEnded) this.proof.owe();
  }

  /** A graceful stop may take minutes, and may use the addresses. So it follows the lease too. */
  private get followsLease(): boolean {
    return this.runs || this.phase === 'stopping';
  }

  private noteOfGroup(event: RunEvent): void {
    if (this.adoption.postpones(event)) return;
    switch (event.kind) {
      case 'begin':
        this.begin(event);
        break;
      case 'edit':
        this.budget.allowed = event.restarts;
        break;
      case 'daemon-restarts':
        this.endTry();
        break;
      case 'writes-checked':
        if (event.code === 'WRITES_LOST') this.kill({ code: event.code, detail: event.detail });
        break;
      case 'lease':
        this.followLease(event);
        break;
      case 'stop':
        if (this.runs) this.enter({ phase: 'stopping', cause: null }, '');
        break;
      case 'unmanaged':
        this.pause(event.resources);
        break;
      case 'superseded':
        if (this.adoption.isRunning) this.failAdoption('its epoch is over');
        else this.lose({ code: 'SUPERSEDED', detail: 'a newer epoch of the group exists' });
        break;
      case 'predecessors':
        if (this.visibleFromMs !== null)
          this.visibleFromMs = Math.min(this.visibleFromMs, event.untilMs);
        break;
      case 'power-fenced':
        this.awaitsPowerFenced = false;
        break;
    }
  }

  private noteOfResource(event: OfResource) {
    const slot = this.slots.find(event.resource);
    if (slot === undefined || this.adoption.postpones(event)) return;
    if (event.kind === 'action-done') this.actionDone(slot, event.verb, event.end);
    else if (event.kind === 'action-frozen') slot.action.noteFrozen(event);
    else if (event.kind === 'progress') slot.action.noteProgress(event.detail);
    else if (event.kind === 'broken') this.broken(slot, event);
    else if (this.runs) this.restartAsOrdered(slot);
  }

  private begin({ adopts, dispensable = [], changed = [], idle = [] }: Event<'begin'>): void {
    const isCritical = (name: string) => this.slots.find(name) !== undefined;
    this.change.inherit(dispensable.filter(isCritical), changed.filter(isCritical));
    this.effects.push({ kind: 'lease', verb: 'begin' });
    if (adopts === undefined) return;
    this.awaitsPowerFenced = false;
    const running = this.slots.all.filter(({ definition }) => !idle.includes(definition.name));
    for (const { action, definition } of running) {
      action.inherit();
      // It has never served, so its failure is no reason to mount the storage again below the others.
      if (dispensable.includes(definition.name)) action.forgetEarlierDaemon();
    }
    this.adoption.begin(running.map(nameOf), adopts);
  }

  private actionDone(slot: Slot, verb: ActionVerb, end: ActionEnd): void {
    if (!slot.action.awaits(verb)) return;
    if (this.adoption.isRunning && !this.change.touches(nameOf(slot))) {
      if (whatWasFound(slot, end) !== 'failed') this.actionSucceeded(slot, verb, end);
      else this.failAdoption(`${nameOf(slot)}: ${end.code ?? 'NOT_RUNNING'} ${end.detail}`);
      return;
    }
    if (verb === 'start' && end.code === MOUNT_ADOPTED) {
      this.provenSinceAdoption(slot, end);
      return;
    }
    // A link that stays down is no reason to kill a database that is stopping gracefully.
    const putsBack = slot.class === 'address' && (verb === 'repair' || verb === 'resume');
    if (end.ok || (putsBack && !this.runs)) this.actionSucceeded(slot, verb, end);
    else this.actionFailed(slot, verb, end);
  }

  /**
   * An adopted mount has lost no write since its adoption, but cannot speak for the time before. That matters only for
   * a process from that time that has failed: a lost write may be what it has failed of (P3).
   */
  private provenSinceAdoption(mount: Slot, end: ActionEnd): void {
    if (this.slots.all.some(({ action }) => action.isInDoubt))
      this.actionFailed(mount, 'start', { ...end, code: OWNER_RESTARTED });
    else this.actionSucceeded(mount, 'start', end);
  }

  private actionSucceeded(slot: Slot, verb: ActionVerb, end: ActionEnd): void {
    slot.action.succeed(verb, end);
    if (verb === 'prepare') slot.awaitsFreeSpace = false;
    if (verb === 'repair' && slot.owed === 'repair') slot.owed = null;
    if (verb === 'start') this.started(slot, end);
    // Without its addresses, an application would fail its probe.
    if ((verb === 'repair' || verb === 'resume') && !this.suspended) this.watch(slot);
    if (!slot.action.is('stopped')) return;
    slot.owed = null;
    if (!this.change.touches(nameOf(slot))) return;
    this.adoption.tickOff(nameOf(slot));
    if (slot.class === 'application') this.proof.owe();
  }

  private started(slot: Slot, end: ActionEnd): void {
    const { action, definition } = slot;
    const isFrozen = this.adoption.isFrozen && slot.class === 'application';
    this.watch(slot);
    this.adoption.tickOff(definition.name);
    if (this.proof.stageOf(slot) !== 'given') {
      this.proof.answer(slot);
      return;
    }
    this.timings.set(definition.name, timingsOf(this.options, slot, end));
    if (slot.class === 'disk') this.report({ kind: 'fenced', disk: definition.name });
    if (this.awaitsPowerFenced && isPowerFence(definition))
      this.report({ kind: 'power-fenced', bootId: this.options.bootId });
    // The lease went while the start was under way: what became visible goes silent at once.
    if (this.suspended && this.followsLease && isVisible(slot)) this.act(slot, 'suspend');
    // The start may have ended before its release arrived.
    else if (action.facts.hold !== 'never' || isFrozen) action.assumeFrozen();
  }

  private actionFailed(slot: Slot, verb: ActionVerb, end: ActionEnd): void {
    const ends = verb === 'stop' || verb === 'kill';
    const code = end.code ?? (ends ? 'STOP_FAILED' : 'START_FAILED');
    const cause = {
      code,
      detail: `${verb} of ${nameOf(slot)}${end.detail ? `: ${end.detail}` : ''}`,
    };
    const isProof = this.proof.stageOf(slot) !== 'given';
    // An adopted mount cannot give its proof. But it is not lost, so the other applications stop gracefully.
    if (code === OWNER_RESTARTED && isProof) {
      slot.action.succeed(verb);
      this.watch(slot);
      if (this.runs && this.slots.mayRestart(slot)) this.remount(slot, cause.detail);
      else this.giveUp(cause);
      return;
    }
    // A lapse takes the addresses away, perhaps just when the application binds to one. That is not its fault.
    const hasMetLapse = verb === 'start' && slot.action.facts.hold !== 'never';
    slot.action.fail(verb, code);
    if (verb === 'repair' && slot.owed === 'repair') slot.owed = null;
    // A proof that fails shows that the storage is lost. So does a takeover that fails.
    const isStorageLost = verb === 'start' && (slot.class === 'disk' || isProof);
    if (isStorageLost || verb === 'suspend') this.kill(cause);
    else if (this.runs) this.failInPlace(slot, verb, { cause, message: end.detail, hasMetLapse });
    else this.giveUp(cause);
    if (verb !== 'kill') return;
    const text = this.kills.failed(slot, this.now);
    if (text !== null) this.say(`${text}: ${end.detail}`);
    if (this.kills.dangers.includes(slot)) this.reset(slot, end.detail);
  }

  /** An action has failed while the group starts or serves. `message` is the agent's own. */
  private failInPlace(
    slot: Slot,
    verb: ActionVerb,
    { cause, message, hasMetLapse }: { cause: Cause; message: string; hasMetLapse: boolean },
  ): void {
    const { code, detail } = cause;
    const isChanged = this.change.touches(nameOf(slot));
    const isKillDue = verb === 'stop' ? isVisible(slot) : isChanged && verb === 'kill';
    if (isKillDue && !slot.action.isGivenUp) this.say(`${code}: ${detail}`);
    else if (lacksFreeSpace(slot, code) && !isChanged) this.restart(slot, code, message);
    else if (hasMetLapse && this.slots.mayRestart(slot)) this.beginRestart(slot, code, message);
    else if (isChanged && this.isWorthRetrying(slot)) this.failChange(slot, code, message);
    else this.giveUp(cause);
  }

  /** Another node does better than one that cannot kill a resource. But a failover interrupts what still serves. */
  private isWorthRetrying({ action }: Slot): boolean {
    const serves = (slot: Slot) =>
      slot.class === 'application' && !this.change.touches(nameOf(slot));
    return !action.isGivenUp || this.phase === 'serving' || this.slots.all.some(serves);
  }

  /** The unmount drops whatever the page cache holds, so the new mount needs no proof of the old one. */
  private remount(slot: Slot, why: string): void {
    this.say(why);
    this.proof.demandAgain(slot);
    for (const user of this.slots.withDependents(slot)) demandStop(user);
  }

  private broken(slot: Slot, { code, detail, lastedMs = 0 }: Event<'broken'>): void {
    const isChanged = this.change.touches(nameOf(slot));
    // After an outage, the clients' link may return later than the interconnects.
    const isBearable = isChanged || (this.adoption.isFrozen && code === 'LINK_DOWN');
    if (this.adoption.isRunning && !isBearable) {
      this.failAdoption(`${nameOf(slot)}: ${code} ${detail}`);
      return;
    }
    // A resource that is being changed is not watched, so this report is stale.
    if (!slot.action.is('started') || slot.owed === 'repair') return;
    // A disk that another node has taken is lost, even in maintenance.
    if (slot.unmanaged && code !== 'DISK_FENCED') return;
    if (this.isRepairing && slot.class === 'application') return;
    slot.action.noteBroken();
    // What is about to stop needs no repair. But no stop can end gracefully without its storage.
    if (slot.owed === 'stop' || (!this.runs && isVisible(slot))) return;
    if (isChanged) this.failChange(slot, code, detail);
    else if (slot.class === 'address') this.repairAddresses(slot, code, detail);
    else this.restart(slot, code, detail, lastedMs);
  }

  private redefined(resource: Resource): Slot {
    const known = this.slots.all.find(({ action }) => action === resource.action);
    if (known === undefined) {
      const slot = slotOf(resource);
      // An optional resource may become critical in the middle of an action.
      if (!slot.action.is('started')) demandStop(slot);
      else this.watch(slot);
      return slot;
    }
    const isNew = !isEqual(known.definition, resource.definition);
    known.definition = resource.definition;
    const waitsForRepair =
      this.isRepairing && (known.class === 'application' || known.owed !== null);
    if (isNew && known.action.is('started') && !waitsForRepair) this.watch(known);
    return known;
  }

  private restartAsOrdered(slot: Slot): void {
    const affected = this.slots.withDependents(slot);
    // An address that does not start again is this node's fault, so it moves the group as usual.
    this.change.restart(affected.filter((user) => user.class === 'application').map(nameOf));
    this.stopInPlace(affected, `restart of ${nameOf(slot)}, as ordered`);
  }

  private failChange(slot: Slot, code: string, detail: string): void {
    const resource = nameOf(slot);
    const isFirst = this.change.failuresInARow === 0;
    this.change.fail({ resource, code, detail }, this.now);
    if (slot.action.isGivenUp) this.adoption.tickOff(resource);
    // One line in the history tells of a whole series.
    if (isFirst && !this.change.retires(resource)) this.report(repairOf(slot, code, detail));
    this.stopInPlace(this.changedAbove(slot), `${resource} has failed: ${code}: ${detail}`);
  }

  /** A try that has only just begun would probably fail between two daemons, which would cost the whole group. */
  private endTry(): void {
    const { change } = this;
    if (!this.runs || this.adoption.isRunning || change.failuresInARow === 0) return;
    const tried = this.slots.all.filter(
      (slot) => change.touches(nameOf(slot)) && !change.servesWithout(nameOf(slot)),
    );
    const running = tried.filter(({ action, unmanaged }) => !action.is('stopped') && !unmanaged);
    if (running.length > 0) this.stopInPlace(running, 'the next daemon tries the change again');
  }

  /** The slot, and those of its dependents that belong to the change. The others were up before it, and stay up. */
  private changedAbove(slot: Slot): readonly Slot[] {
    return this.slots.withDependents(slot).filter((user) => this.change.touches(nameOf(user)));
  }

  /** serving -> starting, unless the group serves without these resources. */
  private stopInPlace(slots: readonly Slot[], why: string): void {
    for (const slot of slots) demandStop(slot);
    if (slots.every((slot) => this.change.servesWithout(nameOf(slot)))) {
      this.effects.push({ kind: 'notice', detail: why });
      return;
    }
    this.budget.endService(this.now);
    this.enter({ phase: 'starting' }, why);
  }

  private followChange(): void {
    const { change, slots } = this;
    if (!change.isOpen) return;
    const outgoing = slots.all.filter((slot) => change.retires(nameOf(slot)));
    // The edit cannot be completed while one of them is left, so the others serve until then.
    const isStuck = outgoing.some(({ action }) => action.isGivenUp);
    const due = outgoing.filter(({ action, owed }) => !action.is('stopped') && owed !== 'stop');
    if (due.length > 0 && !isStuck) this.stopInPlace(due, 'a new definition');
    const touched = slots.all.filter((slot) => change.touches(nameOf(slot)));
    const haveStopped = touched.every(({ owed }) => owed !== 'stop');
    change.advance(this.now, { haveStopped, areUp: touched.every(isUp) });
    for (const slot of touched) {
      const isLeft = slot.action.isGivenUp && slot.action.is('failed');
      if (isLeft && mayTryAgain(slot, this.situation)) this.act(slot, 'kill');
    }
  }

  /** What removed one address has probably removed the others too. So all are repaired, which harms no healthy one. */
  private repairAddresses(slot: Slot, code: string, detail: string): void {
    const what = `${nameOf(slot)}: ${detail}`;
    const mayHelp = code === 'NOT_RUNNING' || code === 'LINK_DOWN';
    const incident = mayHelp ? this.budget.takeRepair(this.now) : null;
    if (incident === null) {
      this.giveUp({ code, detail: what });
      return;
    }
    const report = incident === 'new' ? repairOf(slot, code, detail) : this.repair?.report;
    this.repair = { report: report ?? null };
    slot.action.noteRepairCause(code);
    this.say(`${code}, repair of ${what}`);
    for (const other of this.slots.all) {
      if (!other.action.is('started') || other.unmanaged || !isVisible(other)) continue;
      if (other.class === 'address') other.owed ??= 'repair';
      this.effects.push({ kind: 'unwatch', resource: nameOf(other) });
    }
  }

  private repairWhatMay(): void {
    if (this.repair === null) return;
    const due = this.slots.all.filter(({ owed }) => owed === 'repair');
    for (const slot of due) {
      if (!slot.action.is('started') || !mayShow(this.situation)) continue;
      if (!this.slots.needsOf(slot).some((need) => due.includes(need))) this.act(slot, 'repair');
    }
    if (due.length > 0) return;
    if (this.repair.report !== null) this.report(this.repair.report);
    this.repair = null;
    for (const slot of this.slots.all) {
      if (slot.class === 'application' && slot.action.is('started')) this.watch(slot);
    }
  }

  private restart(slot: Slot, code: string, detail: string, lastedMs: Millis = 0): void {
    this.budget.endService(this.now - lastedMs);
    const isStorage = !isVisible(slot);
    // A mount that is read-only or hangs has a sick disk or path, so another node does better.
    const isSick = isStorage && (code !== 'NOT_RUNNING' || this.phase !== 'serving');
    const mayHelp = !isSick && code !== 'PRIMARY_CRASHED';
    const isPossible = mayHelp && this.lease === 'valid' && this.slots.mayRestart(slot);
    const isFull = lacksFreeSpace(slot, code);
    const isFree =
      isFull || (code === 'APPLICATION_STOPPED' && this.budget.takeRestartByHand(this.now));
    if (!isPossible || (!isFree && !this.budget.takeRestart())) {
      const cause = { code, detail: `${nameOf(slot)}: ${detail}` };
      if (isStorage) this.kill(cause);
      else this.giveUp(cause);
      return;
    }
    slot.awaitsFreeSpace = isFull;
    this.beginRestart(slot, code, detail);
  }

  private beginRestart(slot: Slot, code: string, detail: string): void {
    this.enter({ phase: 'starting' }, `restart of ${nameOf(slot)}: ${detail}`);
    this.report(repairOf(slot, code, detail));
    this.proof.demand(this.slots.storage);
    for (const user of this.slots.withDependents(slot)) {
      demandStop(user);
      // During a stop, an application would acknowledge what it writes into the bare directory (P3).
      if (!isVisible(slot) && isVisible(user)) user.action.force();
    }
  }

  private followLease(event: Event<'lease'>): void {
    const { adoption } = this;
    const isDiskFenced = event.state === 'suspend' && event.isDiskFenced === true;
    const isFrozen = event.state === 'suspend' && adoption.isRunning && adoption.freeze();
    if (isFrozen) this.effects.push({ kind: 'freeze' });
    if (event.state === 'serve' || event.state === 'resume') this.lease = 'valid';
    else if (adoption.isRunning && !isFrozen) this.failAdoption('the lease ran out');
    else if (event.state === 'lost') this.lose({ code: 'LEASE_LOST', detail: 'the lease ran out' });
    else if (isDiskFenced) this.lapse('lapsed-behind-fence', { freezesStops: false });
    else this.lapse('lapsed', { freezesStops: !('isLeaving' in event && event.isLeaving) });
  }

  private lapse(lease: LeaseState, { freezesStops }: { readonly freezesStops: boolean }): void {
    this.lease = lease;
    if (!this.followsLease) return;
    for (const slot of this.slots.lossOrder().filter(isVisible)) {
      const { action } = slot;
      if (action.is('started', 'resuming', 'repairing')) this.act(slot, 'suspend');
      if (this.preventsSilence(slot)) {
        demandStop(slot);
        this.act(slot, 'kill');
      }
      if (slot.class !== 'application') continue;
      if (action.is('starting') || (action.is('stopping') && freezesStops))
        this.holdAction(slot, true);
      // The guardian freezes what is being adopted, or else tears the group down.
      if (action.is('starting') && this.adoption.isFrozen) action.noteFrozen({});
    }
  }

  /**
   * Whether a lapse must cut this resource's action short, because the running applications would be killed for it.
   * The start of an address waits for the lease, so it cannot end during a lapse. It is repeated after the next grant.
   */
  private preventsSilence(slot: Slot): boolean {
    const { change, adoption } = this;
    const name = nameOf(slot);
    const isDispensable = this.lease === 'lapsed' && change.servesWithout(name);
    if (isDispensable) return slot.action.is('starting', 'stopping');
    const isBesideOthers = adoption.awaits(name) || change.touches(name);
    return slot.class === 'address' && slot.action.is('starting') && isBesideOthers;
  }

  private holdAction(slot: Slot, isHeld: boolean): void {
    const must = isHeld && this.lease === 'lapsed' && ({ mustFreeze: true } as const);
    if (slot.action.setHeld(isHeld))
      this.effects.push({ kind: 'hold-action', resource: nameOf(slot), isHeld, ...must });
  }

  /** A running suspension finishes first. Otherwise a flapping lease would queue up resumptions. */
  private resumeWhatMay(): void {
    for (const slot of this.slots.all) {
      const { action } = slot;
      if (action.is('suspended') && this.slots.hasItsAddresses(slot)) this.act(slot, 'resume');
      if (action.facts.hold === 'held' && this.slots.hasItsAddresses(slot))
        this.holdAction(slot, false);
    }
  }

  private startWhatMay(): void {
    const { change, slots, adoption } = this;
    const ending = slots.all.filter(({ owed }) => owed === 'stop');
    this.stopWhatMay(ending);
    // The stop of a changed resource may take long or fail, and must not hold up the repair of another one.
    if (ending.some((slot) => !change.touches(nameOf(slot)))) return;
    this.proveStorage();
    const { situation } = this;
    for (const slot of slots.all) this.follow(slot, nextToStart(slot, situation));
    if (!mayShow(situation) || this.awaitsPowerFenced) return;
    if (adoption.isRunning && !adoption.isComplete) return;
    const lacking = slots.all.filter((slot) => !isUp(slot)).map(nameOf);
    if (this.phase === 'starting' && lacking.every((name) => change.servesWithout(name)))
      this.serve();
    if (adoption.isRunning && lacking.every((name) => change.touches(name))) this.endAdoption();
  }

  private proveStorage(): void {
    const { proof, slots, change } = this;
    // An adoption would mistake the `start` of the proof for its own.
    if (this.adoption.isRunning) return;
    const awaitsStart = (slot: Slot) =>
      slot.class === 'application' &&
      slot.action.is('stopped', 'prepared') &&
      !change.retires(nameOf(slot));
    if (proof.isOwed && slots.all.some(awaitsStart)) proof.demand(slots.storage);
    for (const slot of slots.storage) {
      if (proof.stageOf(slot) !== 'due' || slot.action.is('starting')) continue;
      if (!slots.needsOf(slot).every((need) => proof.stageOf(need) === 'given')) continue;
      proof.ask(slot);
      this.act(slot, 'start');
    }
  }

  private serve(): void {
    this.hasServed = true;
    this.budget.beginService(this.now);
    this.enter({ phase: 'serving' }, '');
    this.report({ kind: 'serving', timings: [...this.timings.values()].flat() });
  }

  private endAdoption(): void {
    this.hasServed = true;
    this.adoption.end('complete');
    this.effects.push({ kind: 'adopted' });
    this.startWhatMay();
  }

  /** An agent may not find a resource that it has not adopted. So only the guardian can prove the stop. */
  private failAdoption(why: string): void {
    const detail = `the new daemon could not adopt it: ${why}`;
    this.effects.push({ kind: 'adoption-failed', detail });
    this.report({ kind: 'takeover-failed', code: OWNER_RESTARTED, detail });
    this.adoption.end('failed');
    this.lose({ code: 'ADOPTION_FAILED', detail });
  }

  private stopWhatMay(slots: readonly Slot[]): void {
    const { situation } = this;
    const isGroupStopping = this.phase === 'stopping';
    const thaws = mayThaw(situation);
    for (const slot of slots) {
      this.follow(slot, nextToStop(slot, situation));
      if (this.lease !== 'lapsed-behind-fence') continue;
      // A restart cannot end without a lease anyway. So its stop waits for the thaw, and is not killed for that.
      if (!isGroupStopping && this.slots.stopsAboveAFreeze(slot)) this.holdAction(slot, true);
      else if (isGroupStopping && slot.action.is('stopping')) this.holdAction(slot, false);
    }
    if (thaws) for (const slot of this.slots.frozenButNeeded) this.act(slot, 'resume');
  }

  /** Addresses and applications, then mounts, then disks. */
  private killWhatMay(): void {
    for (const slot of this.kills.leaveBehind(this.now))
      this.say(`${nameOf(slot)} is slow to end, and the next owner fences its disk`);
    for (const slot of this.slots.lossOrder()) {
      if (slot.action.isOver || slot.action.is('killing')) continue;
      if (!isVisible(slot) && this.outside.clearance === 'in-the-way') continue;
      if (this.slots.mayBeKilled(slot)) this.act(slot, 'kill');
    }
  }

  /** Stops gracefully, and then reports the first failure. */
  private giveUp(cause: Cause): void {
    if (causeOf(this.state) !== null || this.phase === 'down') return;
    this.enter({ phase: 'stopping', cause }, `${cause.code}: ${cause.detail}`);
  }

  private kill(cause: Cause): void {
    if (this.phase === 'killing' || this.phase === 'down') return;
    this.kills.hurry(this.now);
    for (const { action } of this.slots.all) action.doubtStop();
    const first = causeOf(this.state) ?? cause;
    this.enter({ phase: 'killing', cause: first }, `${cause.code}: ${cause.detail}`);
  }

  /** Another node may start the group now, so a block protects nothing any more. */
  private lose(cause: Cause): void {
    const survivor = this.kills.loseLease();
    if (survivor !== undefined)
      this.reset(survivor, `it has blocked its group, and ${cause.detail}`);
    this.kill(cause);
  }

  private reset(slot: Slot, why: string): void {
    const cause = `${nameOf(slot)} cannot be brought down: ${why}`;
    this.effects.push({ kind: 'self-fence', cause });
  }

  private endIfDown(clearance: Clearance): void {
    const { slots, kills } = this;
    for (const slot of kills.retries(this.now)) this.act(slot, 'kill');
    const areOver = slots.all.every(({ action }) => action.isOver) && kills.blocker === undefined;
    if (!areOver || clearance === 'in-the-way' || clearance === 'ending') return;
    if (clearance === 'unsafe')
      this.giveUp({ code: 'STOP_FAILED', detail: 'an optional resource must be fenced' });
    const cause = causeOf(this.state);
    this.enter({ phase: 'down', cause }, cause?.code ?? '');
    this.effects.push({ kind: 'lease', verb: 'end' });
    // `stopped` comes first: with it in the log the next owner need not wait for this lease.
    if (slots.areHarmless && clearance === 'clear')
      this.report({
        kind: 'stopped',
        clean: slots.all.every(({ action }) => !action.facts.isUnclean),
      });
    if (cause !== null && !NOT_REPORTED.includes(cause.code))
      this.report({ kind: 'takeover-failed', ...cause });
  }

  private follow(slot: Slot, next: Next): void {
    if (next.kind !== 'act') return;
    if (next.verb !== 'adopt') {
      this.act(slot, next.verb);
      return;
    }
    slot.action.begin('start');
    const timeoutMs = adoptionTimeoutMs(slot.definition.startTimeoutMs);
    this.effects.push({ kind: 'adopt', resource: nameOf(slot), timeoutMs });
  }

  private act(slot: Slot, verb: ActionVerb): void {
    const resource = nameOf(slot);
    // What is being changed is not watched: a frozen application does not answer, and that is no news.
    if (verb === 'stop' || verb === 'kill' || verb === 'suspend')
      this.effects.push({ kind: 'unwatch', resource });
    slot.action.begin(verb);
    const timeoutMs = this.timeoutOf(slot, verb);
    const waits =
      verb === 'prepare' && slot.awaitsFreeSpace && ({ awaitsFreeSpace: true } as const);
    this.effects.push({ kind: 'act', resource, verb, timeoutMs, ...waits });
  }

  private timeoutOf(slot: Slot, verb: ActionVerb): Millis {
    if (verb === 'kill') return this.kills.begin(slot, this.now);
    if (verb === 'suspend' || verb === 'resume') return this.kills.briefMs;
    return verb === 'stop' ? slot.definition.stopTimeoutMs : slot.definition.startTimeoutMs;
  }

  /** What comes back from maintenance is watched again: what broke meanwhile is found then. */
  private pause(names: readonly string[]): void {
    for (const slot of this.slots.all) {
      const unmanaged = names.includes(nameOf(slot));
      if (unmanaged === slot.unmanaged) continue;
      slot.unmanaged = unmanaged;
      if (!slot.action.is('started')) continue;
      if (!unmanaged) this.watch(slot);
      else if (slot.class !== 'disk')
        this.effects.push({ kind: 'unwatch', resource: nameOf(slot) });
    }
  }

  private watch(slot: Slot): void {
    if (slot.unmanaged && slot.class !== 'disk') return;
    this.effects.push({ kind: 'watch', resource: nameOf(slot) });
  }

  private enter(next: RunState, detail: string): void {
    assertTransition(this.state, next);
    this.state = next;
    this.say(detail);
  }

  private say(detail: string): void {
    this.effects.push({ kind: 'state', phase: this.phase, detail });
  }

  private report(report: Report): void {
    if (this.adoption.hasFailed) return;
    this.effects.push({ kind: 'propose', command: reportOf(this.options, report) });
  }
}

function nameOf({ definition }: { readonly definition: ResourceDefinition }): string {
  return definition.name;
}

function demandStop(slot: Slot): void {
  if (!slot.action.is('stopped')) slot.owed = 'stop';
}

/** The application has failed while its file system was full. Every node would find that disk as full. */
function lacksFreeSpace(slot: Slot, code: string): boolean {
  return slot.class === 'application' && code === 'FILESYSTEM_FULL';
}
