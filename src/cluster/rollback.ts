/**
 * Takes an edit back that has not worked. While an owner changes a serving group in place, the state keeps the last
 * definition that has served: the *proven* one. The group returns to it in two cases:
 *
 * - The owner reports that a critical resource fails with the new definition.
 * - The group loses its owner before that owner has reported a success.
 *
 * So no other node starts a definition that has not served, and the standbys check the proven one. The exception is a
 * new program, which may have converted the data (`new-programs.ts`). It enters the proven definition with its edit.
 * A group that is down has nothing to protect. It takes a new definition for good, so that an operator can repair it.
 * A rollback restores only the resources. It never touches the storage, because no edit in place does.
 */
import { isEqual } from '../lib/equal.ts';
import type { ResourceFailure } from './command.ts';
import { withDataOfRollback } from './data-past.ts';
import type { GroupDefinition } from './definition.ts';
import { namesOf } from './dependencies.ts';
import { withProvenAddresses } from './new-addresses.ts';
import { newProgramsOf, wayBack } from './new-programs.ts';
import { FORMER_LIMIT, type GroupState } from './state.ts';

/** Whether the group's resources have changed since the last definition that has served. */
export function isUnproven(group: GroupState): boolean {
  return differsFromProven(group) || group.edit?.newPrograms !== undefined;
}

function differsFromProven({ edit, definition }: GroupState): boolean {
  return edit !== undefined && !isEqual(edit.proven.resources, definition.resources);
}

/** What a rollback of the edit to `definition` would return to. `isForGood`: see `takesEditForGood`. */
export function rollbackFor(
  { edit, definition: present }: GroupState,
  definition: GroupDefinition,
  isForGood: boolean,
): Pick<NonNullable<GroupState['edit']>, 'proven' | 'newPrograms'> {
  const proven = edit?.proven ?? present;
  const untried = [...(edit?.newPrograms ?? []), ...newProgramsOf(proven, definition)];
  const newPrograms = namesOf(definition.resources).filter((name) => untried.includes(name));
  const resources = isForGood ? definition.resources : wayBack(proven, definition);
  return { proven: { ...definition, resources }, ...(newPrograms.length > 0 && { newPrograms }) };
}

/** The definition that a new owner would start. */
export function nextOwnersDefinition(group: GroupState): GroupDefinition {
  const { edit, definition } = group;
  return edit?.rollsBack ? { ...definition, resources: edit.proven.resources } : definition;
}

export function wouldRollBack(group: GroupState): boolean {
  return group.edit?.rollsBack === true && differsFromProven(group);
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
  const names = namesOf(definition.resources);
  const { newPrograms } = edit;
  const restored: GroupState = {
    ...group,
    definition,
    revision: revision + 1,
    edit: {
      ...edit,
      // With new programs, the proven definition is none of the former ones, so the list grows.
      former: [...others, group.definition].slice(
        newPrograms ? -FORMER_LIMIT : -edit.former.length,
      ),
      failure: null,
    },
    failedEdit: { revision, failure, isRolledBack: true, ...(newPrograms && { newPrograms }) },
    unmanaged: group.unmanaged.filter((name) => names.includes(name)),
  };
  return withDataOfRollback(withProvenAddresses(group, restored));
}

/** Follows the words "rolled back". Empty if the rollback takes the whole edit back. */
export function exceptFor({
  newPrograms,
}: {
  readonly newPrograms?: readonly string[] | undefined;
}): string {
  return newPrograms ? `, except for the new program of ${newPrograms.join(' and ')}` : '';
}
