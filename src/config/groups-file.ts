/** Reads the file of `holdfast apply -f`: the groups to define, the groups to delete, and the capacity of nodes. */
import { z } from 'zod';
import type { GroupDefinition } from '../cluster/definition.ts';
import type { NodeId } from '../lib/ids.ts';
import { readGroups } from './groups.ts';
import { checkNode } from './members.ts';
import { readPart } from './shape.ts';
import { checkText, type Source } from './source.ts';
import { Uses } from './uses.ts';
import { name } from './values.ts';

export type WantedGroups = {
  readonly groups: readonly GroupDefinition[];
  readonly gone: readonly string[];
  readonly capacities: Readonly<Record<NodeId, Readonly<Record<string, number>>>>;
};

const schema = z.strictObject({
  groups: z.array(z.unknown()).default([]),
  delete: z.array(name).default([]),
  capacity: z.record(name, z.record(name, z.number().min(0))).default({}),
});

/** `nodes` are the current members. `wanted` is null if the file has an error. */
export function checkGroupsFile(file: string, text: string, nodes: readonly NodeId[]) {
  const { value: wanted, faults } = checkText(file, text, (source) => read(source, nodes));
  return { wanted, faults };
}

function read(source: Source, nodes: readonly NodeId[]): WantedGroups | null {
  const part = readPart(source, [], source.value ?? {}, schema);
  if (part === null) return null;
  const groups = readGroups(source, new Uses(source), part.groups, nodes);
  for (const node of Object.keys(part.capacity)) checkNode(source, ['capacity', node], node, nodes);
  part.delete.forEach((group, index) => {
    if (!groups.some((one) => one.group === group)) return;
    source.error('CONFIG_INVALID', ['delete', index], `${group} is defined in the same file`);
  });
  return { groups, gone: part.delete, capacities: part.capacity };
}
