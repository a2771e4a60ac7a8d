import type { Member } from '../../cluster/definition.ts';
import { clashOf } from '../../cluster/initiators.ts';
import { runsUpTo } from '../../cluster/up-to.ts';
import type { NodeContext } from '../../daemon/context.ts';
import type { Runtime } from '../../daemon/runtime.ts';
import { nodeView, type View } from '../../detector/view.ts';
import type { GroupId, Interconnect, NodeId } from '../../lib/ids.ts';
import { withTiedGroups } from '../../planner/neighbours.ts';
import type { Configuration, RaftStatus } from '../../raft/types.ts';
import { verdictOf } from '../api/alerts.ts';
import type { ClusterStatus, GroupStatus, LinkStatus, MemberStatus } from '../api/operator.ts';
import { groupStatuses } from './group-status.ts';
import { type Moment, momentOf } from './moment.ts';
import { volumeStatuses } from './volume-status.ts';
import { witnessStatus } from './witness-status.ts';

/** `only`: the status and its verdict leave the other groups out. */
export function clusterStatus(
  runtime: Runtime,
  version: string,
  only?: readonly GroupId[],
): ClusterStatus {
  const { driver } = runtime;
  const { state } = driver.replica;
  // A group's ranking depends on the reports about the groups that must follow it.
  const tied = only?.flatMap((name) => withTiedGroups(state, name));
  const moment = momentOf(runtime, tied);
  const status = {
    node: driver.config.node,
    version,
    incarnation: driver.incarnation,
    quorate: moment.noQuorum === '',
    why: moment.noQuorum,
    leader: driver.raft.leader,
    role: driver.raft.role,
    term: driver.raft.term,
    commitIndex: driver.raft.commitIndex,
    logStalled: driver.raft.status().diskStalled,
    logProblem: driver.raft.logProblem,
    listenProblems: [...(runtime.world.mesh.listenProblems?.() ?? [])],
    timeouts: state.timing?.wanted,
    noPulse: driver.pulse.missing(moment.now),
    mode: state.mode,
    members: memberStatuses(runtime, version, moment),
    witness: witnessStatus(driver, moment.view),
    refused: driver.leader.refused,
    groups: groupStatuses(runtime, moment, only),
    volumes: volumesOf(runtime, moment),
  };
  return { verdict: verdictOf(status), ...status };
}

export function memberStatuses(
  runtime: Runtime,
  version: string,
  { view }: Moment = momentOf(runtime, []),
): readonly MemberStatus[] {
  const { raft, members } = runtime.driver;
  const facts = { view, raft: raft.status(), version };
  return members.all.map((member) => memberStatus(runtime, facts, member));
}

export function volumesOf(runtime: Runtime, moment: Moment = momentOf(runtime, [])) {
  return volumeStatuses({ ...moment, state: runtime.driver.replica.state });
}

/** The groups that their owners do not serve, as this node sees them. A restart or a pause does not count. */
export function groupsThatAreDown(runtime: Runtime): readonly GroupId[] {
  const hasFailed = ({ why, edit, orders = {} }: GroupStatus) =>
    edit !== undefined ||
    why.startsWith('STOP_BLOCKED') ||
    Object.values(orders).some(({ failure }) => failure !== null);
  return groupStatuses(runtime)
    .filter((group) => group.owner !== null && !group.served && hasFailed(group))
    .map(({ group }) => group);
}

/** One line for the service manager: "follower, leader node2; serves ledger". */
export function serviceSummary(driver: NodeContext): string {
  const { raft, replica, config, groups } = driver;
  const leader = raft.leader === null ? 'no leader' : `leader ${raft.leader}`;
  const served = Object.entries(replica.state.groups).flatMap(([group, known]) => {
    const serves = known.phase === 'serving' && runsUpTo(known) === undefined;
    return known.owner === config.node && serves && groups.owned(group) ? [group] : [];
  });
  return `${raft.role}, ${leader}; serves ${served.length === 0 ? 'nothing' : served.join(', ')}`;
}

function memberStatus(
  { driver, world, agents }: Runtime,
  { view, raft, version }: { readonly view: View; readonly raft: RaftStatus; version: string },
  member: Member,
): MemberStatus {
  const { node } = member;
  const self = node === driver.config.node;
  const seen = view.nodes[node];
  const waits = driver.leader.waitingMembers.find((waiting) => waiting.node === node);
  const state = self ? 'alive' : (seen?.state ?? 'dead');
  const links = (self ? [] : driver.config.interconnects).map((interconnect) => ({
    interconnect,
    state: seen?.links[interconnect]?.state ?? 'dead',
    silentMs: seen?.links[interconnect]?.silentMs ?? null,
    refused: driver.rollbackGuard?.isOutdated(node)
      ? 'DATA_OUTDATED'
      : (world.mesh.greeting?.(node, interconnect)?.refused ?? null),
    lostBytes: world.mtu?.lostBytes(member.addresses[interconnect] ?? ''),
    ...unheardBy(view, node, interconnect),
  }));
  // A link that was cut before an upgrade still knows the old version.
  const [release = null] = links
    .toSorted((a, b) => (a.silentMs ?? Infinity) - (b.silentMs ?? Infinity))
    .flatMap(({ interconnect }) => world.mesh.greeting?.(node, interconnect)?.release ?? []);
  const left = self ? agents.leftovers() : (seen?.leftovers ?? []);
  const exposed = self ? world.ownFiles?.exposed : seen?.exposed;
  const receivers = self ? world.failingReceivers?.() : seen?.receivers;
  return {
    ...member,
    ...(receivers && state === 'alive' && { receivers }),
    ...(exposed && state === 'alive' && { exposed }),
    ...(left.length > 0 && state === 'alive' && { leftovers: left }),
    reboot: driver.replica.state.members[node]?.reboot?.step,
    mode: driver.replica.state.members[node]?.mode ?? 'online',
    role: driver.replica.state.members[node]?.role ?? 'voter',
    raft: standing(raft.configuration, node),
    lag: lagOf(raft, node, self),
    waits: waits === undefined ? '' : `${waits.code}: ${waits.why}`,
    self,
    leader: driver.raft.leader === node,
    state,
    refused: state === 'alive' ? null : (links.find((link) => link.refused)?.refused ?? null),
    clash: clashOf(driver.replica.state, node) ?? undefined,
    lapses: seen?.lapses && { ...seen.lapses, agoMs: seen.lapses.agoMs + (seen.silentMs ?? 0) },
    version: self ? version : release,
    links,
  };
}

/** This node has no other way to see a dead link between two of its peers. */
function unheardBy(view: View, node: NodeId, over: Interconnect): Pick<LinkStatus, 'unheard'> {
  const { state, hears = [] } = nodeView(view, node) ?? {};
  if (state !== 'alive') return {};
  const unheard = Object.values(view.nodes)
    .filter((peer) => peer.node !== node && peer.state === 'alive')
    .filter((peer) => !hears.some((hear) => hear.node === peer.node && hear.interconnect === over))
    .map((peer) => peer.node);
  return unheard.length === 0 ? {} : { unheard };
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
  const follower = followers.find((followerStatus) => followerStatus.node === node);
  if (self) return 0;
  // A new leader knows nothing of a follower's log until that follower answers.
  return follower?.matchIndex ? lastIndex - follower.matchIndex : null;
}
