/**
 * Puts together what an operator reads: the committed truth, what this node sees of the others, what
 * it does itself, and in words why something is not served. Computes, keeps nothing.
 *
 * The driver's loop waits for it, so its cost grows with the number of groups and not with its square:
 * each list is read once (`GroupFacts`) and never searched for each group.
 */

import type { ClusterStatus, GroupStatus, MemberStatus } from '../../api/operator.ts';
import type { GroupState } from '../../cluster/state.ts';
import { lastingFailure } from '../../failover/placement.ts';
import type { Fitness, LocalGroup } from '../../failure-detection/heartbeat.ts';
import { fitnessFor, type NodeView, nodeView, type View } from '../../failure-detection/view.ts';
import type { GroupId, Millis, NodeId } from '../../lib/ids.ts';
import { PROBLEMS } from '../../lib/problems.ts';
import { votersOf } from '../../raft/configuration.ts';
import { tally } from '../../raft/quorum.ts';
import type { Configuration, RaftStatus } from '../../raft/types.ts';
import type { Driver } from '../driver.ts';
import { type SeenGroups, whyNotServed } from './why-not-served.ts';

export type StatusFacts = {
  readonly driver: Driver;
  readonly version: string;
  readonly incarnation: number;
  readonly now: Millis;
};

export function clusterStatus({ driver, version, incarnation, now }: StatusFacts): ClusterStatus {
  const view = driver.detection.view(now);
  const { state } = driver.replica;
  const raft = driver.raft.core.status();
  const quorum = quorumOf(driver, view, raft.configuration);
  return {
    node: driver.config.node,
    version,
    incarnation,
    quorate: quorum.why === '',
    why: quorum.why,
    leader: driver.raft.leader,
    role: driver.raft.role,
    term: driver.raft.term,
    commitIndex: driver.raft.commitIndex,
    logStalled: raft.diskStalled,
    logProblem: driver.raft.logProblem,
    mode: state.mode,
    members: driver.members.all.map((member) => memberStatus(driver, { view, raft }, member.node)),
    refused: driver.leader.refused,
    groups: groupStatuses(driver, quorum.why, now),
  };
}

/** One line for the service manager: "follower, leader node2; serves ledger". */
export function serviceSummary(driver: Driver): string {
  const { raft, replica, config } = driver;
  const leader = raft.leader === null ? 'no leader' : `leader ${raft.leader}`;
  const served = Object.entries(replica.state.groups).flatMap(([group, { owner, phase }]) =>
    owner === config.node && phase === 'serving' ? [group] : [],
  );
  return `${raft.role}, ${leader}; serves ${served.length === 0 ? 'nothing' : served.join(', ')}`;
}

function quorumOf(
  driver: Driver,
  view: View,
  configuration: Configuration,
): { readonly why: string } {
  const { cause, remedy } = PROBLEMS.REMOVED;
  if (driver.members.removed) return { why: `REMOVED: ${cause}; ${remedy}` };
  const alive = (node: NodeId): boolean =>
    node === driver.config.node || view.nodes[node]?.state === 'alive';
  if (votersOf(configuration).length === 0) {
    return { why: 'this node has joined and waits for the log of the cluster' };
  }
  if (tally(configuration, alive) !== 'won') return { why: noMajority(configuration, alive) };
  if (driver.raft.leader === null) return { why: 'no leader yet: an election is under way' };
  return { why: '' };
}

/** While voters change, both halves need a majority; the one that lacks it is named. */
function noMajority(configuration: Configuration, alive: (node: NodeId) => boolean): string {
  const halves = [configuration.voters, configuration.outgoing];
  const lacking = halves.find(
    (half) => half.filter(alive).length * 2 <= half.length && half.length > 0,
  );
  const voters = lacking ?? votersOf(configuration);
  const reached = voters.filter(alive);
  const lost = voters.filter((node) => !reached.includes(node)).join(', ');
  const needed = Math.floor(voters.length / 2) + 1;
  return (
    `no majority: ${reached.length} of ${voters.length} voters reached, ` +
    `${needed} needed; not reached: ${lost}`
  );
}

function memberStatus(
  driver: Driver,
  { view, raft }: { readonly view: View; readonly raft: RaftStatus },
  node: NodeId,
): MemberStatus {
  const member = driver.members.all.find((candidate) => candidate.node === node);
  const self = node === driver.config.node;
  const seen = view.nodes[node];
  const waits = driver.leader.electorate.waiting.find((one) => one.node === node);
  return {
    node,
    number: member?.number ?? 0,
    peerId: member?.peerId ?? '',
    addresses: member?.addresses ?? {},
    mode: driver.replica.state.members[node]?.mode ?? 'online',
    role: driver.replica.state.members[node]?.role ?? 'voter',
    raft: standing(raft.configuration, node),
    lag: lagOf(raft, node, self),
    waits: waits === undefined ? '' : `${waits.code}: ${waits.why}`,
    self,
    leader: driver.raft.leader === node,
    state: self ? 'alive' : (seen?.state ?? 'dead'),
    links: self ? [] : links(driver, seen),
  };
}

function standing(
  { voters, outgoing, learners }: Configuration,
  node: NodeId,
): MemberStatus['raft'] {
  if (outgoing.length > 0) {
    if (!voters.includes(node) && outgoing.includes(node)) return 'outgoing';
    if (voters.includes(node) && !outgoing.includes(node)) return 'joining';
  }
  if (voters.includes(node)) return 'voter';
  return learners.includes(node) ? 'learner' : 'none';
}

function lagOf(
  { role, followers, lastIndex }: RaftStatus,
  node: NodeId,
  self: boolean,
): number | null {
  if (role !== 'leader') return null;
  const follower = followers.find((one) => one.node === node);
  if (self) return 0;
  return follower === undefined ? null : lastIndex - follower.matchIndex;
}

function links(driver: Driver, seen: NodeView | undefined): MemberStatus['links'] {
  return driver.config.interconnects.map((interconnect) => ({
    interconnect,
    state: seen?.links[interconnect]?.state ?? 'dead',
    silentMs: seen?.links[interconnect]?.silentMs ?? null,
  }));
}

/** What this node knows of each group, by name. */
type GroupFacts = SeenGroups & {
  readonly now: Millis;
  readonly noQuorum: string;
  readonly local: ReadonlyMap<GroupId, LocalGroup>;
  readonly fitness: ReadonlyMap<GroupId, Pick<Fitness, 'fit' | 'code'>>;
};

function groupStatuses(driver: Driver, noQuorum: string, now: Millis): readonly GroupStatus[] {
  const view = driver.detection.viewWithSelf(now);
  const local = byGroup(nodeView(view, driver.config.node)?.groups ?? []);
  const fitness = byGroup(driver.detection.fitness());
  const waiting = byGroup(driver.leader.waiting);
  const facts = { driver, view, now, noQuorum, local, fitness, waiting };
  return Object.values(driver.replica.state.groups).map((group) => groupStatus(facts, group));
}

function byGroup<T extends { readonly group: GroupId }>(list: readonly T[]): Map<GroupId, T> {
  return new Map(list.map((one) => [one.group, one]));
}

function groupStatus(facts: GroupFacts, group: GroupState): GroupStatus {
  const { driver, view, now } = facts;
  const name = group.definition.group;
  const owned = driver.groups.owned(name);
  const mine = facts.fitness.get(name);
  const fitness = driver.members.peers().flatMap((node) => {
    const seen = nodeView(view, node);
    // What a node said before it died is no answer to who could take the group now.
    const told = seen?.state === 'dead' ? null : fitnessFor(seen, name);
    return told === null ? [] : [{ node, fit: told.fit, code: told.code }];
  });
  const verified = [
    ...(mine === undefined ? [] : [{ node: driver.config.node, fit: mine.fit, code: mine.code }]),
    ...fitness,
  ];
  return {
    group: name,
    mode: group.mode,
    phase: group.phase,
    owner: group.owner,
    epoch: group.epoch,
    previousOwner: group.previousOwner,
    reason: group.reason,
    why: facts.noQuorum === '' ? whyNotServed(facts, group) : facts.noQuorum,
    local: {
      state: facts.local.get(name)?.state ?? 'stopped',
      epoch: owned?.run.epoch ?? 0,
      leaseRemainingMs: owned?.remainingMs(now) ?? null,
      resources: (owned?.run.resources() ?? []).map((resource) => ({
        resource: resource.name,
        type: resource.type,
        state: resource.state,
        code: resource.code ?? driver.groups.degraded(name, resource.name)?.code ?? null,
      })),
    },
    failures: group.failures,
    locationPreference: group.locationPreference,
    paused: group.paused ?? [],
    fitness: verified.map((one) => {
      const isGivenUp = one.fit && lastingFailure(group, one.node) !== null;
      return isGivenUp ? { ...one, fit: false, code: 'GIVEN_UP' } : one;
    }),
  };
}
