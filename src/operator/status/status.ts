/**
 * Builds the answer to `holdfast status` from the committed state, the view of the peers, and the local groups.
 *
 * The event loop waits meanwhile. So each list is indexed once (`GroupFacts`), and never searched for each group.
 */

import { bareTimeoutIn } from '../../cluster/bare-timeouts.ts';
import { optionalIn } from '../../cluster/critical.ts';
import type { GroupDefinition, Member } from '../../cluster/definition.ts';
import { clashFor, clashOf } from '../../cluster/initiators.ts';
import { mirrorObjection } from '../../cluster/mirror.ts';
import { allowsNode, policyOf } from '../../cluster/policy.ts';
import { extensionOf, groupOf } from '../../cluster/queries.ts';
import { repeatedRepairs } from '../../cluster/repairs.ts';
import { routeStepsIn } from '../../cluster/routed.ts';
import type { GroupState, HistoryEntry } from '../../cluster/state.ts';
import { runDefinition, runsUpTo } from '../../cluster/up-to.ts';
import { missingVolume, volumesUsedBy } from '../../cluster/volume-queries.ts';
import type { NodeContext } from '../../daemon/context.ts';
import { type Condition, unpackResource } from '../../daemon/owner/resource-report.ts';
import type { Runtime } from '../../daemon/runtime.ts';
import type { OwnerWait, Preflight } from '../../detector/heartbeat.ts';
import { floodedNodes, isInDoubt } from '../../detector/reach.ts';
import { localGroup, nodeView, preflightFor, type View } from '../../detector/view.ts';
import type { GroupId, Interconnect, Millis, NodeId } from '../../lib/ids.ts';
import { onceForEach } from '../../lib/map.ts';
import { PROBLEMS } from '../../lib/problems.ts';
import { withTiedGroups } from '../../planner/neighbours.ts';
import { lastingFailure, warningAbout } from '../../planner/placement.ts';
import { whyRestartIsUnsafe } from '../../planner/unsafe-restart.ts';
import { votersOf } from '../../raft/configuration.ts';
import { tally } from '../../raft/quorum.ts';
import type { Configuration, RaftStatus } from '../../raft/types.ts';
import { votersText } from '../../raft/witness/voter.ts';
import { parseCidr } from '../../resources/values.ts';
import { verdictOf } from '../api/alerts.ts';
import type { ClusterStatus, GroupStatus, LinkStatus, MemberStatus } from '../api/operator.ts';
import { reasonText, servedEpochs } from '../explain/entry.ts';
import { interruptionsIn } from '../explain/planned.ts';
import { failoverEstimate, lastTakeovers } from './failover-estimate.ts';
import { mirrorStatuses, reportsByLeg, type SeenMirrors } from './mirror-status.ts';
import { servedSinceIn } from './served-since.ts';
import { volumeStatuses } from './volume-status.ts';
import {
  isAdopting,
  isServed,
  isUpTo,
  otherNodes,
  ownersReport,
  ownersStall,
  ownerWaitOf,
  type SeenGroups,
  waitTimesOf,
  whyNotServed,
} from './why-not-served.ts';
import { whyNoVote, witnessStatus } from './witness-status.ts';

/** What the parts of one status share. */
type Moment = { readonly now: Millis; readonly view: View; readonly noQuorum: string };

/** `only`: the reports of the nodes leave the other groups out, so the cost does not grow with those. */
function momentOf({ driver, world }: Runtime, only?: readonly GroupId[]): Moment {
  const now = world.clock.now();
  const view = driver.detection.view(now, only);
  return { now, view, noQuorum: whyNoQuorum(driver, view, now) };
}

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

export function isQuorate(runtime: Runtime): boolean {
  return momentOf(runtime, []).noQuorum === '';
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

export function groupStatuses(
  runtime: Runtime,
  { now, view, noQuorum }: Moment = momentOf(runtime),
  only?: readonly GroupId[],
): readonly GroupStatus[] {
  const { driver, agents } = runtime;
  const { state } = driver.replica;
  const facts = {
    driver,
    agents,
    view,
    now,
    wallMs: runtime.world.wallMs(),
    noQuorum,
    preflight: byGroup(driver.preflight.verdicts(only)),
    waiting: byGroup(driver.leader.waiting),
    waitTimes: byGroup(waitTimesOf(driver, view, now)),
    ownWaits: byGroup(agents.waits()),
    mirrors: { state, view, reports: reportsByLeg(view, runtime.mirrors.reports()) },
    noPulse: driver.pulse.missing(now),
    past: pastIn(state.history),
  };
  const groups = only?.flatMap((name) => groupOf(state, name) ?? []) ?? Object.values(state.groups);
  return groups.map((group) => groupStatus(facts, group));
}

/** What the history says about the groups. It stays the same until the next entry. */
const pastIn = onceForEach((history: readonly HistoryEntry[]) => ({
  epochs: servedEpochs(history),
  takeovers: lastTakeovers(history),
  servedSince: servedSinceIn(history),
  interruptions: interruptionsIn(history),
  retries: new Set(history.flatMap((entry) => (reasonText(entry) === 'retry' ? entry.epoch : []))),
}));

/** The part of each resource's status that follows from its definition. */
const describedResources = onceForEach(({ resources }: GroupDefinition) => {
  const optional = optionalIn(resources);
  const routeSteps = routeStepsIn(resources);
  return resources.map(({ name: resource, type, parameters }) => ({
    resource,
    type,
    ...(type === 'systemd' && { unit: String(parameters['unit']) }),
    ...(type === 'floating-ip' && { address: parseCidr(parameters['address'])?.address }),
    ...(optional.includes(resource) && { critical: false as const }),
    ...(routeSteps.includes(resource) && { isRoute: true as const }),
  }));
});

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

/** Empty if this node is quorate. */
function whyNoQuorum(driver: NodeContext, view: View, now: Millis): string {
  const { configuration } = driver.raft.membership();
  const { cause, remedy } = PROBLEMS.REMOVED;
  if (driver.members.isRemoved) return `REMOVED: ${cause}; ${remedy}`;
  const alive = (node: NodeId): boolean =>
    node === driver.witness.healthyVoter ||
    node === driver.config.node ||
    view.nodes[node]?.state === 'alive';
  if (votersOf(configuration).length === 0) {
    return 'this node has joined and waits for the log of the cluster';
  }
  if (tally(configuration, alive) !== 'won') return noMajority(configuration, alive);
  if (driver.raft.leader === null)
    return whyNoVote(driver, now) ?? 'no leader yet: an election is under way';
  return '';
}

/** While voters change, both halves need a majority; the one that lacks it is named. */
function noMajority(configuration: Configuration, alive: (node: NodeId) => boolean): string {
  const halves = [configuration.voters, configuration.outgoing];
  const lacking = halves.find(
    (half) => half.filter(alive).length * 2 <= half.length && half.length > 0,
  );
  const voters = lacking ?? votersOf(configuration);
  const reached = voters.filter(alive);
  const lost = votersText(voters.filter((node) => !reached.includes(node)));
  const needed = Math.floor(voters.length / 2) + 1;
  return (
    `no majority: ${reached.length} of ${voters.length} voters reached, ` +
    `${needed} needed; not reached: ${lost}`
  );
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

/** What this node knows of each group, by name. */
type GroupFacts = SeenGroups & {
  readonly now: Millis;
  readonly wallMs: Millis;
  readonly agents: Runtime['agents'];
  readonly noQuorum: string;
  readonly past: ReturnType<typeof pastIn>;
  readonly noPulse: readonly NodeId[];
  readonly ownWaits: ReadonlyMap<GroupId, OwnerWait>;
  readonly mirrors: SeenMirrors;
  readonly preflight: ReadonlyMap<GroupId, Pick<Preflight, 'eligible' | 'code' | 'detail'>>;
};

function byGroup<T extends { readonly group: GroupId }>(list: readonly T[]): Map<GroupId, T> {
  return new Map(list.map((entry) => [entry.group, entry]));
}

/** A group that has lost its other nodes is not pinned, because its operator wants a spare. */
function isPinned({ members }: NodeContext, { definition, owner }: GroupState): boolean {
  const policy = policyOf(definition);
  if (owner === null || members.all.length < 2 || policy.only.length > 1) return false;
  return members.all.every(({ node }) => allowsNode(policy, node) === (node === owner));
}

function isPlanned({ past }: GroupFacts, group: GroupState): boolean | undefined {
  const { definition, phase, releaseReason, failures, edit, orders = {} } = group;
  if (phase === 'serving') {
    const isRestarting = Object.values(orders).some(
      ({ verb, isDone }) => verb === 'restart' && !isDone,
    );
    return isRestarting || edit?.failure === null;
  }
  const isFirstStart = phase === 'unowned' && releaseReason === 'boot' && failures.length === 0;
  return past.interruptions.isPlanned(definition.group) ?? (isFirstStart || undefined);
}

function estimateOf(
  facts: GroupFacts,
  group: GroupState,
  candidates: GroupStatus['candidates'],
): GroupStatus['failoverEstimate'] {
  // A group that runs with another one is barred only for as long as that one stays.
  if (!candidates.some(({ code }) => code === null || code === 'NOT_WITH_GROUP')) return undefined;
  const { driver, view, past, noPulse } = facts;
  const { state, recoveryMs } = ownersReport(view, group) ?? {};
  if (state !== 'serving' || recoveryMs === undefined) return undefined;
  const { node: self, timeouts } = driver.config;
  const hasPulse = !noPulse.some((node) => node === group.owner || self === group.owner);
  const lastTakeover = past.takeovers.get(group.definition.group);
  return failoverEstimate(group, { recoveryMs, lastTakeover, hasPulse, timeouts });
}

function resourceStatuses(facts: GroupFacts, group: GroupState): GroupStatus['resources'] {
  const report = ownersReport(facts.view, group);
  const running = group.owner === null ? [] : runDefinition(group).resources;
  const positions = new Map(running.map(({ name }, at) => [name, at]));
  const conditionOf = (at: number | undefined): Condition => {
    if (at === undefined) return { state: 'stopped', code: null };
    const condition = unpackResource(report, at);
    // The new daemon calls a resource stopped until it has adopted it, although the resource keeps running.
    const isAwaited = condition.code === null && condition.state !== 'started';
    return isAwaited && isAdopting(facts, group) ? { state: 'adopting', code: null } : condition;
  };
  return describedResources(group.definition).map(
    ({ resource, type, unit, address, critical, isRoute }) => {
      const { state, code, detail } = conditionOf(positions.get(resource));
      return { resource, type, unit, address, critical, isRoute, state, code, detail };
    },
  );
}

function preflightStatuses(facts: GroupFacts, group: GroupState): GroupStatus['preflight'] {
  const { driver, view } = facts;
  const { state } = driver.replica;
  const { group: name } = group.definition;
  const verdictOfNode = (node: NodeId) => {
    if (node === driver.config.node) return facts.preflight.get(name) ?? null;
    const seen = nodeView(view, node);
    // The last report of a dead node does not count.
    return seen?.state === 'dead' ? null : preflightFor(seen, name);
  };
  const statuses = [driver.config.node, ...driver.members.peers].map((node) => {
    const verdict = verdictOfNode(node);
    const ofLeg = mirrorObjection(state, group.definition, node)?.code;
    if (verdict === null || ofLeg === 'MIRROR_NO_LEG') return null;
    const { eligible, code, detail } = verdict;
    const barred = (code: string) => ({ node, eligible: false, code });
    if (clashFor(state, group, node) !== null) return barred('INITIATOR_CLASH');
    if (missingVolume(state, group, node) !== null) return barred('VOLUME_NOT_MOUNTED');
    if (eligible && ofLeg !== undefined) return barred(ofLeg);
    if (eligible && lastingFailure(group, node) !== null) return barred('GIVEN_UP');
    return { node, eligible, code: code ?? warningAbout(view, group, node), detail };
  });
  return statuses.filter((status) => status !== null);
}

const unlessEmpty = <T>(list: readonly T[]) => (list.length === 0 ? undefined : list);

function groupStatus(facts: GroupFacts, group: GroupState): GroupStatus {
  const { driver, view, now } = facts;
  const { state } = driver.replica;
  const { edit, owner, upTo } = group;
  const name = group.definition.group;
  const owned = driver.groups.owned(name);
  const candidates = otherNodes(facts, group);
  const stalled = ownersStall(view, group);
  const mayBeUnreachable = owner !== null && isInDoubt(view, name, owner);
  const isCovered = owned !== undefined && driver.lease.covers(owned.run.epoch, now);
  const leadersWait = facts.noQuorum === '' ? facts.waitTimes.get(name) : undefined;
  // A follower may hear from the owner before the leader's next heartbeat takes this wait back.
  const isWaitOver =
    leadersWait?.code === 'OWNER_NOT_RUNNING' && ownersReport(view, group)?.state === 'serving';
  const wait = isWaitOver ? undefined : leadersWait;
  // An owner with a long lease needs no majority to know that it serves.
  const noQuorum = isCovered && driver.lease.isExtended ? '' : facts.noQuorum;
  const served = noQuorum === '' && isServed(facts, group);
  // JSON leaves out a field that is undefined. A spread for each such field would be slow.
  return {
    group: name,
    mode: upTo !== undefined && group.mode === 'online' ? 'maintenance' : group.mode,
    upTo: upTo === undefined ? undefined : { resource: upTo, isUp: isUpTo(facts, group) },
    phase: group.phase,
    owner,
    epoch: group.epoch,
    previousOwner: group.previousOwner,
    reason: facts.past.retries.has(group.epoch) ? 'retry' : group.reason,
    why: noQuorum === '' ? whyNotServed(facts, group) : noQuorum,
    served,
    servedEpoch: group.servedEpoch,
    servedSince: served ? facts.past.servedSince(group) : undefined,
    isPlanned: served ? undefined : isPlanned(facts, group),
    resources: resourceStatuses(facts, group),
    local: {
      state: localGroup(nodeView(view, driver.config.node), name)?.state ?? 'stopped',
      epoch: owned?.run.epoch ?? 0,
      leaseRemainingMs: isCovered ? driver.lease.remainingMs(now) : null,
      resources: (owned?.resources.states() ?? []).map((resource) => ({
        resource: resource.name,
        type: resource.type,
        state: resource.state,
        code: resource.code ?? facts.agents.degraded(name, resource.name)?.code ?? null,
      })),
    },
    failures: group.failures.map((failure) => ({
      ...failure,
      hadServed: facts.past.epochs.get(failure.epoch),
    })),
    repairs: repeatedRepairs(group, facts.wallMs) ?? undefined,
    locationPreference: group.locationPreference,
    pending: group.pending ? true : undefined,
    edit:
      edit && owner !== null ? { failure: edit.failure, newPrograms: edit.newPrograms } : undefined,
    failedEdit: group.failedEdit,
    orders: owner === null ? undefined : group.orders,
    disarmed: state.disarmed,
    extension: extensionOf(state, group) ?? undefined,
    stalled,
    unservedMs:
      !served || stalled ? driver.detection.unservedMs(name, group.servedEpoch, now) : undefined,
    mayBeUnreachable: (mayBeUnreachable && stalled === undefined) || undefined,
    flooded: unlessEmpty(floodedNodes(view, name)),
    wait: wait && { code: wait.code, lastedMs: wait.lastedMs, leftMs: wait.leftMs },
    ownerWait: ownerWaitOf(view, facts.ownWaits, group),
    failoverEstimate: estimateOf(facts, group, candidates),
    unsafeRestart: whyRestartIsUnsafe(state, group) ?? undefined,
    bareTimeout: bareTimeoutIn(state, group) ?? undefined,
    pinned: isPinned(driver, group) || undefined,
    volumes: unlessEmpty(volumesUsedBy(group.definition)),
    mirrors: unlessEmpty(mirrorStatuses(facts.mirrors, group.definition)),
    unmanaged: group.unmanaged,
    candidates,
    preflight: preflightStatuses(facts, group),
  };
}
