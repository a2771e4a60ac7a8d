/**
 * The list of a group is its order: a resource starts after those before it. Storage and network cannot depend on
 * each other, so they start at the same time. `needs` replaces this default, and names only earlier resources.
 */
import type { ResourceDefinition } from '../cluster/definition.ts';
import { withNeeds } from '../cluster/dependencies.ts';
import { isWithin } from '../linux/mounts.ts';
import { classOf, MANIFESTS } from '../resources/manifests.ts';
import { mountPointOf } from '../resources/storage/below.ts';

type Resource = Pick<ResourceDefinition, 'type' | 'parameters'>;

/** `written` is the key `needs`. It cannot free a resource from what it lies on, or from the mounts around it. */
export function needsOf(
  resource: Resource,
  earlier: readonly ResourceDefinition[],
  written: readonly string[] = nearest(resource, earlier),
): readonly string[] {
  const around = earlier
    .filter((candidate) => liesInside(resource, candidate))
    .map(({ name }) => name);
  return [...new Set([...written, ...referencesOf(resource), ...around])];
}

export function referencesOf({ type, parameters }: Resource): readonly string[] {
  const keys = Object.keys(MANIFESTS.get(type)?.refersTo ?? {});
  return keys.flatMap((key) => parameters[key] ?? []).map(String);
}

/** Both are mounts, and the second one would hide the first if it came later. */
export function liesInside(inner: Resource, outer: Resource): boolean {
  const within = mountPointOf(inner);
  const around = within === null ? null : mountPointOf(outer);
  return within !== null && around !== null && within !== around && isWithin(within, around);
}

/** Leaves out the resources that the others bring along. */
function nearest(resource: Resource, earlier: readonly ResourceDefinition[]): readonly string[] {
  const wanted = earlier.filter((candidate) => mayDependOn(resource, candidate));
  if (wanted.length <= 1) return wanted.map(({ name }) => name);
  const brought = new Set(
    withNeeds(
      earlier,
      wanted.flatMap(({ needs }) => needs),
    ),
  );
  return wanted.filter((candidate) => !brought.has(candidate)).map(({ name }) => name);
}

function mayDependOn(later: Resource, earlier: Resource): boolean {
  if (earlier.type === 'power-fence') return true;
  // The run starts no application before it has fenced each disk, unless the disk needs that application.
  if (classOf(later) === 'disk') return false;
  if (classOf(later) === 'application' || classOf(earlier) === 'application') return true;
  return ['route', 'routing-rule'].includes(later.type) && classOf(earlier) === 'address';
}
