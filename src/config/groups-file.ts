/** Reads the file of `holdfast apply -f`: groups, volumes, capacities, timeouts, interconnects and addresses. */

import { z } from 'zod';
import {
  type GroupDefinition,
  revisionSchema,
  type VolumeDefinition,
} from '../cluster/definition.ts';
import type { Timeouts } from '../cluster/timing.ts';
import type { Revisions } from '../cluster/wanted/revisions.ts';
import type { WantedSettings } from '../cluster/wanted/settings.ts';
import type { NodeId } from '../lib/ids.ts';
import { LIMITS } from '../lib/limits.ts';
import { endpoint, isUnspecific, name, parseEndpoint } from '../resources/values.ts';
import { checkClaims } from './claims.ts';
import { readGroups } from './groups.ts';
import { checkNode, type Nodes } from './members.ts';
import { revisionsIn } from './revisions.ts';
import { fileSchema } from './schema.ts';
import { readPart, valueAt } from './shape.ts';
import { bytesOf, exceedsApply } from './size.ts';
import { checkSource, Source } from './source.ts';
import { readTimeouts } from './timeouts.ts';
import { Uses } from './uses.ts';
import { readVolumes } from './volumes.ts';

export type WantedGroups = WantedSettings & {
  readonly groups: readonly GroupDefinition[];
  readonly volumes?: readonly VolumeDefinition[] | undefined;
  readonly gone: readonly string[];
  readonly capacities: Readonly<Record<NodeId, Readonly<Record<string, number>>>>;
  readonly revisions?: Revisions;
};

const memberAddress = endpoint.refine(
  (text) => !isUnspecific(parseEndpoint(text)?.host ?? ''),
  "expected the member's own address",
);

export const groupsFileSchema = z.strictObject({
  groups: z.array(z.unknown()).default([]),
  volumes: fileSchema.shape.volumes,
  delete: z.array(name).default([]),
  capacity: z.record(name, z.record(name, z.number().min(0))).default({}),
  timeouts: fileSchema.shape.timeouts,
  interconnects: fileSchema.shape.interconnects.optional(),
  addresses: z.record(name, z.record(name, memberAddress)).optional(),
  revisions: z.record(name, revisionSchema).optional(),
});

/** As `checkGroups`, for a text that was read from `file`. */
export function checkGroupsFile(file: string, text: string, nodes: Nodes, timeouts?: Timeouts) {
  return checkGroups(new Source(file, text), nodes, timeouts);
}

/** `nodes` and `timeouts` are the current ones. `wanted` is null if the file has an error. */
export function checkGroups(source: Source, nodes: Nodes, timeouts?: Timeouts) {
  const { value: wanted, faults } = checkSource(source, () => {
    const all = read(source, nodes, timeouts);
    return all && exceedsApply(source, [], LIMITS.applyBytes, bytesOf(all)) ? null : all;
  });
  return { wanted, faults };
}

function read(source: Source, nodes: Nodes, current?: Timeouts): WantedGroups | null {
  if (valueAt(source.value, 'members') !== undefined) {
    const remedy = 'copy `groups:` into a file of its own; `holdfast show` prints such a file';
    source.errorAtKey('CONFIG_INVALID', ['members'], 'this is the file of a node', remedy);
    return null;
  }
  const part = readPart(source, [], source.value ?? {}, groupsFileSchema);
  if (part === null) return null;
  for (const key of ['volumes', 'interconnects'] as const)
    if (exceedsApply(source, [key], LIMITS[key], part[key]?.length ?? 0)) return null;
  const uses = new Uses(source);
  const groups = readGroups(source, uses, part.groups, nodes);
  const volumes = readVolumes(source, uses, nodes);
  checkClaims(source, { groups, volumes });
  for (const node of Object.keys(part.capacity)) checkNode(source, ['capacity', node], node, nodes);
  part.delete.forEach((gone, index) => {
    const isVolume = volumes?.some((volume) => volume.volume === gone);
    if (!isVolume && !groups.some((group) => group.group === gone)) return;
    const detail = `the file both defines and deletes ${isVolume ? 'volume' : 'group'} ${gone}`;
    source.error('CONFIG_INVALID', ['delete', index], detail, 'remove one of the two');
  });
  const { interconnects, addresses } = part;
  for (const [node, own] of Object.entries(addresses ?? {})) {
    checkNode(source, ['addresses', node], node, nodes);
    for (const over of Object.keys(own).filter(
      (interconnect) => interconnects?.includes(interconnect) === false,
    )) {
      const detail = `\`interconnects\` does not list ${over}`;
      source.errorAtKey(
        'CONFIG_INVALID',
        ['addresses', node, over],
        detail,
        'add it there, or remove it here',
      );
    }
  }
  const settings = { timeouts: readTimeouts(source, current), interconnects, addresses };
  const revisions = revisionsIn([source.value], part.revisions);
  return {
    groups,
    volumes,
    gone: part.delete,
    capacities: part.capacity,
    ...settings,
    ...(revisions && { revisions }),
  };
}
