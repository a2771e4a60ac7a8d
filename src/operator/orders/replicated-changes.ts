/** Refuses the definitions of replicated databases that do not fit the committed state. */
import { servicesOf } from '../../cluster/data-past.ts';
import type { GroupDefinition } from '../../cluster/definition.ts';
import { isReplicated, legDevices, replicatedBelow } from '../../cluster/mirror.ts';
import { groupOf, memberOf } from '../../cluster/queries.ts';
import type { ClusterState } from '../../cluster/state.ts';
import { runDefinition } from '../../cluster/up-to.ts';
import type { Change } from '../../cluster/wanted/wanted.ts';
import { portClashes } from '../../config/replicated.ts';
import { HoldfastError } from '../../lib/error.ts';
import type { NodeId } from '../../lib/ids.ts';

/** @throws HoldfastError UNKNOWN_NODE, DUPLICATE_ADDRESS, SERVICE_RUNNING */
export function refuseUnfitReplicated(
  state: ClusterState,
  changes: readonly Pick<Change, 'command'>[],
): void {
  const commands = changes.map(({ command }) => command);
  const wanted = commands.flatMap((each) => (each.kind === 'define-group' ? each.definition : []));
  for (const definition of wanted) {
    refuseStrangers(state, definition);
    refuseOtherStorage(state, definition);
  }
  const names = new Set(wanted.map(({ group }) => group));
  const deleted = new Set(
    commands.flatMap((each) => (each.kind === 'delete-group' ? each.group : [])),
  );
  const kept = Object.values(state.groups)
    .map((group) => (group.pending ?? group).definition)
    .filter(({ group }) => !names.has(group) && !deleted.has(group));
  const clash = portClashes([...kept, ...wanted]).find(({ group }) => names.has(group));
  if (clash !== undefined)
    throw new HoldfastError('DUPLICATE_ADDRESS', { detail: `${clash.detail}; ${clash.remedy}` });
}

/** A node that has left the cluster may stay in `nodes`, so that the group can still be edited. */
function refuseStrangers(state: ClusterState, definition: GroupDefinition): void {
  const before = groupOf(state, definition.group)?.definition;
  const known = before === undefined ? [] : nodesOf(before);
  const node = nodesOf(definition).find((each) => !known.includes(each) && !memberOf(state, each));
  if (node !== undefined) throw new HoldfastError('UNKNOWN_NODE', { node });
}

function nodesOf({ resources }: GroupDefinition): readonly NodeId[] {
  return resources.filter(isReplicated).flatMap((resource) => [...legDevices(resource).keys()]);
}

/**
 * No edit moves data into or out of a `replicated` directory. The database would stop, and then refuse to start on the
 * new storage, because that lacks its last commits.
 */
function refuseOtherStorage(state: ClusterState, wanted: GroupDefinition): void {
  const group = groupOf(state, wanted.group);
  if (group?.owner == null) return;
  const [before, after] = [homesOf(runDefinition(group)), homesOf(wanted)];
  const [left] = before.difference(after);
  const [entered] = after.difference(before);
  if (left === undefined || entered === undefined) return;
  const detail = `${wanted.group} runs on ${left}, and its data would not move to ${entered}; first stop the group`;
  throw new HoldfastError('SERVICE_RUNNING', { detail });
}

function homesOf({ resources }: GroupDefinition): ReadonlySet<string> {
  const databases = servicesOf({ resources }).filter(({ type }) => type === 'postgresql');
  const homes = databases.map((database) => {
    const storage = replicatedBelow(database, resources);
    return storage ? `the replicated directory ${storage.parameters['directory']}` : 'a disk';
  });
  return new Set(homes);
}
