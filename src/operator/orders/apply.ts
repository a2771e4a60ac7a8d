/** `show`, `apply` and `rollback`. The last two work out the changes, check all of them, and commit them in order. */
import { formerDefinitions } from '../../cluster/edit.ts';
import { groupOf, revisionsOf } from '../../cluster/queries.ts';
import type { ClusterState } from '../../cluster/state.ts';
import { volumeOf } from '../../cluster/volume-queries.ts';
import {
  isInEffect,
  namesIn,
  type Revisions,
  revisionOf,
  withGuard,
} from '../../cluster/wanted/revisions.ts';
import { type Change, changesFor } from '../../cluster/wanted/wanted.ts';
import { usedDisksOf, withKeptIdentity } from '../../config/kept-identity.ts';
import { withKeptSyncOption } from '../../config/kept-sync.ts';
import { shownEntry, shownFile, shownNames } from '../../config/shown.ts';
import type { Runtime } from '../../daemon/runtime.ts';
import { HoldfastError, hasCode } from '../../lib/error.ts';
import type { GroupId } from '../../lib/ids.ts';
import { parseAddress } from '../../mesh/address.ts';
import type { RequestOf } from '../api/operator.ts';
import {
  answer,
  askNode,
  type Operation,
  type OperatorContext,
  READ_LIMIT_MS,
  stateOf,
} from '../context.ts';
import { mapInSlices } from '../in-slices.ts';
import { groupsThatAreDown } from '../status/status.ts';
import { refuseImpossible, refuseSecondNames } from './impossible-changes.ts';
import { changeInterconnect } from './interconnect-change.ts';
import { checkInterconnects, checkOwnersLegs } from './mirror-commands.ts';
import { setMode } from './modes.ts';
import { currentState, order } from './order.ts';
import { refuseUnfitReplicated } from './replicated-changes.ts';
import { refuseStale } from './stale-changes.ts';
import { refuseUnsafeChanges } from './unsafe-changes.ts';

/** A group must stop before it is deleted. If it takes longer, the operator repeats the command. */
const STOP_LIMIT_MS = 12_000;
/** Each batch waits for a leader that is busy with the groups of the last one. */
const COMMITTED_AT_ONCE = 256;
/** A node applies a batch in one turn of its loop. Each new group gets four times the time that it may need there. */
const MS_FOR_EACH_GROUP = 16;

type Guarded = Pick<RequestOf<'apply'>, 'revisions' | 'dryRun'>;

export const apply: Operation<'apply'> = async (context, request, by) => {
  const concernsAny = request.groups.length + request.gone.length > 0 || request.volumes;
  if (concernsAny || request.prune) await catchUp(context.runtime, request);
  const state = stateOf(context.runtime);
  const groups = request.groups.map((wanted) => {
    const committed = groupOf(state, wanted.group);
    const used = usedDisksOf(committed);
    const resources = wanted.resources.map((resource) => withKeptIdentity(resource, used));
    return withKeptSyncOption({ ...wanted, resources }, committed?.definition);
  });
  const volumes = request.volumes?.map((wanted) => {
    const committed = volumeOf(state, wanted.volume)?.definition.disk;
    return { ...wanted, disk: withKeptIdentity(wanted.disk, committed ? [committed] : []) };
  });
  return await applyExactly(context, { ...request, groups, ...(volumes && { volumes }) }, by);
};

/** It is no GET, because a read-only user may see neither the values nor a digest of them. */
export const show: Operation<'show'> = async ({ runtime }, { name }) => {
  const isCurrent = await runtime.confirmRead(READ_LIMIT_MS);
  const state = stateOf(runtime);
  const entries = await mapInSlices(
    shownNames(state, name),
    (each) => shownEntry(state, each),
    () => runtime.world.clock.after(0),
  );
  return { ...answer(runtime, shownFile(entries, name)), stale: !isCurrent };
};

/**
 * The revisions may come from a node that is ahead of this one, and those of a dry run must not be out of date already.
 * A dry run that has no revisions to compare answers even without a majority.
 */
async function catchUp(runtime: Runtime, { revisions, dryRun }: Guarded): Promise<void> {
  if (revisions !== undefined) await currentState(runtime);
  else if (dryRun && runtime.driver.raft.leader !== null) await runtime.confirmRead(READ_LIMIT_MS);
}

const applyExactly: Operation<'apply'> = async (context, request, by) => {
  const { runtime } = context;
  for (const own of Object.values(request.addresses ?? {}))
    Object.values(own).forEach(parseAddress);
  const seen = stateOf(runtime);
  const planned = plan(runtime, request, by);
  const revisions = await revisionsIn(runtime, seen, request, planned);
  refuseStale(seen, request, planned);
  await refuseImpossible(runtime, seen, planned);
  refuseUnfitReplicated(stateOf(runtime), planned);
  await refuseSecondNames(
    context,
    planned.map(({ command }) => command),
  );
  await refuseUnsafeChanges(runtime, planned);
  for (const { definitions } of planned)
    if (definitions) {
      checkInterconnects(
        definitions.after,
        request.interconnects ?? runtime.driver.config.interconnects,
      );
      await checkOwnersLegs(
        { ask: (node, question) => askNode(runtime, node, question) },
        stateOf(runtime),
        definitions.after,
      );
    }
  const changes = planned.map(({ command: _command, takesFrom: _takesFrom, ...change }) => change);
  if (request.dryRun) return answer(runtime, { changes, done: false, revisions });
  const groups = changes.filter(({ interrupts }) => interrupts).map(({ name }) => name);
  if (groups.length > 0 && !request.yes) throw new HoldfastError('WOULD_INTERRUPT', { groups });
  const isForced = request.cutOff === true;
  const made: string[] = [];
  const refuseOvertaken = (change: Change) =>
    refuseStale(stateOf(runtime), request, [change], made);
  const make = async (change: Change): Promise<void> => {
    const { subject, name, what, interrupts, takesFrom = [] } = change;
    const command = request.revisions ? withGuard(seen, change) : change.command;
    for (const giver of takesFrom) await awaitNewDefinition(runtime, giver);
    refuseOvertaken(change);
    if (what === 'delete' && interrupts) {
      await (subject === 'group' ? stop : unmount)(context, name, by);
      made.push(`stopped ${name}`);
    }
    const commit = () => order(runtime, command);
    try {
      if (command.kind !== 'set-interconnect') await commit();
      else await changeInterconnect(runtime, { command, isForced, commit });
    } catch (error) {
      // The log has put another edit first. It may be the same one.
      if (!hasCode(error, 'REVISION_MISMATCH', 'UNKNOWN_GROUP', 'UNKNOWN_VOLUME')) throw error;
      await currentState(runtime);
      refuseOvertaken(change);
      if (!isInEffect(stateOf(runtime), change)) throw error;
    }
    made.push(`${what}d ${name}`);
  };
  const { electionTimeoutMs } = runtime.driver.config.timeouts;
  const most = Math.min(COMMITTED_AT_ONCE, electionTimeoutMs / MS_FOR_EACH_GROUP);
  for (const batch of batchesOf(planned, most)) await Promise.all(batch.map(make));
  return answer(runtime, { changes, done: true });
};

/** Only an edit in place depends on whether its group is served, and that question is costly. */
function plan(runtime: Runtime, request: RequestOf<'apply'>, by: string): readonly Change[] {
  const changes = changesFor(stateOf(runtime), request, by);
  const down = changes.some(({ edit }) => edit !== undefined) ? groupsThatAreDown(runtime) : [];
  const isAnyDown = changes.some(({ name, edit }) => edit !== undefined && down.includes(name));
  return isAnyDown ? changesFor(stateOf(runtime), request, by, down) : changes;
}

/** For a dry run, and to compute in slices the digests that `refuseStale` compares. */
async function revisionsIn(
  runtime: Runtime,
  state: ClusterState,
  request: RequestOf<'apply'>,
  changes: readonly Change[],
): Promise<Revisions> {
  const entries = await mapInSlices(
    request.dryRun || request.revisions ? namesIn(request, changes) : [],
    (name) => [name, revisionOf(state, name)] as const,
    () => runtime.world.clock.after(0),
  );
  return Object.fromEntries(entries);
}

/** Without a revision, it takes the one before the current one, or the last one of a deleted group. */
export const rollback: Operation<'rollback'> = async (
  context,
  { group, revision, ...safety },
  by,
) => {
  const { runtime } = context;
  await catchUp(runtime, safety);
  const known = revisionsOf(stateOf(runtime), group);
  const current = groupOf(stateOf(runtime), group);
  if (known.length === 0) throw new HoldfastError('UNKNOWN_GROUP', { group });
  const found = known.findLast((candidate) =>
    revision === null
      ? candidate.revision < (current?.revision ?? Infinity)
      : candidate.revision === revision,
  );
  if (found === undefined) {
    throw new HoldfastError('REVISION_UNKNOWN', {
      group,
      revision: revision ?? 'an earlier one',
    });
  }
  const wanted = { groups: [found.definition], gone: [], capacities: {}, prune: false };
  return await applyExactly(context, { ...wanted, ...safety }, by);
};

/** A group keeps its old claims until it has stopped. */
async function awaitNewDefinition(runtime: Runtime, group: GroupId): Promise<void> {
  const isInForce = (): boolean => {
    const known = groupOf(stateOf(runtime), group);
    return known === null || (known.pending === null && formerDefinitions(known).length === 0);
  };
  if (await runtime.until(isInForce, STOP_LIMIT_MS)) return;
  const detail = `${group} has not yet stopped for its new definition; repeat the command`;
  throw new HoldfastError('GROUP_OWNED', { group, detail });
}

async function unmount(context: OperatorContext, volume: string, by: string): Promise<void> {
  const { runtime } = context;
  await setMode(context, { subject: { kind: 'volume', volume }, mode: 'standby' }, by);
  if (await runtime.until(() => !volumeOf(stateOf(runtime), volume)?.members.length, STOP_LIMIT_MS))
    return;
  const detail = `${volume} is in standby, but not yet unmounted everywhere; repeat the command`;
  throw new HoldfastError('VOLUME_IN_USE', { volume, detail });
}

async function stop(context: OperatorContext, group: GroupId, by: string): Promise<void> {
  const { runtime } = context;
  await setMode(context, { subject: { kind: 'group', group }, mode: 'standby' }, by);
  const isDown = (): boolean => {
    const known = groupOf(stateOf(runtime), group);
    return known === null || (known.owner === null && known.unfinished.length === 0);
  };
  if (await runtime.until(isDown, STOP_LIMIT_MS)) return;
  const detail = `${group} is stopping, but the stop is not confirmed yet; repeat the command`;
  throw new HoldfastError('GROUP_OWNED', { group, detail });
}

/** New groups may be committed in any order, so they share writes. Each other change is a batch of its own. */
function batchesOf(changes: readonly Change[], most: number): readonly (readonly Change[])[] {
  const isNewGroup = ({ subject, what }: Change) => subject === 'group' && what === 'create';
  const batches: Change[][] = [];
  for (const change of changes) {
    const last = batches.at(-1);
    if (last?.[0] && last.length < most && isNewGroup(last[0]) && isNewGroup(change))
      last.push(change);
    else batches.push([change]);
  }
  return batches;
}
