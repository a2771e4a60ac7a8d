/** Reads the file of `holdfast apply -f`: the groups to define, the groups to delete, and the capacity of nodes. */
import { z } from 'zod';
import type { GroupDefinition } from '../cluster/definition.ts';
import type { NodeId } from '../lib/ids.ts';
import { readGroups } from './groups.ts';
import { checkNode, type Nodes } from './members.ts';
import { readPart, valueAt } from './shape.ts';
import { checkText, type Source } from './source.ts';
import { Uses } from './uses.ts';
import { name } from './values.ts';

export type WantedGroups = {
  readonly groups: readonly GroupDefinition[];
  readonly gone: readonly string[];
  readonly capacities: Readonly<Record<NodeId, Readonly<Record<string, number>>>>;
};

export const groupsFileSchema = z.strictObject({
  groups: z.array(z.unknown()).default([]),
  delete: z.array(name).default([]),
  capacity: z.record(name, z.record(name, z.number().min(0))).default({}),
});

/** `nodes` are the current members. `wanted` is null if the file has an error. */
export function checkGroupsFile(file: string, text: string, nodes: Nodes) {
  const { value: wanted, faults } = checkText(file, text, (source) => read(source, nodes));
  return { wanted, faults };
}

function read(source: Source, nodes: Nodes): WantedGroups | null {
  if (valueAt(source.value, 'members') !== undefined) {
    const remedy = 'copy `groups:` into a file of its own; `holdfast show` prints such a file';
    source.errorAtKey('CONFIG_INVALID', ['members'], 'this is the file of a node', remedy);
    return null;
  }
  const part = readPart(source, [], source.value ?? {}, groupsFileSchema);
  if (part === null) return null;
  const groups = readGroups(source, new Uses(source), part.groups, nodes);
  for (const node of Object.keys(part.capacity)) checkNode(source, ['capacity', node], node, nodes);
  part.delete.forEach((group, index) => {
    if (!groups.some((one) => one.group === group)) return;
    const detail = `the file both defines and deletes group ${group}`;
    source.error('CONFIG_INVALID', ['delete', index], detail, 'remove one of the two');
  });
  return { groups, gone: part.delete, capacities: part.capacity };
}
