/** What a resource depends on, and whether the resources of a group and the groups of a cluster have a start order. */
import { type GroupDefinition, isDisk, type ResourceDefinition } from './definition.ts';
import { groupsNeededBy } from './policy.ts';

type Dependent = Pick<ResourceDefinition, 'name' | 'needs'>;

/** The named resources and all that they need, directly or through others, in the order of `resources`. */
export function withNeeds(
  resources: readonly ResourceDefinition[],
  names: readonly string[],
): readonly ResourceDefinition[] {
  const needsByName = new Map<string, readonly string[]>();
  for (const { name, needs } of resources) needsByName.getOrInsert(name, needs);
  const found = new Set(names);
  // The loop also reaches the names that it adds.
  for (const name of found) for (const need of needsByName.get(name) ?? []) found.add(need);
  return resources.filter(({ name }) => found.has(name));
}

/** Whether fencing makes an application harmless: it needs a disk or a volume, which this node then loses. */
export function needsFencedStorage(
  { needs }: ResourceDefinition,
  all: readonly ResourceDefinition[],
): boolean {
  return withNeeds(all, needs).some((need) => isDisk(need) || need.type === 'volume');
}

/** Says why the resources have no start order. Null if they have one. */
export function faultOfNeeds(resources: readonly Dependent[]): string | null {
  const names = new Set<string>();
  for (const { name } of resources) {
    if (names.has(name)) return `two resources are called ${name}`;
    names.add(name);
  }
  for (const { name, needs } of resources) {
    const missing = needs.find((needed) => !names.has(needed));
    if (missing !== undefined) return `resource ${name} needs ${missing}, which is not defined`;
  }
  const cycle = cycleAmong(resources);
  return cycle && `resources need each other: ${cycle.join(' → ')}`;
}

/** The same for `with` and `after`. It ignores unknown groups, and a group that names itself. */
export function faultOfGroupCycle(groups: readonly GroupDefinition[]): string | null {
  const others = (definition: GroupDefinition) =>
    groupsNeededBy(definition).filter((name) => name !== definition.group);
  const cycle = cycleAmong(
    groups.map((definition) => ({ name: definition.group, needs: others(definition) })),
  );
  return cycle && `groups wait for each other: ${cycle.join(' → ')}`;
}

/** A depth-first search. The cycle begins and ends with the same name, and each name needs the next. */
function cycleAmong(all: readonly Dependent[]): readonly string[] | null {
  // An iterator keeps its place, so the search follows each need only once.
  const open = new Map(all.map(({ name, needs }) => [name, needs.values()]));
  for (const { name } of all) {
    const path = [name];
    const onPath = new Set(path);
    while (path.length > 0) {
      const next = open.get(path.at(-1) ?? '')?.next().value;
      if (next === undefined) onPath.delete(path.pop() ?? '');
      else if (onPath.has(next)) return [...path.slice(path.indexOf(next)), next];
      else {
        path.push(next);
        onPath.add(next);
      }
    }
  }
  return null;
}

export function namesOf(resources: readonly { readonly name: string }[]): readonly string[] {
  return resources.map(({ name }) => name);
}
