/**
 * Runs the planner while this node leads, and submits its commands. The leader plans at the end of a
 * turn in which something changed, and plans from committed state only.
 *
 * It submits no command twice. It closes the leases of a group in the same step that proposes the next
 * owner. A change of leader moves no group.
 */

import type { Applied } from '../../cluster/apply/apply.ts';
import { type Command, groupNamedBy } from '../../cluster/command.ts';
import { isOutdated } from '../../cluster/level.ts';
import { groupCount } from '../../cluster/queries.ts';
import { soonMs } from '../../cluster/timing.ts';
import type { WaitTime } from '../../detector/heartbeat.ts';
import type { Epoch, GroupId, Millis } from '../../lib/ids.ts';
import type { Proposal } from '../../planner/bootstrap.ts';
import { endsLeases } from '../../planner/decision.ts';
import { Focus, groupsChanged } from '../../planner/focus.ts';
import { GroupAges } from '../../planner/group-ages.ts';
import { nextLookMs } from '../../planner/next-look.ts';
import { NodeAges } from '../../planner/node-ages.ts';
import { type PlannerInput, type PlannerOutput, plan } from '../../planner/planner.ts';
import { StallAges } from '../../planner/stall-ages.ts';
import { classOf } from '../../resources/manifests.ts';
import { planVolumes, type VolumePlan } from '../../volume/plan.ts';
import { Part } from '../context.ts';
import { type Effect, log } from '../effects.ts';
import type { NodeEvent, OfKind } from '../events.ts';
import { expiredInvitations } from '../members/invitations.ts';
import { MembershipReconciler } from '../members/membership-reconciler.ts';
import { withWait } from '../raft/outage-dates.ts';
import { MajorityWatch } from './majority-watch.ts';

type Settled = {
  readonly kind: 'settled';
  readonly key: string;
  readonly term: number;
  readonly outcome: Applied | null;
};

type LeaderEvent =
  /** An input of the planner has changed. Without `groups`, the change may concern every group. */
  | { readonly kind: 'wake'; readonly groups?: readonly GroupId[] }
  | Settled
  | OfKind<NodeEvent, 'deadline' | 'turn-ended' | 'propose'>
  | OfKind<Effect, 'leadership' | 'applied' | 'submit'>;

/** What a leader remembers. All of it ends with the term. */
type Term = {
  readonly number: number;
  readonly sinceMs: Millis;
  readonly electionMs: Millis | null;
  readonly focus: Focus;
  readonly groupAges: GroupAges;
  readonly nodeAges: NodeAges;
  readonly membership: MembershipReconciler;
  /** Submitted and not yet settled, by the planner's key. */
  readonly inFlight: Map<string, { readonly command: Command; readonly plannedMs: Millis }>;
  /** When a `takeover-failed` arrived, until it is applied. */
  readonly failing: Map<GroupId, Millis>;
  /** Each waits for the new owner's `teardown-hash`, so that both share one write during the takeover. */
  readonly reports: Map<GroupId, Command>;
  refused: PlannerOutput['refused'];
  volumesSince: VolumePlan['since'];
  isAwake: boolean;
  nextLookMs: Millis;
  pausesUntilMs: Millis;
};

/** A plan for 1000 groups takes 3 to 20 ms. The leader pauses after large plans, so that heartbeats get their turn. */
const MANY_GROUPS = 50;
const PAUSE_PER_GROUP_MS = 0.2;
/** A steady leader saves up this many pauses, so that a single move or failover waits for none. */
const SAVED_PAUSES = 4;

export class Leader extends Part<
  'config' | 'incarnation' | 'replica' | 'raft' | 'witness' | 'detection' | 'ledger' | 'pulse'
> {
  /** Null while this node does not lead. */
  private term: Term | null = null;
  private electionBeganMs: Millis | null = null;
  /** It outlasts terms, because a majority that forms again usually elects. */
  private readonly majority = new MajorityWatch();
  /** It outlasts terms too. */
  private readonly stalls = new StallAges();

  step(event: LeaderEvent, now: Millis): readonly Effect[] {
    if (event.kind === 'leadership') this.followRole(event, now);
    // No event tells that the witness has fallen silent.
    if (event.kind === 'turn-ended') this.majority.observe(this.hearsMajority(now), now);
    const { term } = this;
    if (term === null) {
      this.followStalls(event, now);
      return [];
    }
    switch (event.kind) {
      case 'leadership':
        wake(term);
        return [];
      case 'wake':
        wake(term, event.groups);
        return [];
      case 'deadline':
        term.isAwake ||= now >= term.nextLookMs;
        return [];
      case 'propose':
      case 'submit':
        // A failed owner reports `stopped` first, and then the cause. A plan between the two would give
        // the group back to the same node.
        if (event.command.kind === 'takeover-failed') term.failing.set(event.command.group, now);
        return event.command.kind === 'teardown-hash'
          ? this.report(term, event.command.group, now)
          : [];
      case 'applied':
        return this.applied(term, event, now);
      case 'settled':
        return event.term === term.number ? this.settled(term, event) : [];
      case 'turn-ended':
        return term.isAwake && now >= term.pausesUntilMs ? this.plan(term, now, event.wallMs) : [];
    }
  }

  get nextDeadlineMs(): Millis {
    const { term } = this;
    if (term === null) return Infinity;
    return Math.max(term.pausesUntilMs, term.isAwake ? 0 : term.nextLookMs);
  }

  /** For `status`: what each group waits for. */
  get waiting(): PlannerOutput['waiting'] {
    return [...(this.term?.focus.waits.values() ?? [])];
  }

  /** For `why`, on every node. */
  waitTimes(now: Millis): readonly WaitTime[] {
    return this.term?.focus.waitTimes(now) ?? [];
  }

  /** For `status`: commands that the configuration asks for and the state refuses. */
  get refused(): PlannerOutput['refused'] {
    return this.term?.refused ?? [];
  }

  /** For `status`: what each member waits for. */
  get waitingMembers(): MembershipReconciler['waiting'] {
    return this.term?.membership.waiting ?? [];
  }

  /** An owner is stalled, or was until its daemon began to restart. */
  get knowsOfStall(): boolean {
    return this.stalls.groups.length > 0;
  }

  /** A group with news may have begun to stall. Only the stalled groups cost work at other times. */
  private followStalls(event: LeaderEvent, now: Millis): void {
    if (event.kind !== 'wake' && event.kind !== 'deadline') return;
    const groups = (event.kind === 'wake' && event.groups) || this.stalls.groups;
    if (groups.length === 0) return;
    const { replica, detection } = this.node;
    this.stalls.follow(replica.state, groups, detection.view(now, groups), now);
  }

  private hearsMajority(now: Millis): boolean {
    const { raft, detection, witness, config } = this.node;
    const { voters } = raft.membership().configuration;
    const heardWitness = witness.isSilent(now) ? null : witness.healthyVoter;
    const heard = voters.filter(
      (voter) => voter === config.node || voter === heardWitness || detection.isAlive(voter),
    );
    return heard.length > voters.length / 2;
  }

  private followRole({ role, term, horizonMs }: OfKind<Effect, 'leadership'>, now: Millis): void {
    if (role !== 'leader') this.term = null;
    else if (horizonMs !== null) {
      this.term = {
        number: term,
        sinceMs: now,
        electionMs: this.electionBeganMs === null ? null : now - this.electionBeganMs,
        focus: new Focus(),
        groupAges: new GroupAges(this.stalls),
        nodeAges: new NodeAges(),
        membership: new MembershipReconciler(this.node),
        inFlight: new Map(),
        failing: new Map(),
        reports: new Map(),
        refused: [],
        volumesSince: new Map(),
        isAwake: true,
        nextLookMs: Infinity,
        pausesUntilMs: 0,
      };
    }
    const campaigns = role === 'pre-candidate' || role === 'candidate';
    this.electionBeganMs = campaigns ? (this.electionBeganMs ?? now) : null;
  }

  private applied(term: Term, event: OfKind<Effect, 'applied'>, now: Millis): Effect[] {
    const { before, after } = event;
    const { command } = event.envelope;
    wake(term, groupsChanged(before, after, groupNamedBy(command)));
    if (command.kind === 'takeover-failed' && term.failing.delete(command.group))
      wake(term, [command.group]);
    if (!endsLeases(command)) return [];
    const group = after.groups[command.group];
    if (group === undefined || group === before.groups[command.group]) return [];
    if (command.kind === 'assign') this.noteDecision(term, command.group, group.epoch, now);
    // The new epoch may have leases. The ledger refuses older epochs by their number.
    return [{ kind: 'reopen-leases', group: command.group }];
  }

  private settled(term: Term, { key, outcome }: Settled): Effect[] {
    const command = term.inFlight.get(key)?.command;
    if (command === undefined) return [];
    term.inFlight.delete(key);
    const isRefused = outcome?.ok === false;
    const named = groupNamedBy(command);
    term.focus.touch(named === null ? undefined : [named]);
    term.isAwake ||= !isRefused || outcome.code !== 'TOO_MANY_UNCOMMITTED';
    return isRefused && endsLeases(command)
      ? [{ kind: 'reopen-leases', group: command.group }]
      : [];
  }

  private plan(term: Term, now: Millis, wallMs: Millis): readonly Effect[] {
    if (isOutdated(this.node.replica.state)) {
      // The entry that raises the level wakes the leader (`raft/minimum-level.ts`).
      term.isAwake = false;
      term.nextLookMs = Infinity;
      return [];
    }
    const input = this.plannerInput(term, now, wallMs);
    const output = plan(input);
    const proposals = output.proposals.map((proposal) => withWait(proposal, term.focus, now));
    term.groupAges.lost(output.lost, now, input.focus);
    term.focus.planned(input, output);
    const known = new Set(this.refused.map(({ key, code }) => `${key} ${code}`));
    const warnings = output.refused
      .filter(({ key, code }) => !known.has(`${key} ${code}`))
      .map((refused) =>
        log('warn', 'the cluster rejected a part of the configuration file', refused),
      );
    const expired = expiredInvitations(input.state, wallMs).filter(
      ({ key }) => !term.inFlight.has(key),
    );
    const submit = (proposal: Proposal) => this.propose(term, proposal, now);
    const effects = [...warnings, ...[...proposals, ...expired].flatMap(submit)];
    const volumes =
      input.state.volumes &&
      planVolumes({
        ...input,
        ledger: this.node.ledger,
        waiting: output.waiting,
        since: term.volumesSince,
      });
    if (volumes !== undefined) {
      term.volumesSince = volumes.since;
      effects.push(...volumes.proposals.flatMap(submit));
    }
    if (input.appliedOwnTerm) {
      const inFlight = new Set(term.inFlight.keys());
      const members = term.membership.step({ view: input.view, inFlight }, now);
      // A change of Raft's configuration comes last, because it may end this term.
      effects.push(...members.proposals.flatMap(submit), ...members.effects);
    }
    const groups = input.focus?.length ?? groupCount(input.state);
    if (groups > MANY_GROUPS) {
      const pauseMs = groups * PAUSE_PER_GROUP_MS;
      term.pausesUntilMs = Math.max(term.pausesUntilMs, now - SAVED_PAUSES * pauseMs) + pauseMs;
    }
    const againMs = now + soonMs(this.node.config.timeouts);
    term.nextLookMs = Math.min(
      term.membership.isSettled ? nextLookMs(input, output) : againMs,
      Math.max(term.focus.wholeAtMs, againMs),
      volumes?.nextLookMs ?? Infinity,
    );
    term.refused = output.refused;
    term.isAwake = false;
    return effects;
  }

  private plannerInput(term: Term, now: Millis, wallMs: Millis): PlannerInput {
    const { config, incarnation, replica, detection } = this.node;
    const { state } = replica;
    const focus = term.focus.choose(now);
    const view = detection.view(now, focus);
    // A report that is not applied within one lease may be lost. It then delays no plan.
    const failing = [...term.failing].flatMap(([group, heardMs]) =>
      now - heardMs < config.timeouts.leaseMs ? [`fail:${group}`] : [],
    );
    return {
      state,
      focus,
      self: config.node,
      incarnation,
      now,
      wallMs,
      view,
      ledger: this.node.ledger,
      leaderSinceMs: term.sinceMs,
      appliedOwnTerm: replica.appliedTerm === term.number,
      clusterId: config.clusterId,
      // The list of an invited node only says where the cluster is.
      bootstrapMembers: config.invited === true ? [] : config.members,
      bootstrapWitness: config.witness,
      bootstrapTimeouts: config.fileTimeouts,
      bootstrapVolumes: config.volumes,
      bootstrapGroups: config.groups,
      classOf,
      answersPings: (node) => this.node.pulse.answers(node),
      inFlight: new Set([...term.inFlight.keys(), ...failing]),
      timeouts: config.timeouts,
      electionMs: term.electionMs,
      majorityOutage: this.majority.lastOutage,
      ages: term.groupAges.observe(state, view, now, focus),
      nodeAges: term.nodeAges.observe(state, now),
    };
  }

  private propose(term: Term, { key, command }: Proposal, now: Millis): Effect[] {
    term.inFlight.set(key, { command, plannedMs: now });
    const effects = [this.submit(term, { key, command }, now)];
    if (endsLeases(command)) effects.unshift({ kind: 'close-leases', group: command.group });
    if (command.kind !== 'assign') return effects;
    const { group, node, evidence } = command;
    const waitMs = Math.round(command.shortWaitMs ?? command.leaseRemainderMs);
    const facts = { group, node, evidence: evidence.kind, waitMs };
    return [log('info', 'a new owner is proposed', facts), ...effects];
  }

  /** Measures the phase `decide` for the history: the time from the plan to its commit. */
  private noteDecision(term: Term, group: GroupId, epoch: Epoch, now: Millis): void {
    const startedMs = term.inFlight.get(`assign:${group}`)?.plannedMs;
    if (startedMs === undefined) return;
    const { config, incarnation } = this.node;
    const { node } = config;
    const durationMs = now - startedMs;
    const timings = [{ phase: 'decide', node, startedMs, durationMs, incarnation } as const];
    term.reports.set(group, { kind: 'report', group, expectedEpoch: epoch, node, timings });
  }

  private report(term: Term, group: GroupId, now: Millis): Effect[] {
    const command = term.reports.get(group);
    if (command === undefined) return [];
    term.reports.delete(group);
    return [this.submit(term, { key: `report:${group}`, command }, now)];
  }

  private submit(term: Term, { key, command }: Proposal, now: Millis): Effect {
    const asker = { kind: 'planner', key, term: term.number } as const;
    return {
      kind: 'submit',
      asker,
      command,
      deadlineMs: now + this.node.config.timeouts.leaseMs * 4,
    };
  }
}

function wake(term: Term, groups?: readonly GroupId[]): void {
  term.focus.touch(groups);
  term.isAwake ||= groups?.length !== 0;
}
