/** Changes within an epoch: the owner reports an edit or abandons a resource; an operator restarts or reloads one. */
import { acceptGroup, clipped, type GroupRule, refuse } from './apply-result.ts';
import type { ResourceFailure } from './command.ts';
import { withNeeds } from './dependencies.ts';
import { formerDefinitions, STORAGE_TYPES, withoutEdit } from './edit.ts';
import { withoutAddedAddresses } from './new-addresses.ts';
import { lookup, modeOf, unmanagedIn } from './queries.ts';
import type { ClusterState, GroupState } from './state.ts';
import { runDefinition } from './up-to.ts';

/** A report about an older revision changes nothing, because the owner will report the newer one too. */
export const edited: GroupRule<'edited'> = (state, group, command) => {
  const { node, revision, failure, hasLeftovers } = command;
  if (group.owner !== node) return refuse('NOT_OWNER', `${node} does not own ${command.group}`);
  if (group.edit === undefined || group.revision !== revision) return acceptGroup(state, group);
  if (failure === null) {
    const line = { event: 'edited', node, detail: `revision ${revision} is in force` } as const;
    return acceptGroup(state, withoutAddedAddresses(withoutEdit(group)), line);
  }
  const former = hasLeftovers ? group.edit.former : [];
  const edit = { ...group.edit, former, failure: shortened(failure) };
  const detail = `revision ${revision} has failed: ${failureText(failure)}`;
  const line = { event: 'edited', node, detail } as const;
  return acceptGroup(state, { ...group, edit }, group.edit.failure === null ? line : undefined);
};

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
  const isConfirmation = verb === 'restart' && wasAbandonedEarlier(group, resource);
  // An edit may have made the abandoned resource critical, and the start of the group then waits for this order.
  if (group.phase !== 'serving' && !(isConfirmation && group.phase === 'taking-over'))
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
  const reclaimed = isConfirmation ? withoutAbandoned(group, resource) : group;
  return acceptGroup(state, { ...reclaimed, orders }, line);
};

/** Entries of resources that the group no longer has are dropped, which bounds the table. */
export const abandon: GroupRule<'abandon'> = (state, group, { node, resource, ...command }) => {
  if (group.owner !== node) return refuse('NOT_OWNER', `${node} does not own ${command.group}`);
  const names = [group.definition, ...formerDefinitions(group)]
    .flatMap(({ resources }) => resources)
    .map(({ name }) => name);
  const others = Object.entries(group.abandoned ?? {}).filter(([name]) => names.includes(name));
  const abandoned = { ...Object.fromEntries(others), [resource]: { node, epoch: group.epoch } };
  const line = { event: 'abandoned', node, detail: resource } as const;
  return acceptGroup(state, { ...group, abandoned }, line);
};

/**
 * With a restart, the operator confirms that the abandoned instance is gone. An order in the epoch that abandons the
 * resource confirms nothing, because the operator cannot have known of it.
 */
function wasAbandonedEarlier({ abandoned = {}, epoch }: GroupState, resource: string): boolean {
  return (lookup(abandoned, resource)?.epoch ?? epoch) < epoch;
}

function withoutAbandoned({ abandoned = {}, ...rest }: GroupState, resource: string): GroupState {
  const kept = Object.entries(abandoned).filter(([name]) => name !== resource);
  return kept.length === 0 ? rest : { ...rest, abandoned: Object.fromEntries(kept) };
}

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
