/** The orders for one group. Except for `deleteGroup`, each resolves when its command is committed. */
import { dependentsOf } from '../../cluster/apply/edits.ts';
import { servicesOf } from '../../cluster/data-past.ts';
import { namesOf } from '../../cluster/dependencies.ts';
import { isReplicated } from '../../cluster/mirror.ts';
import { groupOf, isDeleted } from '../../cluster/queries.ts';
import type { GroupState } from '../../cluster/state.ts';
import type { Runtime } from '../../daemon/runtime.ts';
import { HoldfastError, hasCode } from '../../lib/error.ts';
import type { ProblemCode } from '../../lib/problems.ts';
import { canRestart, canStart, canStop } from '../../planner/group-verbs.ts';
import { isAtOrBoundFor } from '../../planner/move.ts';
import { withTiedGroups } from '../../planner/neighbours.ts';
import { canMove } from '../../planner/planner.ts';
import { maxPreflightAgeMs } from '../../planner/planner-input.ts';
import { answer, type Operation, stateOf, viewOf } from '../context.ts';
import { backlogText } from '../explain/backlog-text.ts';
import { mirrorStatuses, reportsByLeg } from '../status/mirror-status.ts';
import { apply } from './apply.ts';
import { setMode } from './modes.ts';
import { compareFilesNow, holdersOfData, type NextStart, whyNoNextStart } from './next-start.ts';
import { currentState, forgetFailures, order, refusal } from './order.ts';
import { refuseResourceRestart } from './unsafe-changes.ts';

/** It can be repeated: a group that is on the named node, or on its way there, is left alone. */
export const move: Operation<'move'> = async (
  { runtime },
  { group, to, locationPreferenceMs },
  by,
) => {
  const { driver, world } = runtime;
  if (to !== null && (await needsNoMove(runtime, group, to)))
    return await stay(runtime, group, to, by);
  const about = { group, to: to ?? 'any' };
  const known = groupOf(stateOf(runtime), group);
  if (known !== null)
    await Promise.all([
      requireNextStart(runtime, known, 'RESTART_UNSAFE'),
      compareFilesNow(runtime, known),
    ]);
  const state = stateOf(runtime);
  const view = driver.detection.view(world.clock.now(), withTiedGroups(state, group));
  const question = { state, view, maxPreflightAgeMs: maxPreflightAgeMs(driver.config) };
  const may = canMove(question, group, to);
  // A follower leaves eligibility to the leader, which may hear more nodes.
  if (!may.ok && (may.error.code !== 'NODE_NOT_ELIGIBLE' || driver.raft.role === 'leader')) {
    throw refusal(may.error, about);
  }
  refuseBacklog(runtime, group);
  const node = may.ok ? may.value : to;
  const { owner: from = null, epoch: expectedEpoch = 0 } = groupOf(state, group) ?? {};
  const release = { kind: 'release', group, expectedEpoch, reason: 'move', by } as const;
  const expiresAtMs = world.wallMs() + locationPreferenceMs;
  const stays = node !== null && locationPreferenceMs > 0;
  const preference = stays ? { locationPreference: { node, expiresAtMs } } : {};
  try {
    // A named node gets ready while the owner stops.
    await order(runtime, { ...release, ...preference, to: node }, about);
  } catch (error) {
    const isIneligible = hasCode(error, 'NODE_NOT_ELIGIBLE');
    if (node === to || !isIneligible) throw error;
    // The operator named no node, and the leader rejects this node's choice. The leader chooses.
    await order(runtime, { ...release, to }, about);
  }
  return answer(runtime, { group, from, to });
};

export const unmove: Operation<'unmove'> = ({ runtime }, { group }, by) =>
  order(runtime, { kind: 'clear-location-preference', group, by });

/** It also clears the failures of a group that is down. */
export const startGroup: Operation<'startGroup'> = async (context, { group }, by) => {
  const { runtime } = context;
  const may = canStart(await currentState(runtime), group);
  if (!may.ok) throw refusal(may.error, { group });
  const { owner, failures } = may.value;
  if (owner === null && failures.length > 0) await cleanupGroup(context, { group }, by);
  return await setMode(context, { subject: { kind: 'group', group }, mode: 'online' }, by);
};

export const stopGroup: Operation<'stopGroup'> = async (context, { group }, by) => {
  const { runtime } = context;
  const may = canStop(await currentState(runtime), group);
  if (!may.ok) throw refusal(may.error, { group });
  return await setMode(context, { subject: { kind: 'group', group }, mode: 'standby' }, by);
};

export const restartGroup: Operation<'restartGroup'> = async ({ runtime }, { group }, by) => {
  const may = canRestart(await currentState(runtime), group);
  if (!may.ok) throw refusal(may.error, { group });
  const { epoch, definition, images } = may.value;
  const wanted = { definition, resources: namesOf(definition.resources), on: 'any' } as const;
  await requireNextStart(runtime, may.value, 'RESTART_UNSAFE', { wanted });
  const guard = { group, expectedEpoch: epoch };
  const renewal = images && ({ renewsImages: true } as const);
  const restart = { to: null, reason: 'restart', ...renewal } as const;
  await order(runtime, { kind: 'release', ...guard, ...restart, by }, { group });
  return answer(runtime, { epoch });
};

/** Stops the group first, and resolves when it is deleted. */
export const deleteGroup: Operation<'deleteGroup'> = async (context, { group, revisions }, by) => {
  const { runtime } = context;
  const state = await currentState(runtime);
  if (isDeleted(state, group)) return answer(runtime, null);
  const may = canStop(state, group);
  if (!may.ok) throw refusal(may.error, { group });
  const wanted = { groups: [], gone: [group], capacities: {}, prune: false, revisions };
  await apply(context, { ...wanted, dryRun: false, yes: true }, by);
  return answer(runtime, null);
};

/** The status of the group shows the result of the order. */
export const orderResource: Operation<'orderResource'> = async ({ runtime }, request, by) => {
  const { group, resource, verb } = request;
  const state = await currentState(runtime);
  if (verb === 'restart') refuseResourceRestart(state, group, resource);
  const known = groupOf(state, group);
  if (known !== null) {
    const affected = verb === 'restart' ? dependentsOf(known, resource) : [resource];
    const { definition } = known;
    const asked = verb === 'restart' ? holdersOfData(definition) : namesOf(servicesOf(definition));
    const services = asked.filter((name) => affected.includes(name));
    const wanted = { definition, resources: affected, on: 'owner' } as const;
    if (verb === 'restart')
      await requireNextStart(runtime, known, 'RESTART_UNSAFE', { services, wanted });
    else await requireNextStart(runtime, known, 'RELOAD_FAILED', { services });
  }
  await order(runtime, { kind: 'order-resource', ...request, by }, { group });
  const { epoch = 0, orders } = groupOf(stateOf(runtime), group) ?? {};
  return answer(runtime, { epoch, id: orders?.[resource]?.id ?? 0 });
};

export const cleanupGroup: Operation<'cleanupGroup'> = ({ runtime }, { group }, by) =>
  forgetFailures(runtime, { kind: 'group', group }, by);

export const acceptLateWrites: Operation<'acceptLateWrites'> = ({ runtime }, { group }, by) =>
  forgetFailures(runtime, { kind: 'late-writes', group }, by);

export const acceptData: Operation<'acceptData'> = (
  { runtime },
  { group, resource, empty, collation },
  by,
) =>
  order(runtime, {
    kind: 'accept-data',
    group,
    resource,
    mayBeEmpty: empty,
    ...(collation !== undefined && { collationOf: collation }),
    by,
  });

/** This answer commits nothing, so a majority must confirm the state that it rests on. */
async function needsNoMove(runtime: Runtime, group: string, to: string): Promise<boolean> {
  return (
    isAtOrBoundFor(stateOf(runtime), group, to) &&
    isAtOrBoundFor(await currentState(runtime), group, to)
  );
}

async function stay(runtime: Runtime, group: string, to: string, by: string) {
  const { owner: from = null, locationPreference } = groupOf(stateOf(runtime), group) ?? {};
  // The preference of an earlier move would take the group away again.
  if (locationPreference && locationPreference.node !== to)
    await order(runtime, { kind: 'clear-location-preference', group, by });
  return answer(runtime, { group, from, to });
}

/** A promotion first replays all WAL, so the primary must keep serving until little is left. */
function refuseBacklog(runtime: Runtime, group: string): void {
  const state = stateOf(runtime);
  const known = groupOf(state, group);
  if (known?.phase !== 'serving' || !known.definition.resources.some(isReplicated)) return;
  const view = viewOf(runtime);
  const reports = reportsByLeg(view, runtime.mirrors.reports());
  const detail = backlogText(mirrorStatuses({ state, view, reports }, known.definition));
  if (detail !== null) throw new HoldfastError('REPLICA_LAGS', { group, detail });
}

async function requireNextStart(
  runtime: Runtime,
  group: GroupState,
  code: ProblemCode,
  start?: NextStart,
): Promise<void> {
  const detail = await whyNoNextStart(runtime, group, start);
  if (detail !== null) throw new HoldfastError(code, { group: group.definition.group, detail });
}
