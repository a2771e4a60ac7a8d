/**
 * Makes the groups that run on this node follow the committed state. It creates an `OwnedGroup` for each
 * `assign` to this node, and passes events on to it. It never chooses an owner.
 *
 * A daemon continues an epoch of an earlier daemon only if its guardian has inherited the group. It gives
 * each other group back (OWNER_RESTARTED), and the leader assigns a new epoch.
 */

import { hasRebooted } from '../../cluster/apply/reboot.ts';
import { type Command, groupNamedBy } from '../../cluster/command.ts';
import { powerDutyOf } from '../../cluster/power-duty.ts';
import { groupOf, unmanagedIn } from '../../cluster/queries.ts';
import { firstState, type GroupState } from '../../cluster/state.ts';
import { runDefinition } from '../../cluster/up-to.ts';
import { type LocalGroup, type OwnerWait, runsIn } from '../../detector/heartbeat.ts';
import { GIVE_BACK_DETAILS } from '../../lib/give-back.ts';
import type { Epoch, GroupId, Millis } from '../../lib/ids.ts';
import { valuesAt } from '../../lib/map.ts';
import type { GroupRun } from '../../owner/group-run.ts';
import type { RunPhase } from '../../owner/run-types.ts';
import { Part } from '../context.ts';
import type { Effect } from '../effects.ts';
import { report } from '../effects.ts';
import type { NodeEvent, OfKind, OwnershipEvent } from '../events.ts';
import { OwnedGroup, type OwnedGroupEvent } from './owned-group.ts';
import { type Departure, groupsWhoseTurnItIs } from './stop-turns.ts';

type LocalGroupsEvent =
  | OwnershipEvent
  | OfKind<Effect, 'lease-changed' | 'predecessors' | 'superseded' | 'timeouts'>
  | OfKind<NodeEvent, 'deadline' | 'turn-ended' | 'heartbeat' | 'leave' | 'restart' | 'inherited'>
  | OfKind<NodeEvent, 'reach-changed'>
  | OfKind<Effect, 'applied' | 'restore' | 'group-ended'>
  | OfKind<Effect, 'heartbeat-due'>
  /** The replica holds every entry that was committed before this daemon started. */
  | { readonly kind: 'caught-up' };

export class LocalGroups extends Part<
  | 'config'
  | 'incarnation'
  | 'comebackMs'
  | 'bootId'
  | 'replica'
  | 'members'
  | 'lease'
  | 'detection'
  | 'reach'
> {
  private readonly running = new Map<GroupId, OwnedGroup>();
  /** The running groups that are not steady. Only they cost work in each turn. */
  private readonly busy = new Map<GroupId, OwnedGroup>();
  /** The running groups that are on their way to a graceful stop. */
  private readonly departures = new Map<GroupId, Departure>();
  /** An entry of `departures` has changed, so it may be the turn of a group. */
  private areTurnsDue = false;
  /** The newest epoch of each group that has run here. An epoch runs once. */
  private readonly lastRun = new Map<GroupId, Epoch>();
  /** Epochs up to this one belong to earlier daemons. Infinity until `caught-up`. */
  private lastEpochAtStart: Epoch = Infinity;
  /** The daemon is about to end. */
  isLeaving = false;

  step(event: LocalGroupsEvent, now: Millis): readonly Effect[] {
    const effects = this.follow(event, now);
    if (!this.areTurnsDue) return effects;
    this.areTurnsDue = false;
    const due = groupsWhoseTurnItIs(this.node.replica.state, this.departures);
    const stops = due.flatMap((group) => this.tell(group, { kind: 'turn-to-stop' }, now));
    return [...effects, ...stops];
  }

  private follow(event: LocalGroupsEvent, now: Millis): readonly Effect[] {
    switch (event.kind) {
      case 'caught-up':
        return [
          ...this.giveBack(),
          ...[...this.running.keys()].flatMap((name) => this.reconcile(name, now)),
        ];
      case 'inherited': {
        const { state } = event.handover;
        const { group } = state.definition;
        const inherited = { ...firstState(state.definition), ...state };
        const added = this.add(new OwnedGroup(this.node, inherited, now, event.handover));
        return [added, ...this.tell(group, event, now)];
      }
      case 'applied': {
        const name = groupNamedBy(event.envelope.command);
        if (event.after === event.before) return [];
        if (name === null) return this.reconcileAll(now);
        return [...this.flushAhead(event.envelope.command, now), ...this.reconcile(name, now)];
      }
      case 'restore':
        return this.reconcileAll(now);
      case 'group-ended':
        return this.reconcile(event.group, now);
      case 'heartbeat':
        // A peer runs a newer epoch. A machine whose clock stalled may have no other sign of its pause.
        return runsIn(event.heartbeat).flatMap(({ group, epoch }) => {
          const isNewer = epoch > (this.owned(group)?.run.epoch ?? Infinity);
          return isNewer ? this.tell(group, { kind: 'superseded' }, now) : [];
        });
      case 'deadline':
        return [...this.busy].flatMap(([group, owned]) =>
          owned.isDue(now) ? this.tell(group, event, now) : [],
        );
      case 'heartbeat-due':
        // A start may take minutes, and the guardian must learn of its process before that.
        return [...this.busy].map(([group, { run }]) => {
          return { kind: 'update-teardown', group, epoch: run.epoch };
        });
      case 'lease-changed':
        return event.subjects.flatMap(([group]) => this.tell(group, event, now));
      case 'reach-changed':
        return event.changes.flatMap(({ group }) => this.tell(group, event, now));
      case 'timeouts':
        return this.tellAll(event, now);
      case 'leave':
      case 'restart':
        this.isLeaving = true;
        return this.tellAll(event, now);
      case 'turn-ended':
        if (this.node.members.isRemoved) return this.tellAll({ kind: 'superseded' }, now);
        return this.isLeaving ? this.dropBlocked(now) : [];
      default:
        if (this.owned(event.group)?.run.epoch !== event.epoch) return [];
        return this.tell(event.group, event, now);
    }
  }

  /** The leader may assign groups to this node. */
  get acceptsGroups(): boolean {
    return this.isCaughtUp && !this.isLeaving;
  }

  get isCaughtUp(): boolean {
    return this.lastEpochAtStart !== Infinity;
  }

  /** A group is in one of these phases here, and does not wait for the link of its addresses. */
  hasAny(...phases: readonly RunPhase[]): boolean {
    return [...this.running.values()].some(
      ({ run }) => phases.includes(run.phase) && !run.isRepairing,
    );
  }

  /** A group starts or serves here. */
  get runsAny(): boolean {
    return this.running.values().some(({ run }) => run.runs);
  }

  /** As `runsAny`, but a group does not count while it flushes for the end of this daemon. */
  get keepsAny(): boolean {
    return this.running.values().some(({ staysUp }) => staysUp);
  }

  get isAdopting(): boolean {
    return this.busy.values().some((owned) => owned.isAdopting);
  }

  /** No group needs this daemon any more. */
  get idle(): boolean {
    return [...this.running.values()].every((owned) => owned.isReadyForRestart);
  }

  owned(group: GroupId): Pick<OwnedGroup, 'run' | 'resources' | 'isStalledOn'> | undefined {
    return this.running.get(group);
  }

  /** `only`: leaves the other groups out. */
  states(only?: readonly GroupId[]): readonly LocalGroup[] {
    return valuesAt(this.running, only).map(({ run, resourceReport, lacksLease }) => ({
      group: run.group,
      epoch: run.epoch,
      state: stateOf(run),
      ...(run.blockedBy !== undefined && { blockedBy: run.blockedBy }),
      ...(lacksLease && { lacksLease }),
      ...resourceReport,
    }));
  }

  waitsForOldLeases(now: Millis): readonly OwnerWait[] {
    return [...this.busy.values()].flatMap((owned) => owned.waitForOldLease(now) ?? []);
  }

  get nextDeadlineMs(): Millis {
    let next = Infinity;
    for (const owned of this.busy.values()) next = Math.min(next, owned.nextDeadlineMs);
    return next;
  }

  /** The lease of a blocked group ends with the daemon. That resets the machine, so the other groups stop first. */
  private dropBlocked(now: Millis): readonly Effect[] {
    const left = [...this.running.values()].filter((owned) => !owned.isReadyForRestart);
    if (left.some(({ run }) => run.blockedBy === undefined)) return [];
    return left.flatMap(({ run: { group, epoch } }) =>
      this.tell(group, { kind: 'torn-down', group, epoch }, now),
    );
  }

  /** An entry from before this daemon is out of date. */
  private flushAhead(command: Command, now: Millis): readonly Effect[] {
    const groups = command.kind === 'release' && this.isCaughtUp ? command.flushAhead : undefined;
    return (groups ?? []).flatMap((group) => this.tell(group, { kind: 'flush-ahead' }, now));
  }

  private add(owned: OwnedGroup): Effect {
    const { group } = owned.run;
    this.running.set(group, owned);
    return { kind: 'report-changed', group };
  }

  private giveBack(): readonly Effect[] {
    const { node } = this.node.config;
    const { groups, lastEpoch } = this.node.replica.state;
    this.lastEpochAtStart = lastEpoch;
    const isNewBoot = hasRebooted(this.node.replica.state, { node, bootId: this.node.bootId });
    const detail = GIVE_BACK_DETAILS[isNewBoot ? 'reboot' : 'restart'];
    const why = { code: 'OWNER_RESTARTED', detail };
    return Object.entries(groups)
      .filter(
        ([group, { owner, epoch }]) =>
          owner === node && epoch > (this.owned(group)?.run.epoch ?? 0),
      )
      .map(([group, { epoch }]) =>
        report({ kind: 'takeover-failed', group, expectedEpoch: epoch, node, ...why }),
      );
  }

  private reconcileAll(now: Millis): readonly Effect[] {
    const names = new Set([...this.running.keys(), ...Object.keys(this.node.replica.state.groups)]);
    return [...names].flatMap((name) => this.reconcile(name, now));
  }

  private reconcile(name: GroupId, now: Millis): readonly Effect[] {
    const { config, replica } = this.node;
    const group = groupOf(replica.state, name);
    const run = this.owned(name)?.run;
    // The replica may still be older than an inherited group.
    if (!this.isCaughtUp && (group?.epoch ?? 0) <= (run?.epoch ?? 0)) return [];
    if (group?.owner !== config.node || (run !== undefined && run.epoch !== group.epoch)) {
      return this.tell(name, { kind: 'superseded' }, now);
    }
    const resources = unmanagedIn(replica.state, group);
    const events: OwnedGroupEvent[] = [{ kind: 'unmanaged', resources }];
    const added: Effect[] = [];
    if (run === undefined) {
      if (!this.mayBegin(group)) return [];
      this.lastRun.set(name, group.epoch);
      const definition = runDefinition(group);
      added.push(this.add(new OwnedGroup(this.node, { ...group, definition }, now)));
      events.push({ kind: 'begin' });
    }
    events.push({ kind: 'committed', group });
    const isStarting = run === undefined || run.phase === 'starting';
    const arePredecessorsDown = group.unfinished.every(({ epoch }) => epoch >= group.epoch);
    if (group.phase === 'releasing') events.push({ kind: 'stop' });
    else if (isStarting && arePredecessorsDown) events.push({ kind: 'predecessors', untilMs: now });
    if (isStarting && powerDutyOf(group, group.epoch) !== null)
      events.push({ kind: 'power-fenced' });
    return [...added, ...events.flatMap((event) => this.tell(name, event, now))];
  }

  private mayBegin({ definition, phase, epoch }: GroupState): boolean {
    const usedEpoch = Math.max(this.lastEpochAtStart, this.lastRun.get(definition.group) ?? 0);
    return !this.isLeaving && phase === 'taking-over' && epoch > usedEpoch;
  }

  private noteDeparture(group: GroupId, departure: Departure | null): void {
    this.areTurnsDue ||= departure !== (this.departures.get(group) ?? null);
    if (departure === null) this.departures.delete(group);
    else this.departures.set(group, departure);
  }

  private tellAll(event: OwnedGroupEvent, now: Millis): readonly Effect[] {
    return [...this.running.keys()].flatMap((group) => this.tell(group, event, now));
  }

  private tell(group: GroupId, event: OwnedGroupEvent, now: Millis): readonly Effect[] {
    const owned = this.running.get(group);
    if (owned === undefined) return [];
    const before = newsOf(owned);
    const effects = [...owned.step(event, now)];
    const isDown = owned.run.phase === 'down';
    if (isDown || owned.isSteady) this.busy.delete(group);
    else this.busy.set(group, owned);
    this.noteDeparture(group, owned.departure);
    if (isDown || newsOf(owned) !== before) effects.push({ kind: 'report-changed', group });
    if (!isDown) return effects;
    this.running.delete(group);
    return [...effects, { kind: 'group-ended', group }];
  }
}

/** What the leader must learn at once. */
function newsOf({ run, resourceReport, lacksLease }: OwnedGroup): string {
  return `${stateOf(run)} ${resourceReport.stalled} ${run.blockedBy} ${lacksLease}`;
}

function stateOf({ phase, suspended }: GroupRun): LocalGroup['state'] {
  if (phase === 'serving') return suspended ? 'frozen' : 'serving';
  return phase === 'starting' ? phase : 'stopping';
}
