/**
 * Takes an edit back that has not worked. While an owner changes a serving group in place, the state keeps the last
 * definition that has served: the *proven* one. The group returns to it in two cases:
 *
 * - The owner reports that a critical resource fails with the new definition.
 * - The group loses its owner before that owner has reported a success.
 *
 * So no other node ever starts a definition that has not served, and the standbys check the proven one.
 * A group that is down has nothing to protect. It takes a new definition for good, so that an operator can repair it.
 * A rollback restores only the resources. It never touches the storage, because no edit in place does.
 */
import { isEqual } from '../lib/equal.ts';
import type { ResourceFailure } from './command.ts';
import { withDataOfRollback } from './data-past.ts';
import type { GroupDefinition } from './definition.ts';
import { withProvenAddresses } from './new-addresses.ts';
import type { GroupState } from './state.ts';

/** Whether the group's resources have changed since the last definition that has served. */
export function isUnproven({ edit, definition }: GroupState): boolean {
  return edit !== undefined && !isEqual(edit.proven.resources, definition.resources);
}

/** The definition that a new owner would start. */
export function nextOwnersDefinition(group: GroupState): GroupDefinition {
  const { edit, definition } = group;
  return edit?.rollsBack ? { ...definition, resources: edit.proven.resources } : definition;
}

export function wouldRollBack(group: GroupState): boolean {
  return group.edit?.rollsBack === true && isUnproven(group);
}

/**
 * Whether a further edit would be kept even if it fails. `isDown`: the owner does not serve the group.
 * A group that is down only for an open edit, or for its rollback, still has a definition to return to.
 */
export function takesEditForGood(group: GroupState, isDown: boolean): boolean {
  const { phase, edit, failedEdit, failures } = group;
  if (phase !== 'serving' && phase !== 'taking-over') return true;
  const isRollbackOpen = failedEdit?.isRolledBack === true && edit !== undefined;
  const isReturning =
    isRollbackOpen && edit.failure === null && (phase === 'serving' || failures.length === 0);
  return (isDown || phase !== 'serving') && !wouldRollBack(group) && !isReturning;
}

/** `failure` null: the group has lost its owner. Does nothing unless `wouldRollBack`. */
export function rolledBack(group: GroupState, failure: ResourceFailure | null = null): GroupState {
  const { edit, revision } = group;
  if (edit === undefined || !wouldRollBack(group)) return group;
  const definition = nextOwnersDefinition(group);
  // The resources of the failed definition may still run. The proven one is no former definition any more.
  const others = edit.former.filter(({ resources }) => !isEqual(resources, definition.resources));
  const names = definition.resources.map(({ name }) => name);
  const restored: GroupState = {
    ...group,
    definition,
    revision: revision + 1,
    edit: {
      ...edit,
      former: [...others, group.definition].slice(-edit.former.length),
      failure: null,
    },
    failedEdit: { revision, failure, isRolledBack: true },
    unmanaged: group.unmanaged.filter((name) => names.includes(name)),
  };
  return withDataOfRollback(withProvenAddresses(group, restored));
}
