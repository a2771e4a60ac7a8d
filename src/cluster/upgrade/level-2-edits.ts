/**
 * The rules of feature level 2 for edits and optional resources. A log of that level must replay to the same state. No
 * daemon of this release proposes `abandon`, or obeys it.
 *
 * An edit that was left open at that level is never rolled back, because parts of it may have served for months. Nor
 * can it count as proven, because the next owner would then fail on an addition that has never worked. So the state
 * keeps such an edit as it is, and `../open-edit.ts` presents it in the terms of the current level.
 */
import { acceptGroup, type GroupRule, refuse } from '../apply/result.ts';
import type { ResourceFailure } from '../command.ts';
import { optionalIn } from '../critical.ts';
import { servicesOf } from '../data-past.ts';
import { type ResourceDefinition, STORAGE_TYPES } from '../definition.ts';
import { namesOf, withNeeds } from '../dependencies.ts';
import { formerDefinitions } from '../edit.ts';
import { lookup } from '../queries.ts';
import type { GroupState } from '../state.ts';

type Edit = NonNullable<GroupState['edit']>;

/**
 * The resources that such an edit has added, and that the group can do without: they replace nothing, and no other
 * critical resource needs them. A new owner only retries them.
 */
export function newcomersOf(
  { definition: { resources } }: GroupState,
  edit: Edit,
): readonly string[] {
  const proven = edit.proven.resources;
  const provenOptional = optionalIn(proven);
  const removed = proven.filter(
    ({ name }) => !namesOf(resources).includes(name) && !provenOptional.includes(name),
  );
  const optional = optionalIn(resources);
  const established = resources.filter((resource) => {
    const { name, type } = resource;
    if (optional.includes(name)) return false;
    const isKnown = namesOf(proven).includes(name) && !provenOptional.includes(name);
    return (
      isKnown || STORAGE_TYPES.includes(type) || removed.some((old) => mayReplace(resource, old))
    );
  });
  const needed = withNeeds(resources, namesOf(established));
  return namesOf(resources.filter((resource) => !needed.includes(resource)));
}

/** The failure of such an edit, if the group cannot serve without that resource. It outlasts the epoch. */
export function fatalFailureOf(group: GroupState, edit: Edit): ResourceFailure | null {
  const { failure } = edit;
  // A start falls back on the probe that has worked.
  if (failure === null || failure.code === 'PROBE_UNPROVEN') return null;
  const isDefined = namesOf(group.definition.resources).includes(failure.resource);
  return isDefined && !newcomersOf(group, edit).includes(failure.resource) ? failure : null;
}

/** Entries of resources that the group no longer has are dropped, which bounds the table. */
export const abandon: GroupRule<'abandon'> = (state, group, { node, resource, ...command }) => {
  if (group.owner !== node) return refuse('NOT_OWNER', `${node} does not own ${command.group}`);
  const names = namesOf(
    [group.definition, ...formerDefinitions(group)].flatMap(({ resources }) => resources),
  );
  const others = Object.entries(group.abandoned ?? {}).filter(([name]) => names.includes(name));
  const abandoned = { ...Object.fromEntries(others), [resource]: { node, epoch: group.epoch } };
  const line = { event: 'abandoned', node, detail: resource } as const;
  return acceptGroup(state, { ...group, abandoned }, line);
};

/** The group after the restart of a resource. Null: no earlier epoch has abandoned that resource. */
export function reclaimed(
  { abandoned = {}, ...rest }: GroupState,
  resource: string,
): GroupState | null {
  if ((lookup(abandoned, resource)?.epoch ?? rest.epoch) >= rest.epoch) return null;
  const kept = Object.entries(abandoned).filter(([name]) => name !== resource);
  return kept.length === 0 ? rest : { ...rest, abandoned: Object.fromEntries(kept) };
}

/** Whether an added resource takes the place of one that the same edit removes, as after a change of its name. */
function mayReplace(added: ResourceDefinition, removed: ResourceDefinition): boolean {
  if (added.type === removed.type) return true;
  const pair = [added, removed];
  return (
    servicesOf({ resources: pair }).length > 0 && pair.every(({ type }) => type !== 'floating-ip')
  );
}
