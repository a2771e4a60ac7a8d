/**
 * The groups in the answer to `holdfast status`.
 *
 * The event loop waits meanwhile. So each list is indexed once (`GroupFacts`), and never searched for each group.
 */
import { bareTimeoutIn } from '../../cluster/bare-timeouts.ts';
import { optionalIn } from '../../cluster/critical.ts';
import type { GroupDefinition } from '../../cluster/definition.ts';
import { clashFor } from '../../cluster/initiators.ts';
import { mirrorObjection } from '../../cluster/mirror.ts';
import { recordOf } from '../../cluster/outages/records.ts';
import type { Present } from '../../cluster/outages/schema.ts';
import { allowsNode, policyOf } from '../../cluster/policy.ts';
import { extensionOf, groupOf } from '../../cluster/queries.ts';
import { repeatedRepairs } from '../../cluster/repairs.ts';
import { routeStepsIn } from '../../cluster/routed.ts';
import type { GroupState, HistoryEntry } from '../../cluster/state.ts';
import { runDefinition } from '../../cluster/up-to.ts';
import { missingVolume, volumesUsedBy } from '../../cluster/volume-queries.ts';
import type { NodeContext } from '../../daemon/context.ts';
import { type Condition, unpackResource } from '../../daemon/owner/resource-report.ts';
import type { Runtime } from '../../daemon/runtime.ts';
import type { OwnerWait, Preflight } from '../../detector/heartbeat.ts';
import { floodedNodes, isInDoubt } from '../../detector/reach.ts';
import { localGroup, nodeView, preflightFor } from '../../detector/view.ts';
import type { GroupId, Millis, NodeId } from '../../lib/ids.ts';
import { onceForEach } from '../../lib/map.ts';
import { lastingFailure, warningAbout } from '../../planner/placement.ts';
import { whyRestartIsUnsafe } from '../../planner/unsafe-restart.ts';
import { parseCidr } from '../../resources/values.ts';
import type { GroupStatus } from '../api/operator.ts';
import { reasonText, servedEpochs } from '../explain/entry.ts';
import { failoverEstimate, lastTakeovers } from './failover-estimate.ts';
import { mirrorStatuses, reportsByLeg, type SeenMirrors } from './mirror-status.ts';
import { type Moment, momentOf } from './moment.ts';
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

/** `only`: leaves the other groups out. */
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
    ...(type === 'emulated-address' && { address: String(parameters['address']) }),
    ...(optional.includes(resource) && { critical: false as const }),
    ...(routeSteps.includes(resource) && { isRoute: true as const }),
  }));
});

/** What this node knows of each group, by name. */
type GroupFacts = SeenGroups & {
  readonly now: Millis;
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

/** Undefined until the group's start is committed. */
function servedSince(present: Present | undefined): GroupStatus['servedSince'] {
  if (present?.kind !== 'served') return undefined;
  return { atMs: present.sinceMs, isExact: present.isOlder !== true };
}

function isPlanned(present: Present | undefined, group: GroupState): boolean | undefined {
  const { phase, releaseReason, failures, edit, orders = {} } = group;
  if (phase === 'serving') {
    const isRestarting = Object.values(orders).some(
      ({ verb, isDone }) => verb === 'restart' && !isDone,
    );
    return isRestarting || edit?.failure === null;
  }
  const isFirstStart = phase === 'unowned' && releaseReason === 'boot' && failures.length === 0;
  return present?.kind === 'down' ? present.isOrdered : isFirstStart || undefined;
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
  const present = recordOf(state, name)?.present;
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
    servedSince: served ? servedSince(present) : undefined,
    isPlanned: served ? undefined : isPlanned(present, group),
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
