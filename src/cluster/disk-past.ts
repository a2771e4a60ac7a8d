/**
 * Which epochs may have written to a disk. A takeover needs this if the storage has no reset, as with NVMe.
 * The record follows the disk's identity, since a new definition may give its name to another disk.
 */
import type { Epoch } from '../lib/ids.ts';
import { type ApplyResult, acceptGroup, refuse } from './apply/result.ts';
import type { CommandOf } from './command.ts';
import { type GroupDefinition, isSharedDisk, type ResourceDefinition } from './definition.ts';
import { lookup } from './queries.ts';
import { type ClusterState, type DiskWriters, type GroupState, WRITER_LIMIT } from './state.ts';

export type DiskPast = Pick<DiskWriters, 'epochs' | 'isComplete'> & {
  /** The newest epoch whose takeover of the disk is committed; 0: none. */
  readonly fenced: Epoch;
};

/** By the name of each disk resource. The group's newest epoch is left out. */
export function diskPasts(group: GroupState): Readonly<Record<string, DiskPast>> {
  const pasts = disksOf(group.definition).map((disk) => {
    const { epochs, isComplete } = writersOf(group, disk);
    const earlier = epochs.filter(({ epoch }) => epoch < group.epoch);
    return [disk.name, { fenced: fencedIn(group, disk), isComplete, epochs: earlier }];
  });
  return Object.fromEntries(pasts);
}

/** Adds the epoch to each disk of the group. A full record forgets its oldest epoch, but not the last that fenced. */
export function withWriter(group: GroupState, epoch: Epoch): readonly DiskWriters[] {
  return changeDisks(group, (writers, disk) => {
    const isFull = writers.epochs.length >= WRITER_LIMIT;
    const gone = isFull
      ? writers.epochs.find((writer) => writer.epoch !== fencedIn(group, disk))
      : null;
    const epochs = [...writers.epochs.filter((writer) => writer !== gone), { epoch, clean: false }];
    return { ...writers, epochs, isComplete: writers.isComplete && gone?.clean !== false };
  });
}

export function withCleanWriter(group: GroupState, epoch: Epoch): readonly DiskWriters[] {
  return changeDisks(group, (writers) => ({
    ...writers,
    epochs: writers.epochs.map((writer) =>
      writer.epoch === epoch ? { epoch, clean: true } : writer,
    ),
  }));
}

export function withUnknownWriters(group: GroupState): readonly DiskWriters[] {
  return changeDisks(group, (writers) => writers).map((writer) => ({
    ...writer,
    isComplete: false,
  }));
}

/**
 * The operator vouches that all writes so far have ended. Later epochs need their own proof again.
 * The newest epoch must be a refused start that the operator could know. So the word never covers a running owner.
 */
export function acceptLateWrites(
  state: ClusterState,
  group: GroupState,
  { throughEpoch, by }: CommandOf<'forget-failures'>,
): ApplyResult {
  const last = group.failures.find(({ epoch }) => epoch === group.epoch && epoch <= throughEpoch);
  if (last?.code !== 'LATE_WRITES_POSSIBLE') {
    return refuse('NO_LATE_WRITES', `group ${group.definition.group}`);
  }
  const diskWriters = changeDisks(group, ({ parameters, epochs }) => ({
    parameters,
    epochs: epochs.map(({ epoch }) => ({ epoch, clean: true })),
    isComplete: true,
  }));
  const line = { event: 'forgotten', detail: `failures and late writes, by ${by}` } as const;
  return acceptGroup(state, { ...group, diskWriters, failures: [] }, line);
}

/** Whether the last committed takeover of this resource knew the disk by its present identity. */
export function hasFenced(group: GroupState, disk: ResourceDefinition): boolean {
  return writersOf(group, disk).epochs.some(({ epoch }) => epoch === fencedIn(group, disk));
}

/** The records of the disks that these definitions name. */
export function writersFor(
  { diskWriters }: GroupState,
  definitions: readonly GroupDefinition[],
): readonly DiskWriters[] {
  const disks = definitions.flatMap(disksOf);
  return diskWriters.filter((writers) => disks.some((disk) => isAbout(writers, disk)));
}

/** Changes the record of each present disk, and keeps those of former disks. */
function changeDisks(
  group: GroupState,
  change: (writers: DiskWriters, disk: ResourceDefinition) => DiskWriters,
): readonly DiskWriters[] {
  const disks = disksOf(group.definition);
  return [
    ...group.diskWriters.filter((writers) => !disks.some((disk) => isAbout(writers, disk))),
    ...disks.map((disk) => change(writersOf(group, disk), disk)),
  ];
}

function writersOf({ diskWriters }: GroupState, disk: ResourceDefinition): DiskWriters {
  const known = diskWriters.find((writers) => isAbout(writers, disk));
  return known ?? { parameters: { identity: identityOf(disk) }, epochs: [], isComplete: true };
}

function isAbout({ parameters }: DiskWriters, disk: ResourceDefinition): boolean {
  return parameters.identity === identityOf(disk);
}

function identityOf({ parameters }: ResourceDefinition): string {
  return String(parameters['identity'] ?? '');
}

function fencedIn({ fencedEpoch }: GroupState, disk: ResourceDefinition): Epoch {
  return lookup(fencedEpoch, disk.name) ?? 0;
}

function disksOf({ resources }: GroupDefinition): readonly ResourceDefinition[] {
  return resources.filter(isSharedDisk);
}
