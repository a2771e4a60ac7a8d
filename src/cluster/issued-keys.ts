/**
 * Which reservation keys this log has issued for each disk. Only a cluster without an identity keeps this record,
 * because a cluster of the same name has the same tag in its keys, and counts the same epochs.
 *
 * The record belongs to the disk and not to a group, and it never forgets a key: where it lacks room or knowledge, it
 * covers more epochs. So an error makes it accept too much, and only on a disk that this cluster has had.
 *
 * Reference: src/fencing/README.md, "Two clusters of one name".
 */
import type { Epoch, NodeId } from '../lib/ids.ts';
import { type GroupDefinition, isSharedDisk, type ResourceDefinition } from './definition.ts';
import { valuesByNode } from './parameters.ts';
import { memberOf } from './queries.ts';
import {
  type ClusterState,
  type DiskKeys,
  type DiskWriters,
  KEY_RANGE_LIMIT,
  KEYED_DISK_LIMIT,
  type KeyRange,
  WRITER_LIMIT,
} from './state.ts';

/** The part of the record that concerns this group. */
export function recordAbout(
  record: readonly DiskKeys[],
  { resources }: GroupDefinition,
): readonly DiskKeys[] {
  const names = resources.filter(isSharedDisk).map(nameOf);
  return record.filter(({ parameters }) => names.includes(parameters.identity));
}

/** The keys of the disk that this resource names, also after its parameters were resolved for a node. */
export function keysIssuedFor(
  record: readonly DiskKeys[],
  disk: ResourceDefinition,
): readonly KeyRange[] {
  return rangesOf(record, nameOf(disk));
}

/** Notes the key of a new owner for each disk of its group. */
export function withIssuedKey(
  state: ClusterState,
  { resources }: GroupDefinition,
  { node, epoch }: { readonly node: NodeId; readonly epoch: Epoch },
): ClusterState {
  if (state.issuedKeys === undefined) return state;
  const number = memberOf(state, node)?.member.number;
  const key = { from: epoch, to: epoch, ...(number !== undefined && { number }) };
  const issuedKeys = resources
    .filter(isSharedDisk)
    .reduce((record, disk) => withRanges(record, nameOf(disk), [key]), state.issuedKeys);
  return { ...state, issuedKeys };
}

/** A lost majority may have given these epochs to any disk that the cluster has had. */
export function withLostEpochs({ issuedKeys }: ClusterState, lost: KeyRange) {
  if (issuedKeys === undefined) return {};
  return { issuedKeys: issuedKeys.map((disk) => ({ ...disk, ranges: joined(disk.ranges, lost) })) };
}

/** Begins the record with what the present and the deleted groups know about their disks (`disk-past.ts`). */
export function firstIssuedKeys(state: ClusterState): readonly DiskKeys[] {
  const groups = [
    ...state.restorable.map(({ definition, past }) => ({ definition, ...past })),
    ...Object.values(state.groups),
  ];
  let record: readonly DiskKeys[] = [];
  for (const { definition, diskWriters } of groups) {
    for (const writers of diskWriters) {
      const ranges = rangesIn(writers, state.lastEpoch);
      for (const name of namesIn(writers, definition)) record = withRanges(record, name, ranges);
    }
  }
  return record;
}

function rangesIn({ epochs, isComplete }: DiskWriters, lastEpoch: Epoch): readonly KeyRange[] {
  if (!isComplete || epochs.length >= WRITER_LIMIT) return [{ from: 1, to: lastEpoch }];
  return epochs.map(({ epoch }) => ({ from: epoch, to: epoch }));
}

/** The emulated disks of a group that have no identity share one list of writers. */
function namesIn({ parameters }: DiskWriters, { resources }: GroupDefinition): readonly string[] {
  if (parameters.identity !== '') return [parameters.identity.trim()];
  return resources
    .filter((resource) => isSharedDisk(resource) && !('identity' in resource.parameters))
    .map(nameOf);
}

/** Only an emulated disk may lack an identity. Each node may reach it at another address, but by the same `#LUN`. */
function nameOf(disk: ResourceDefinition): string {
  const { identity } = disk.parameters;
  if (identity !== undefined) return String(identity).trim();
  return String(valuesByNode(disk, 'device')[0]?.value).replace(/.*#/, '#');
}

function rangesOf(record: readonly DiskKeys[], identity: string): readonly KeyRange[] {
  return record.find(({ parameters }) => parameters.identity === identity)?.ranges ?? [];
}

function withRanges(
  record: readonly DiskKeys[],
  identity: string,
  added: readonly KeyRange[],
): readonly DiskKeys[] {
  const ranges = added.reduce(joined, rangesOf(record, identity));
  const others = record.filter(({ parameters }) => parameters.identity !== identity);
  return [...others, { parameters: { identity }, ranges }].slice(-KEYED_DISK_LIMIT);
}

/** A full list makes one range of its two oldest, for any member. */
function joined(ranges: readonly KeyRange[], added: KeyRange): readonly KeyRange[] {
  const [first, second, ...rest] = ranges;
  if (ranges.length < KEY_RANGE_LIMIT || first === undefined || second === undefined) {
    return [...ranges, added];
  }
  const both = { from: Math.min(first.from, second.from), to: Math.max(first.to, second.to) };
  return [both, ...rest, added];
}
