/** `apply` and `rollback`: they work out the changes, check all of them, and then commit them in order. */
import { formerDefinitions } from '../../cluster/edit.ts';
import { groupOf, revisionsOf } from '../../cluster/queries.ts';
import { volumeOf } from '../../cluster/volume-queries.ts';
import { type Change, changesFor } from '../../cluster/wanted/wanted.ts';
import { withKeptSyncOption } from '../../config/kept-sync.ts';
import type { Runtime } from '../../daemon/runtime.ts';
import { HoldfastError } from '../../lib/error.ts';
import type { GroupId } from '../../lib/ids.ts';
import { parseAddress } from '../../mesh/address.ts';
import { answer, askNode, type Operation, type OperatorContext, stateOf } from '../context.ts';
import { groupsThatAreDown } from '../status/status.ts';
import { refuseImpossible, refuseSecondNames } from './impossible-changes.ts';
import { changeInterconnect } from './interconnect-change.ts';
import { checkInterconnects, checkOwnersLegs } from './mirror-commands.ts';
import { setMode } from './modes.ts';
import { order } from './order.ts';
import { refuseUnfitReplicated } from './replicated-changes.ts';
import { refuseUnsafeChanges } from './unsafe-changes.ts';

/** A group must stop before it is deleted. If it takes longer, the operator repeats the command. */
const STOP_LIMIT_MS = 12_000;
/** Each batch waits for a leader that is busy with the groups of the last one. */
const COMMITTED_AT_ONCE = 256;

export const apply: Operation<'apply'> = (context, request, by) => {
  const groups = request.groups.map((wanted) =>
    withKeptSyncOption(wanted, groupOf(stateOf(context.runtime), wanted.group)?.definition),
  );
  return applyExactly(context, { ...request, groups }, by);
};

const applyExactly: Operation<'apply'> = async (context, request, by) => {
  const { runtime } = context;
  for (const own of Object.values(request.addresses ?? {}))
    Object.values(own).forEach(parseAddress);
  const editsAny = request.groups.some(({ group }) => groupOf(stateOf(runtime), group) !== null);
  const down = editsAny ? groupsThatAreDown(runtime) : [];
  const planned = changesFor(stateOf(runtime), request, by, down);
  await refuseImpossible(runtime, planned);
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
  if (request.dryRun) return answer(runtime, { changes, done: false });
  const groups = changes.filter(({ interrupts }) => interrupts).map(({ name }) => name);
  if (groups.length > 0 && !request.yes) throw new HoldfastError('WOULD_INTERRUPT', { groups });
  const isForced = request.cutOff === true;
  const make = async ({ name, interrupts, command, takesFrom = [] }: Change): Promise<void> => {
    for (const giver of takesFrom) await awaitNewDefinition(runtime, giver);
    if (command.kind === 'delete-group' && interrupts) await stop(context, name, by);
    if (command.kind === 'delete-volume' && interrupts) await unmount(context, name, by);
    const commit = () => order(runtime, command);
    if (command.kind !== 'set-interconnect') await commit();
    else await changeInterconnect(runtime, { command, isForced, commit });
  };
  for (const batch of batchesOf(planned)) await Promise.all(batch.map(make));
  return answer(runtime, { changes, done: true });
};

/** Without a revision, it takes the one before the current one, or the last one of a deleted group. */
export const rollback: Operation<'rollback'> = async (
  context,
  { group, revision, dryRun, yes },
  by,
) => {
  const { runtime } = context;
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
  return await applyExactly(context, { ...wanted, dryRun, yes }, by);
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
function batchesOf(changes: readonly Change[]): readonly (readonly Change[])[] {
  const isNewGroup = ({ subject, what }: Change) => subject === 'group' && what === 'create';
  const batches: Change[][] = [];
  for (const change of changes) {
    const last = batches.at(-1);
    if (last?.[0] && last.length < COMMITTED_AT_ONCE && isNewGroup(last[0]) && isNewGroup(change))
      last.push(change);
    else batches.push([change]);
  }
  return batches;
}
