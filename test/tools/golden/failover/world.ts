/**
 * The world of one scenario: the network, the committed state, and a daemon on each machine (`daemon.ts`).
 *
 * The leader plans by itself while time passes. But the scenario plays the log, and accepts the leader's proposals only
 * with `do it` or `propose it`. At other times the leader hears that they never reached the log, and plans them again.
 */
import type { Applied } from '../../../../src/cluster/apply/apply.ts';
import { encodeEnvelope } from '../../../../src/cluster/codec.ts';
import type { Command } from '../../../../src/cluster/command.ts';
import type { GroupDefinition, Member } from '../../../../src/cluster/definition.ts';
import { groupOf } from '../../../../src/cluster/queries.ts';
import type { ClusterState, GroupState } from '../../../../src/cluster/state.ts';
import type { Asker } from '../../../../src/daemon/effects.ts';
import { Replica } from '../../../../src/daemon/raft/replica.ts';
import type { DetectorEffect } from '../../../../src/detector/detector.ts';
import type { View } from '../../../../src/detector/view.ts';
import { assert } from '../../../../src/lib/assert.ts';
import type { GroupId, Millis, NodeId } from '../../../../src/lib/ids.ts';
import type { Proposal } from '../../../../src/planner/bootstrap.ts';
import type { MoveQuestion } from '../../../../src/planner/move.ts';
import type { PlannerOutput } from '../../../../src/planner/planner.ts';
import { maxPreflightAgeMs } from '../../../../src/planner/planner-input.ts';
import type { VotersOutput, VotersStep } from '../../../../src/planner/voters/plan-membership.ts';
import { ScenarioFailure } from '../story.ts';
import { Daemon, partOf, type Request } from './daemon.ts';
import { type Machine, TIMEOUTS } from './machine.ts';
import { BEGINNING_MS, type Daemons, Network } from './network.ts';
import { ScriptedRaft } from './raft.ts';
import type { Sabotage } from './sabotage.ts';

const MIDNIGHT_MS = Date.UTC(2026, 0, 1);
const NEVER_APPENDED: Applied = {
  ok: false,
  code: 'TOO_MANY_UNCOMMITTED',
  detail: 'it never reached the log',
};

/** What the leader has asked for in one turn, and what it says that it waits for. */
export type Plan = Omit<PlannerOutput, 'lost'> & { readonly members: VotersOutput };

export class World implements Daemons {
  readonly network = new Network(this);
  readonly raft = new ScriptedRaft(this.network);
  /** All daemons share it. It takes no snapshots, so it reads nothing of Raft. */
  readonly replica = new Replica(partOf({}));
  readonly sabotage: Sabotage;
  /** Proposals that the log has accepted and not yet committed, by key. */
  readonly onTheWay = new Map<string, Proposal>();
  readonly bootstrapMembers: Member[] = [];
  readonly bootstrapGroups: GroupDefinition[] = [];
  /** Groups whose owner asks for no lease, although it could. */
  readonly unleased = new Set<GroupId>();
  /** How much later than midnight the scenario begins. */
  daytimeMs: Millis = 0;
  /** How long the first leader has led when the scenario begins. */
  leadsForMs: Millis = 60_000;
  readonly #daemons = new Map<NodeId, Daemon>();

  constructor(sabotage: Sabotage) {
    this.sabotage = sabotage;
  }

  get state(): ClusterState {
    return this.replica.state;
  }

  get leader(): NodeId {
    return this.raft.leader;
  }

  get now(): Millis {
    return this.network.now;
  }

  /** Wall clock: a scenario begins at midnight, UTC, of the first of January 2026. */
  get wallMs(): Millis {
    return MIDNIGHT_MS + this.now - BEGINNING_MS + this.daytimeMs;
  }

  /** The scene is set, and everything has been so for as long as the leader leads. */
  start(): void {
    if (this.network.started) return;
    this.network.spread(this.state, this.leader);
    this.network.start(BEGINNING_MS - this.leadsForMs, () => {
      this.#announceLeader(this.now);
      this.commitFirstEntry();
      this.endTurn();
    });
  }

  /** `horizonMs`: how long ago the last of its voters may have heard an earlier leader. */
  elected(node: NodeId, electionMs: Millis, horizonMs: Millis): void {
    this.start();
    this.endTurn();
    const { term } = this.raft;
    const role = { kind: 'leadership', leader: null, term, horizonMs: null } as const;
    this.#daemon(this.leader).tell({ ...role, role: 'follower' });
    this.#daemon(node).tell({ ...role, role: 'candidate' }, this.now - electionMs);
    this.raft.elect(node);
    this.onTheWay.clear();
    this.#announceLeader(this.now - horizonMs);
  }

  commitFirstEntry(): void {
    const entry = { kind: 'no-op', ...this.#nextPosition() } as const;
    this.replica.step({ kind: 'committed', entry });
  }

  view(): View {
    return this.#leading().view(this.now);
  }

  /** As the leader is asked: it is the leader who assigns. */
  moveQuestion(): MoveQuestion {
    const maxAgeMs = maxPreflightAgeMs({ timeouts: TIMEOUTS });
    return { state: this.state, view: this.view(), maxPreflightAgeMs: maxAgeMs };
  }

  /** The leader plans for all groups now, and nothing comes of it. */
  plan(): Plan {
    const plan = this.#wholePlan();
    for (const { key } of proposalsOf(plan)) this.#settled(key, NEVER_APPENDED);
    return plan;
  }

  /** The leader plans for all groups now. Its proposals are on their way, and Raft does what it is asked. */
  propose(): Plan {
    const plan = this.#wholePlan();
    for (const proposal of proposalsOf(plan)) {
      this.onTheWay.set(proposal.key, proposal);
      this.announce(proposal.command);
    }
    this.raft.perform(plan.members.step);
    // In the product, a new configuration reaches the leader through `Members`.
    if (plan.members.step.kind === 'change') this.#leading().wake();
    return plan;
  }

  /** What is on the way arrives, and is committed or refused. */
  arrive(): { readonly committed: readonly Proposal[]; readonly refusals: readonly string[] } {
    const committed: Proposal[] = [];
    const refusals: string[] = [];
    for (const proposal of this.onTheWay.values()) {
      const outcome = this.#apply(proposal.command);
      this.#settled(proposal.key, outcome);
      if (outcome.ok) committed.push(proposal);
      else refusals.push(refusalInWords(outcome));
    }
    this.onTheWay.clear();
    return { committed, refusals };
  }

  loseProposals(): void {
    for (const key of this.onTheWay.keys()) this.#settled(key, NEVER_APPENDED);
    this.onTheWay.clear();
  }

  /** Commits the command of an owner or an operator. Null, or the refusal in words. */
  commit(command: Command): string | null {
    this.announce(command);
    const outcome = this.#apply(command);
    return outcome.ok ? null : refusalInWords(outcome);
  }

  /** The leader hears of a command before the command is committed. */
  announce(command: Command): void {
    if (!this.network.started) return;
    // The leader does not look at who has asked.
    const asker: Asker = { kind: 'owner' };
    const daemon = this.#daemon(this.leader);
    this.#turnDown(daemon.tell({ kind: 'submit', asker, command, deadlineMs: Infinity }));
  }

  group(name: GroupId): GroupState {
    const group = groupOf(this.state, name);
    if (group === null) throw new ScenarioFailure(`there is no group ${name}`);
    return group;
  }

  get nextDeadlineMs(): Millis {
    return this.#daemon(this.leader).leader.nextDeadlineMs;
  }

  booted(node: NodeId): void {
    this.#daemons.delete(node);
  }

  detected({ node }: Machine, effect: DetectorEffect): void {
    const { kind } = effect;
    if (kind === 'node-changed' || kind === 'unheard' || kind === 'said')
      this.#daemon(node).tell(effect);
  }

  heartbeatsHeard(): void {
    if (this.network.machine(this.leader).power !== 'up') return;
    this.network.spread(this.state, this.leader);
    for (const machine of this.network.up) this.#renewLeases(machine);
  }

  endTurn(): void {
    for (const machine of this.network.up) this.#turnDown(this.#endTurnOf(machine));
  }

  #endTurnOf(machine: Machine): readonly Request[] {
    const daemon = this.#daemon(machine.node);
    for (const group of machine.changedReports()) daemon.tell({ kind: 'report-changed', group });
    daemon.tell({ kind: 'deadline' });
    const requests = daemon.tell({ kind: 'turn-ended', wallMs: this.wallMs });
    for (const request of requests) {
      if (request.kind === 'raft' && request.event.kind === 'transfer')
        this.raft.transfer = { state: 'asked', to: request.event.to };
    }
    return requests;
  }

  #wholePlan(): Plan {
    this.start();
    const daemon = this.#leading();
    daemon.wake();
    const requests = this.#endTurnOf(this.network.machine(this.leader));
    const { waiting, refused, waitingMembers } = daemon.leader;
    const all = proposalsIn(requests);
    const removals = all.filter(({ command }) => command.kind === 'remove-member');
    return {
      proposals: all.filter((proposal) => !removals.includes(proposal)),
      waiting,
      refused,
      members: { step: this.#stepIn(requests), proposals: removals, waiting: waitingMembers },
    };
  }

  #stepIn(requests: readonly Request[]): VotersStep {
    for (const request of requests) {
      if (request.kind === 'raft' && request.event.kind === 'change') return request.event;
    }
    const { transfer } = this.raft;
    return transfer?.state === 'asked'
      ? { kind: 'transfer', to: transfer.to }
      : { kind: 'nothing' };
  }

  #turnDown(requests: readonly Request[]): void {
    for (const { key } of proposalsIn(requests)) this.#settled(key, NEVER_APPENDED);
  }

  #settled(key: string, outcome: Applied): void {
    const asker = { kind: 'planner', key, term: this.raft.term } as const;
    this.#daemon(this.leader).tell({ kind: 'settled', asker, outcome });
  }

  #apply(command: Command): Applied {
    const position = this.#nextPosition();
    const request = { origin: this.leader, incarnation: 1, requestId: position.index };
    const data = encodeEnvelope({ ...request, command, atMs: Math.round(this.wallMs) });
    const entry = { kind: 'command', ...position, data } as const;
    const [applied] = this.replica.step({ kind: 'committed', entry });
    assert(applied?.kind === 'applied', 'the replica has applied nothing');
    const { network } = this;
    if (applied.after.members !== applied.before.members) {
      for (const node of Object.keys(applied.after.members)) network.add(node);
      if (network.started) network.peersChanged();
    }
    if (network.started) {
      network.spread(this.state, this.leader);
      this.#daemon(this.leader).tell(applied);
    }
    return applied.outcome;
  }

  #nextPosition(): { readonly index: number; readonly term: number } {
    return { index: this.replica.appliedIndex + 1, term: this.raft.term };
  }

  #announceLeader(horizonMs: Millis): void {
    const { leader, term } = this.raft;
    this.#daemon(leader).tell({ kind: 'leadership', role: 'leader', leader, term, horizonMs });
  }

  /** An owner asks for its leases with each heartbeat, when both ways are open. */
  #renewLeases(machine: Machine): void {
    const { node: from, incarnation } = machine;
    const { leader: to, network } = this;
    if (!network.wire.reaches(from, to) || !network.wire.reaches(to, from)) return;
    const subjects = machine
      .groups()
      .filter(({ state }) => state === 'starting' || state === 'serving')
      .filter(({ group }) => !this.unleased.has(group))
      .map(({ group, epoch }) => [group, epoch] as const);
    if (subjects.length === 0) return;
    this.#daemon(to).tell({ kind: 'lease-round', from, to, incarnation, requestId: 0, subjects });
  }

  #leading(): Daemon {
    if (this.network.machine(this.leader).power !== 'up')
      throw new ScenarioFailure(`${this.leader} leads and is down`);
    return this.#daemon(this.leader);
  }

  #daemon(node: NodeId): Daemon {
    const machine = this.network.machine(node);
    return this.#daemons.getOrInsertComputed(node, () => new Daemon(machine, this));
  }
}

function proposalsIn(requests: readonly Request[]): readonly Proposal[] {
  return requests.flatMap((request) =>
    request.kind === 'submit' && request.asker.kind === 'planner'
      ? { key: request.asker.key, command: request.command }
      : [],
  );
}

function proposalsOf({ proposals, members }: Plan): readonly Proposal[] {
  return [...proposals, ...members.proposals];
}

function refusalInWords({ code, detail }: Extract<Applied, { ok: false }>): string {
  return `${code}: ${detail}`;
}
