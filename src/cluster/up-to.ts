/**
 * Maintenance up to a resource: the group runs only that resource and what it needs, so that an operator can repair
 * the data. An epoch keeps the list of resources with which it began. So each change of the list takes a new epoch.
 *
 * The resources that fence always run. The earlier owners are thus locked out as in any other epoch (P2).
 */
import { type GroupDefinition, isDisk } from './definition.ts';
import { withNeeds } from './dependencies.ts';
import type { GroupState } from './state.ts';

const FENCING: readonly string[] = ['volume', 'power-fence'];

/** The resource up to which the owner runs the group. Undefined: it runs all of it, or there is no owner. */
export function runsUpTo({ owner, epochUpTo }: GroupState): string | undefined {
  return owner === null ? undefined : epochUpTo;
}

/** The definition with only the resources that the owner runs, in their order. */
export function runDefinition(group: GroupState): GroupDefinition {
  return definitionUpTo(group.definition, runsUpTo(group));
}

/** The part of the definition that runs in a maintenance up to `last`. Without `last`, it is all of it. */
export function definitionUpTo(
  definition: GroupDefinition,
  last: string | undefined,
): GroupDefinition {
  const { resources } = definition;
  if (last === undefined) return definition;
  // A disk may lie beyond the resource, as an image on its mount does.
  const fences = resources
    .filter((resource) => isDisk(resource) || FENCING.includes(resource.type))
    .map(({ name }) => name)
    .filter((name) => !withNeeds(resources, [name]).some((resource) => resource.name === last));
  return { ...definition, resources: withNeeds(resources, [last, ...fences]) };
}
