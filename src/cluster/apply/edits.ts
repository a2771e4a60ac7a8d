/** Changes within an epoch: the owner reports an edit; an operator restarts or reloads a resource. */

import type { ResourceFailure } from '../command.ts';
import { optionalIn } from '../critical.ts';
import { STORAGE_TYPES } from '../definition.ts';
import { withNeeds } from '../dependencies.ts';
import { withoutEdit } from '../edit.ts';
import { withoutAddedAddresses } from '../new-addresses.ts';
import { lookup, modeOf, unmanagedIn } from '../queries.ts';
import { exceptFor, rolledBack, wouldRollBack } from '../rollback.ts';
import type { ClusterState, GroupState } from '../state.ts';
import { runDefinition } from '../up-to.ts';
import { reclaimed } from '../upgrade/level-2-edits.ts';
import { withRenewedImages } from './images.ts';
import { acceptGroup, clipped, type GroupRule, refuse } from './result.ts';

/** A report about an older revision changes nothing, because the owner will report the newer one too. */
export const edited: GroupRule<'edited'> = (state, group, command) => {
  const { node, revision, hasLeftovers } = command;
  const { edit } = group;
  if (group.owner !== node) return refuse('NOT_OWNER', `${node} does not own ${command.group}`);
  if (edit === undefined || group.revision !== revision) return acceptGroup(state, group);
  const lineWith = (news: string) =>
    ({ event: 'edited', node, detail: `revision ${revision} ${news}` }) as const;
  const completed = withoutAddedAddresses(withoutEdit(group));
  if (command.failure === null)
    return acceptGroup(state, completed, lineWith(`is in force${remarkOnRollback(group)}`));
  const failure = shortened(command.failure);
  const text = failureText(command.failure);
  if (
    edit.rollsBack &&
    !hasLeftovers &&
    optionalIn(group.definition.resources).includes(failure.resource)
  ) {
    const failedEdit = group.failedEdit ?? { revision, failure, isRolledBack: false };
    return acceptGroup(
      state,
      { ...completed, failedEdit },
      lineWith(`is in force, without ${text}`),
    );
  }
  if (wouldRollBack(group))
    return acceptGroup(
      state,
      rolledBack(group, failure),
      lineWith(`has failed, and is rolled back${exceptFor(edit)}: ${text}`),
    );
  const failed = { ...group, edit: { ...edit, former: hasLeftovers ? edit.former : [], failure } };
  return acceptGroup(
    state,
    failed,
    edit.failure === null ? lineWith(`has failed: ${text}`) : undefined,
  );
};

/** The entry that has taken the owner away had no line left for this. */
function remarkOnRollback({ failedEdit }: GroupState): string {
  if (failedEdit?.failure !== null) return '';
  const outcome = `rolled back${exceptFor(failedEdit)}`;
  return `; revision ${failedEdit.revision} was ${outcome}, because the group lost its owner during that edit`;
}

/** The order replaces the last one for this resource, and ends with the epoch. */
export const orderResource: GroupRule<'order-resource'> = (state, group, command) => {
  const { group: name, resource, verb, by } = command;
  const { resources } = runDefinition(group);
  const names = resources.map((known) => known.name);
  if (!names.includes(resource)) {
    const detail = `group ${name} runs no resource ${resource}; it has ${names.join(', ') || 'none'}`;
    return refuse('UNKNOWN_RESOURCE', detail);
  }
  if (modeOf(state, group) === 'standby') return refuse('GROUP_STANDBY', `group ${name}`);
  const confirmed = verb === 'restart' ? reclaimed(group, resource) : null;
  if (group.phase !== 'serving' && !(confirmed !== null && group.phase === 'taking-over'))
    return refuse('WRONG_PHASE', `group ${name} is not served`);
  const affected = verb === 'restart' ? dependentsOf(group, resource) : [resource];
  const storage = resources.find(
    (known) => affected.includes(known.name) && STORAGE_TYPES.includes(known.type),
  );
  if (storage !== undefined && verb === 'restart')
    return refuse('STORAGE_NEEDS_EPOCH', `${storage.name} of ${name} is a ${storage.type}`);
  const unmanaged = firstUnmanaged(state, group, affected);
  if (unmanaged !== undefined) return refuse('IN_MAINTENANCE', `${unmanaged} of ${name}`);
  const id = Math.max(0, ...Object.values(group.orders ?? {}).map((order) => order.id)) + 1;
  const others = Object.entries(group.orders ?? {}).filter(([known]) => names.includes(known));
  const order = { id, verb, isDone: false, failure: null };
  const orders = { ...Object.fromEntries(others), [resource]: order };
  const detail = `${verb} of ${resource}, by ${by}`;
  const line = { event: 'ordered', node: group.owner, detail } as const;
  const ordered = withRenewedImages(confirmed ?? group, verb === 'restart' ? [resource] : []);
  return acceptGroup(state, { ...ordered, orders }, line);
};

export const orderDone: GroupRule<'order-done'> = (state, group, { resource, id, failure }) => {
  const order = lookup(group.orders ?? {}, resource);
  if (order?.id !== id || order.isDone) return acceptGroup(state, group);
  const done = { ...order, isDone: true, failure: failure && shortened(failure) };
  return acceptGroup(state, { ...group, orders: { ...group.orders, [resource]: done } });
};

/** The resource and all that need it, directly or through others. */
export function dependentsOf({ definition }: GroupState, resource: string): readonly string[] {
  const { resources } = definition;
  return resources
    .map(({ name }) => name)
    .filter((name) => withNeeds(resources, [name]).some((need) => need.name === resource));
}

export function firstUnmanaged(state: ClusterState, group: GroupState, names: readonly string[]) {
  return unmanagedIn(state, group).find((name) => names.includes(name));
}

export function failureText({ resource, code, detail }: ResourceFailure): string {
  return `${resource}: ${code}${detail && ` (${detail})`}`;
}

function shortened(failure: ResourceFailure): ResourceFailure {
  return { ...failure, detail: clipped(failure.detail) };
}
