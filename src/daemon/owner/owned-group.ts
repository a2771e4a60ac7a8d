/**
 * One group that this node owns, in one epoch. It joins the group's resources (`owner/group-resources.ts`), which say
 * what starts or stops next, to the rest of the daemon. It passes each event to them or to one of these parts, and
 * turns what they ask for into effects:
 *
 * - `cover.ts`: the group's lease, and its expiry.
 * - `group-handover.ts`: what the guardian keeps for the next daemon, which follows `owner/adoption.ts`.
 * - `planned-stop.ts`: the flush of a healthy group before its stop.
 * - `group-changes.ts`: the edits, restarts and reloads that operators order within the epoch.
 * - `service-record.ts` and `resource-report.ts`: what the record of outages and the heartbeats say about the group.
 *
 * The guardian tears the group down if this process cannot. It learns what to undo before the first action begins.
 *
 * Reference: src/lease/README.md, "Ownership and lease" and "Restart and disarm".
 */

import { clipped } from '../../cluster/apply/result.ts';
import { asStoppedAtShutdown } from '../../cluster/bare-timeouts.ts';
import type { Command, CommandOf } from '../../cluster/command.ts';
import { criticalIn } from '../../cluster/critical.ts';
import type { GroupDefinition } from '../../cluster/definition.ts';
import { withNeeds } from '../../cluster/dependencies.ts';
import { isTooNew } from '../../cluster/level.ts';
import { newAddressesOf } from '../../cluster/new-addresses.ts';
import { openEditOf } from '../../cluster/open-edit.ts';
import { resolveGroup } from '../../cluster/parameters.ts';
import { policyOf } from '../../cluster/policy.ts';
import { groupOf } from '../../cluster/queries.ts';
import { isUnproven } from '../../cluster/rollback.ts';
import type { GroupState } from '../../cluster/state.ts';
import { runDefinition } from '../../cluster/up-to.ts';
import type { OwnerWait } from '../../detector/heartbeat.ts';
import { assert, assertDefined } from '../../lib/assert.ts';
import { OWNER_RESTARTED } from '../../lib/give-back.ts';
import type { Millis } from '../../lib/ids.ts';
import { GroupResources } from '../../owner/group-resources.ts';
import type { GroupRun } from '../../owner/group-run.ts';
import type { ActionEnd, Inheritance, RunEffect, RunEvent } from '../../owner/run-types.ts';
import { isCompletelyUp } from '../../owner/run-view.ts';
import { withTimeToStart } from '../../owner/start-time.ts';
import { killTimeoutMs } from '../../planner/stop-budget.ts';
import { classOf } from '../../resources/manifests.ts';
import { isStorage } from '../../resources/verdict.ts';
import { type Context, Part } from '../context.ts';
import { type Effect, type GroupContext, log, report } from '../effects.ts';
import type { NodeEvent, OfKind, Ownership, OwnershipEvent } from '../events.ts';
import { Cover } from './cover.ts';
import { GroupChanges } from './group-changes.ts';
import { contextOf, ownersContextOf } from './group-context.ts';
import type { GroupEffect } from './group-effect.ts';
import { GroupHandover } from './group-handover.ts';
import type { Handover } from './handover.ts';
import { isInCharge } from './handover-rule.ts';
import { type LapseRule, lapseRuleOf } from './lapse-rule.ts';
import { PlannedStop } from './planned-stop.ts';
import { type ResourceReport, ResourceReporter, type Suspect } from './resource-report.ts';
import {
  inheritedServiceEndMs,
  resumedReport,
  ServiceRecord,
  serviceFactsOf,
} from './service-record.ts';
import type { Departure } from './stop-turns.ts';

type Node = Context<
  'config' | 'incarnation' | 'comebackMs' | 'bootId' | 'replica' | 'lease' | 'detection' | 'reach'
>;

export type OwnedGroupEvent =
  | OwnershipEvent
  | OfKind<Effect, 'lease-changed' | 'timeouts'>
  | OfKind<NodeEvent, 'reach-changed'>
  | OfKind<RunEvent, 'begin' | 'stop' | 'superseded' | 'unmanaged' | 'predecessors' | 'deadline'>
  | OfKind<RunEvent, 'power-fenced'>
  /** The group as the log has it now. It is never older than what an earlier daemon has handed over. */
  | { readonly kind: 'committed'; readonly group: GroupState }
  | OfKind<NodeEvent, 'inherited' | 'restart' | 'leave'>
  /** The group will be released when the groups that start after it have stopped. */
  | { readonly kind: 'flush-ahead' }
  | { readonly kind: 'turn-to-stop' };

/** The commit of a restart's report would slow the restart down. So it waits for the next report, or for this long. */
const QUICK_RESTART_MS: Millis = 200;
/** One lost frame must not end the wait for an owner that has just answered. */
const PROBES_AFTER_AN_ANSWER = 3;

export class OwnedGroup extends Part<keyof Node> {
  readonly resources: GroupResources;
  private readonly reporter: ResourceReporter;
  private readonly ownership: Ownership;
  /** Its resources are those of the run. */
  private context: GroupContext;
  private readonly changes: GroupChanges;
  /** Null: an inherited group waits for the log. */
  private committed: GroupState | null = null;
  /** What is left of an edit that has outlasted an earlier owner. */
  private readonly olderEdit: Inheritance;
  private readonly effects: Effect[] = [];
  /** The end of the short wait. Null: this epoch waits for the earlier leases. */
  private readonly shortWaitEndMs: Millis | null;
  /** `context` before any edit. An address that an edit removes may still be on the old owner. */
  private readonly firstContext: GroupContext;
  private readonly assignedMs: Millis;
  private probesLeft = 0;
  private heldReport: { readonly command: Command; readonly untilMs: Millis } | null = null;
  /** By resource: the processes that its last stop has killed, for the history. */
  private readonly killed = new Map<string, string>();
  private readonly cover: Cover;
  private readonly plannedStop: PlannedStop;
  private readonly service = new ServiceRecord();
  private readonly handover: GroupHandover;
  /** As of the last edit that this owner has taken. */
  private definition: GroupDefinition;

  /** `inherited` says what the replica of a new daemon does not know yet. */
  constructor(node: Node, group: GroupState, now: Millis, inherited?: Handover) {
    super(node);
    const { config, incarnation, bootId } = node;
    this.ownership = { group: group.definition.group, epoch: group.epoch };
    const configured = contextOf(node, group);
    this.context = ownersContextOf(configured, group, inherited);
    const { resources, nodeNumber } = this.context;
    this.reporter = new ResourceReporter(configured.resources, resources);
    this.firstContext = this.context;
    this.assignedMs = now;
    // A part of the group may lack an address, and could not probe it. Once it serves, no later epoch waits.
    const shortWaitMs = group.epochUpTo === undefined ? group.shortWaitMs : undefined;
    this.shortWaitEndMs = shortWaitMs === undefined ? null : now + shortWaitMs;
    const { definition, epoch, reason, previousOwner, foundClean } = group;
    this.definition = definition;
    assert(nodeNumber > 0, 'an owner is a member');
    this.resources = new GroupResources({
      ...this.ownership,
      node: config.node,
      incarnation,
      bootId,
      resources,
      visibleFromMs: now + group.leaseRemainderMs,
      allowsEarlyStart:
        this.shortWaitEndMs !== null &&
        lapseRuleOf(criticalIn(resources), policyOf(definition), config.timeouts).isDiskFenced,
      restarts: policyOf(group.definition).restarts,
      killTimeoutMs: killTimeoutMs(config.timeouts.leaseMs),
    });
    this.cover = new Cover(node, this.run);
    this.handover = new GroupHandover(node, {
      resources: this.resources,
      cover: this.cover,
      origin: { epoch, reason, previousOwner, foundClean },
      awaitsDaemon: inherited?.awaitsDaemon,
    });
    this.plannedStop = new PlannedStop(this.resources, this.reporter);
    const revision = inherited ? null : group.revision;
    this.changes = new GroupChanges(this.guard, revision, inherited?.unproven);
    const { dispensable, lastingFailure } = openEditOf(group);
    this.olderEdit = { dispensable, changed: lastingFailure ? [lastingFailure.resource] : [] };
    if (!inherited && group.edit !== undefined)
      this.changes.doubtNewProbes(
        resolveGroup(group.edit.proven, config.node).resources,
        resources,
      );
  }

  get run(): GroupRun {
    return this.resources.run;
  }

  /** What heartbeats say about the resources. */
  get resourceReport(): ResourceReport {
    return this.reporter.report;
  }

  get suspect(): Suspect | null {
    return this.reporter.suspectAmong(() => this.resources.states());
  }

  step(event: OwnedGroupEvent, now: Millis): readonly Effect[] {
    if ('lastedMs' in event) this.service.doubt(now - (event.lastedMs ?? 0));
    if ('uncheckedMs' in event) this.service.doubt(now - (event.uncheckedMs ?? 0));
    if (event.kind === 'action-done' || event.kind === 'broken')
      this.service.account.note(event, this.context, this.run.runs);
    switch (event.kind) {
      case 'deadline':
        if (now >= this.cover.hardMs) this.follow(this.cover.lose(), now);
        if (now >= (this.heldReport?.untilMs ?? Infinity)) this.sendHeldReport();
        if (now >= this.resources.nextDeadlineMs) this.stepRun(event, now);
        break;
      case 'lease-changed':
        if (now >= this.cover.hardMs) this.follow(this.cover.lose(), now);
        else this.follow(this.cover.followLease(this.lapseRule, now), now);
        break;
      case 'timeouts':
        break;
      case 'committed':
        this.committed = event.group;
        break;
      case 'probe-tried':
        this.changes.probeTried(event.resource, event.detail);
        break;
      case 'reloaded': {
        const { resource, orderId, code, detail } = event;
        const failure = code === null ? null : { resource, code, detail };
        this.effects.push(report(this.changes.orderDone(resource, orderId, failure)));
        break;
      }
      case 'begin':
        this.stepRun({ kind: 'begin', ...this.olderEdit }, now);
        this.probeAddresses();
        break;
      case 'addresses-probed':
        if (event.isAnswered) this.probesLeft = PROBES_AFTER_AN_ANSWER;
        if (this.probesLeft-- > 0) this.probeAddresses();
        else this.stepRun({ kind: 'predecessors', untilMs: this.shortWaitEndMs ?? Infinity }, now);
        break;
      case 'inherited':
        this.inherit(event, now);
        break;
      case 'restart':
        this.handover.announceRestart(event.withinMs);
        this.stepRun({ kind: 'daemon-restarts' }, now);
        break;
      case 'stop':
        if (!this.isReadyForRestart) this.planStop('release', now);
        break;
      case 'leave':
        if (this.isReadyForRestart) break;
        this.cover.noteLeaving();
        this.takeShutdownTimeouts(now);
        // All nodes may be shutting down. Other groups could not begin their stop once the majority is gone.
        if (this.lapseRule.isDiskFenced) this.planStop('leave', now);
        else this.follow(this.plannedStop.beginStop('', now), now);
        break;
      case 'flush-ahead':
        this.effects.push(...this.plannedStop.flushAhead(this.context, now));
        break;
      case 'flushed':
        this.effects.push(...this.plannedStop.endFlush(event.detail, now));
        break;
      case 'turn-to-stop':
        this.follow(this.plannedStop.beginStop('', now), now);
        break;
      case 'torn-down':
        this.follow(this.cover.lose(), now);
        break;
      case 'superseded':
        this.effects.push(...this.cover.end());
        this.stepRun(event, now);
        break;
      case 'guarded': {
        const { secretHash, canFreeze } = event;
        if (canFreeze) this.handover.noteCanFreeze(true);
        const awaits = this.handover.awaitsDaemon && ({ awaitsDaemon: true } as const);
        return [report({ kind: 'teardown-hash', ...this.guard, secretHash, ...awaits })];
      }
      case 'reach-changed':
        this.service.doubtReach(this.node.reach.of(this.run.group), now);
        break;
      case 'unfreezable':
        this.handover.noteCanFreeze(false);
        break;
      case 'health': {
        const { resource, code } = event;
        const wellMs = event.lastedMs === undefined ? undefined : now - event.lastedMs;
        this.reporter.noteHealth(resource, { ...event, wellMs });
        this.reporter.update(this.resources.states());
        const state = code === null ? 'well' : 'degraded';
        const detail = code === null ? resource : `${resource}: ${code} ${event.detail}`;
        this.effects.push({ kind: 'local', ...this.ownership, state, detail });
        break;
      }
      case 'recovery-estimate':
        this.reporter.noteRecovery(event.resource, event.recoveryMs);
        this.reporter.update(this.resources.states());
        break;
      case 'action-done':
        if (event.verb === 'start' && event.end.ok) this.measureStart(event.resource, event.end);
        if (event.verb === 'stop' && event.end.ok) this.logRemark(event.resource, event.end);
        this.effects.push({ kind: 'update-teardown', ...this.ownership });
        if (event.verb !== 'suspend' && event.verb !== 'resume' && event.verb !== 'repair')
          this.handover.noteChange();
        this.stepRun(event, now);
        break;
      case 'unmanaged': {
        if (this.resources.unmanaged.toSorted().join() !== event.resources.toSorted().join())
          this.stepRun(event, now);
        break;
      }
      default:
        this.stepRun(event, now);
    }
    // A daemon that is about to end leaves an edit to the next one.
    if (isInCharge(this.run) && !this.isReadyForRestart) this.followOperators(now);
    this.follow(this.plannedStop.limit(this.context, now), now);
    this.updateHandover(now);
    // The daemon may end at any moment now, and a stop would be cut short. The next daemon stops the group.
    if (this.isReadyForRestart) this.effects.push(...this.plannedStop.end('', now));
    this.recordService(now);
    return this.effects.splice(0);
  }

  get nextDeadlineMs(): Millis {
    const ownMs = Math.min(this.heldReport?.untilMs ?? Infinity, this.plannedStop.nextDeadlineMs);
    return Math.min(this.resources.nextDeadlineMs, this.cover.hardMs, ownMs);
  }

  /** Whether a `deadline` can change anything. A restart names no deadline of its own. */
  isDue(now: Millis): boolean {
    return now >= this.nextDeadlineMs || this.handover.isRestartAnnounced;
  }

  /** The group serves, and only an event can change that. */
  get isSteady(): boolean {
    if (this.handover.isRestartAnnounced || this.nextDeadlineMs !== Infinity) return false;
    return (
      isCompletelyUp(this.run.situation) &&
      this.resources.states().every(({ state }) => state === 'started')
    );
  }

  /** The daemon may end now: the guardian keeps the group long enough for the next one. */
  get isReadyForRestart(): boolean {
    return this.handover.isReadyForRestart;
  }

  /** The group waits for its first grant, or for one after a lapse. */
  get lacksLease(): boolean {
    return this.cover.isLacking;
  }

  /** Null: no lease of an earlier owner holds the start back. */
  waitForOldLease(now: Millis): OwnerWait | null {
    if (this.run.phase !== 'starting' || this.run.situation.mayBeSeen) return null;
    const leftMs = Math.max(0, this.run.nextDeadlineMs - now);
    return { ...this.ownership, lastedMs: now - this.assignedMs, leftMs };
  }

  /** The group starts or serves, and is not about to stop because this daemon ends. */
  get staysUp(): boolean {
    return this.run.runs && !this.plannedStop.isLeaving;
  }

  /** Null: the group is not on its way to a graceful stop. */
  get departure(): Departure | null {
    return this.plannedStop.departure;
  }

  get isAdopting(): boolean {
    return this.run.situation.adoption.isRunning;
  }

  /** The group is stalled by this resource, or by one that needs it. */
  isStalledOn(resource: string): boolean {
    const resources = this.resources.states();
    // No monitor runs during an adoption. Stalled storage shows only in that its adoption does not end.
    const awaited = resources.filter(
      (each) => this.isAdopting && each.state === 'starting' && isStorage(each),
    );
    const stalled = [...this.reporter.stalledAmong(resources), ...awaited].map(({ name }) => name);
    return withNeeds(this.resources.definitions, stalled).some(({ name }) => name === resource);
  }

  /** The fields with which a report names this epoch. */
  private get guard() {
    return { group: this.run.group, expectedEpoch: this.run.epoch, node: this.context.node };
  }

  /** A policy can change within an epoch, so each use looks the rule up. */
  private get lapseRule(): LapseRule {
    if (this.cover.ruleOfLapse !== null) return this.cover.ruleOfLapse;
    const policy = policyOf(this.newestDefinition);
    return lapseRuleOf(criticalIn(this.context.resources), policy, this.node.config.timeouts);
  }

  /** The log may have an edit that this owner has not taken yet. The replica of a new daemon may lack the group. */
  private get newestDefinition(): GroupDefinition {
    return groupOf(this.node.replica.state, this.ownership.group)?.definition ?? this.definition;
  }

  private followOperators(now: Millis): void {
    const { committed, changes, resources } = this;
    if (committed === null) return;
    if (committed.revision !== changes.revision) this.edit(committed, now);
    for (const [resource, order] of changes.takeOrders(committed)) {
      if (order.verb === 'restart') this.stepRun({ kind: 'restart-resource', resource }, now);
      else this.reload(resource, order.id);
    }
    this.effects.push(...changes.reports(resources, committed).map((command) => report(command)));
  }

  private takeShutdownTimeouts(now: Millis): void {
    const { committed } = this;
    if (committed === null || !isInCharge(this.run)) return;
    const patient = asStoppedAtShutdown(this.node.replica.state, committed);
    if (patient !== committed) this.edit(patient, now);
  }

  private edit(group: GroupState, now: Millis): void {
    const definition = runDefinition(group);
    const configured = resolveGroup(definition, this.context.node).resources;
    const resources = withTimeToStart(configured, group);
    this.changes.revision = group.revision;
    this.reporter.follow(resources);
    this.definition = definition;
    this.handover.noteChange();
    if (this.run.hasServed) this.changes.doubtNewProbes(this.resources.definitions, resources);
    if (group.edit !== undefined) {
      this.context = { ...this.context, newAddresses: newAddressesOf(group) };
      const proven = resolveGroup(group.edit.proven, this.context.node).resources;
      const served = proven.filter(({ name }) => !group.edit?.newPrograms?.includes(name));
      this.changes.recallProbes(served, resources);
    }
    const { restarts } = policyOf(definition);
    this.stepRun({ kind: 'edit', resources, restarts, isProven: !isUnproven(group) }, now);
  }

  private reload(resource: string, orderId: number): void {
    const { state = 'stopped' } =
      this.resources.states().find(({ name }) => name === resource) ?? {};
    if (state === 'started') {
      this.effects.push({ kind: 'reload', orderId, ...this.subjectOf(resource) });
      return;
    }
    const failure = { resource, code: 'RELOAD_FAILED', detail: `it is ${state}` };
    this.effects.push(report(this.changes.orderDone(resource, orderId, failure)));
  }

  private planStop(trigger: 'release' | 'leave', now: Millis): void {
    const facts = { context: this.context, definition: this.newestDefinition };
    this.follow(this.plannedStop.ask(trigger, facts, now), now);
  }

  /** A dark owner whose daemon stalls does not fall silent. Its kernel then answers for the address. */
  private probeAddresses(): void {
    if (this.shortWaitEndMs === null || this.run.situation.mayBeSeen || !this.run.runs) return;
    const timeoutMs = this.node.config.timeouts.shortWaitMs / 2;
    this.effects.push({ kind: 'probe-addresses', context: this.firstContext, timeoutMs });
  }

  private inherit(event: OfKind<NodeEvent, 'inherited'>, now: Millis): void {
    const { state, dispensable, idle, changed } = event.handover;
    const adopts = { canFreeze: event.canFreeze === true };
    this.service.inherit(
      inheritedServiceEndMs(event, this.node.config.timeouts),
      this.context.node,
      now,
    );
    this.stepRun({ kind: 'begin', adopts, dispensable, idle, changed }, now);
    this.stepRun({ kind: 'unmanaged', resources: state.unmanaged }, now);
    this.follow(this.cover.inherit(event, this.lapseRule, now), now);
  }

  private updateHandover(now: Millis): void {
    const { context, definition, lapseRule: rule, staysUp } = this;
    const unproven = this.changes.unprovenNames;
    const news = this.handover.update({ context, definition, unproven, rule, staysUp }, now);
    if (news === null) return;
    // The guardian must know of a withdrawal before an action changes a resource.
    if (news.handover === null) this.effects.unshift(news);
    else this.effects.push(news);
  }

  private follow(effects: readonly GroupEffect[], now: Millis): void {
    for (const effect of effects) {
      if (effect.kind === 'run') this.stepRun(effect.event, now);
      else this.effects.push(effect);
    }
  }

  private stepRun(event: RunEvent, now: Millis): void {
    for (const effect of this.resources.step(event, now)) this.followRun(effect, now);
    this.effects.push(...this.cover.followRun());
    this.reporter.update(this.resources.states());
  }

  private measureStart(resource: string, end: ActionEnd): void {
    const detail = this.reporter.measureStart(resource, end);
    if (detail !== null)
      this.effects.push({ kind: 'local', ...this.ownership, state: 'degraded', detail });
  }

  /** A stop that has succeeded may still have left something undone. */
  private logRemark(resource: string, { code, detail, hasKilled }: ActionEnd): void {
    if (hasKilled) this.killed.set(resource, `to stop ${resource}, it ${detail}`);
    else this.killed.delete(resource);
    if (code !== null || detail === '') return;
    const facts = { ...this.ownership, resource, detail };
    this.effects.push(log('warn', 'a resource stopped with errors', facts));
  }

  private followRun(effect: RunEffect, now: Millis): void {
    const { effects, ownership } = this;
    switch (effect.kind) {
      case 'redefined':
        this.context = { ...this.context, resources: effect.resources };
        this.handover.noteChange();
        effects.push({ kind: 'redefine', context: this.context });
        break;
      case 'adopted':
        effects.push(
          { kind: 'handover', ...ownership, handover: null },
          log('info', 'the group was adopted from the earlier daemon', ownership),
        );
        break;
      case 'adoption-failed': {
        const facts = { group: ownership.group, code: OWNER_RESTARTED, detail: effect.detail };
        effects.push(
          { kind: 'tear-down', ...ownership },
          log('warn', 'the group needs a new start', facts),
        );
        break;
      }
      case 'freeze':
        effects.push({ kind: 'freeze', ...ownership });
        break;
      case 'notice':
        effects.push(log('warn', effect.detail, ownership));
        break;
      case 'adopt':
        effects.push({
          kind: 'adopt',
          timeoutMs: effect.timeoutMs,
          ...this.subjectOf(effect.resource),
        });
        break;
      case 'act':
        this.act(effect);
        break;
      case 'watch': {
        // A new watch begins without a complaint.
        this.reporter.forgetMonitor(effect.resource);
        const trial = this.changes.trialOf(effect.resource);
        effects.push({ ...effect, ...this.subjectOf(effect.resource), ...(trial && { trial }) });
        break;
      }
      case 'check-writes':
        effects.push({ ...effect, context: this.context });
        break;
      case 'hold-action':
        effects.push({ ...effect, group: ownership.group });
        break;
      case 'unwatch':
        this.reporter.forgetMonitor(effect.resource);
        effects.push({ ...effect, group: ownership.group });
        break;
      case 'propose':
        this.propose(effect.command, now);
        break;
      case 'state':
        effects.push({ kind: 'local', ...ownership, state: effect.phase, detail: effect.detail });
        break;
      case 'self-fence':
        effects.push(effect);
        break;
      case 'lease':
        if (effect.verb === 'begin') this.beginLease();
        else this.endLease();
    }
  }

  private act(effect: OfKind<RunEffect, 'act'>): void {
    const { verb, resource } = effect;
    const subject = this.subjectOf(resource);
    const isStart = verb === 'start' || verb === 'prepare';
    const definition = isStart ? this.changes.forStart(subject.definition) : subject.definition;
    this.effects.push({ ...effect, ...subject, definition });
    // Only a renewal opens the packet filter for an address that starts in the middle of an epoch.
    if (
      verb === 'start' &&
      classOf(definition) === 'address' &&
      this.committed?.phase === 'serving'
    )
      this.effects.push({ kind: 'lease', event: { kind: 'due' } });
  }

  /**
   * A clean stop of the group says nothing about an optional resource, which may have been killed. A crash says nothing
   * about a resource that an edit has added since.
   */
  private subjectOf(resource: string) {
    const { resources } = this.context;
    const definition = assertDefined(
      resources.find(({ name }) => name === resource),
      resource,
    );
    const isAdded = !this.firstContext.resources.some(({ name }) => name === resource);
    const isInDoubt = this.context.clean === true ? definition.critical === false : isAdded;
    return { definition, context: isInDoubt ? { ...this.context, clean: null } : this.context };
  }

  private propose(command: Command, now: Millis): void {
    this.sendHeldReport();
    if (command.kind === 'repair' && command.action === 'restart')
      this.heldReport = { command, untilMs: now + QUICK_RESTART_MS };
    else if (command.kind === 'stopped')
      this.effects.push(report(this.dated(this.withKilled(command), now)));
    else this.effects.push(report(command));
  }

  private recordService(now: Millis): void {
    const ended = this.service.observe(serviceFactsOf(this.node, this, now), now);
    if (ended !== null) this.effects.push(resumedReport(this.context, ended));
  }

  private withKilled(command: CommandOf<'stopped'>): CommandOf<'stopped'> {
    const named = { ...command, killed: clipped([...this.killed.values()].join('; ')) };
    return this.killed.size === 0 || isTooNew(this.node.replica.state, named) ? command : named;
  }

  private dated(command: CommandOf<'stopped'>, now: Millis): Command {
    this.recordService(now);
    const unservedMs = this.service.unservedMs(now);
    const account = this.service.account.take(now);
    return { ...command, account, ...(unservedMs !== null && { unservedMs }) };
  }

  private sendHeldReport(): void {
    if (this.heldReport !== null) this.effects.push(report(this.heldReport.command));
    this.heldReport = null;
  }

  /** Mounts need no lease, but the guardian must undo them if this process dies before the first grant. */
  private beginLease(): void {
    const members = Object.values(this.node.replica.state.members);
    const publishTo = members.flatMap(({ member }) => Object.values(member.addresses));
    this.effects.push({ kind: 'guard', context: this.context, publishTo }, ...this.cover.begin());
  }

  private endLease(): void {
    this.sendHeldReport();
    this.effects.push(...this.cover.end(), { kind: 'unregister', ...this.ownership });
  }
}
