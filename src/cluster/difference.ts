/** Describes how two definitions of a group differ. It omits parameter values, since the history has both. */
import type { GroupDefinition, ResourceDefinition } from './definition.ts';
import { usersOf } from './edit.ts';
import { resolveGroup } from './parameters.ts';
import { type GroupPolicy, policyOf } from './policy.ts';
import type { GroupState } from './state.ts';

/** A sentence each; empty: nothing differs. `before` null: the group is new. */
export function differenceOf(
  before: GroupDefinition | null,
  after: GroupDefinition,
): readonly string[] {
  if (before === null) {
    const names = after.resources.map(({ name }) => name).join(', ');
    return [`new, with ${names === '' ? 'no resources' : names}`];
  }
  return [
    ...preferredDiffer(before, after),
    ...policyDiffers(before, after),
    ...resourcesDiffer(before.resources, after.resources),
  ];
}

/** Whether the resources change for a node that runs the group or may still run it. */
export function interrupts(group: GroupState, after: GroupDefinition): boolean {
  return usersOf(group).some((node) => {
    const old = resolveGroup(group.definition, node).resources;
    return resourcesDiffer(old, resolveGroup(after, node).resources).length > 0;
  });
}

function preferredDiffer(before: GroupDefinition, after: GroupDefinition): readonly string[] {
  const [old, now] = [before, after].map(({ preferred }) => preferred.join(' ') || 'none');
  return old === now ? [] : [`preferred: ${old} → ${now}`];
}

function policyDiffers(before: GroupDefinition, after: GroupDefinition): readonly string[] {
  const [old, now] = [policyOf(before), policyOf(after)];
  const keys = Object.keys(now) as readonly (keyof GroupPolicy)[];
  return keys
    .filter((key) => textOf(old[key]) !== textOf(now[key]))
    .map((key) => `${key}: ${textOf(old[key])} → ${textOf(now[key])}`);
}

function resourcesDiffer(
  before: readonly ResourceDefinition[],
  after: readonly ResourceDefinition[],
): readonly string[] {
  const old = new Map(before.map((resource) => [resource.name, resource]));
  const names = new Set(after.map(({ name }) => name));
  const changes = after.flatMap((resource) => {
    const was = old.get(resource.name);
    if (was === undefined) return [`resource ${resource.name}: new, ${resource.type}`];
    const keys = keysThatDiffer(was, resource);
    return keys.length === 0 ? [] : [`resource ${resource.name}: other ${keys.join(', ')}`];
  });
  const gone = before.filter(({ name }) => !names.has(name));
  const order = [before, after].map((list) => list.map(({ name }) => name).join(' '));
  const all = [...changes, ...gone.map(({ name }) => `resource ${name}: gone`)];
  return all.length === 0 && order[0] !== order[1] ? ['resources: another order'] : all;
}

function keysThatDiffer(before: ResourceDefinition, after: ResourceDefinition): readonly string[] {
  const flat = (resource: ResourceDefinition): Readonly<Record<string, unknown>> => {
    const { parameters, name: _, ...rest } = resource;
    return { ...rest, ...parameters };
  };
  const [old, now] = [flat(before), flat(after)];
  const keys = [...new Set([...Object.keys(old), ...Object.keys(now)])];
  // As JSON, because ["a b"] and [a, b] are different commands.
  return keys.filter((key) => JSON.stringify(old[key]) !== JSON.stringify(now[key]));
}

/** Tables in the order of their keys: two files that say the same do not differ. */
export function textOf(value: unknown): string {
  if (Array.isArray(value)) return value.length === 0 ? 'none' : value.map(textOf).join(' ');
  if (typeof value !== 'object' || value === null) return String(value);
  const entries = Object.entries(value).toSorted(([a], [b]) => (a < b ? -1 : 1));
  return entries.length === 0 ? 'none' : entries.map(([k, v]) => `${k} ${textOf(v)}`).join(', ');
}
