/**
 * Converts an early snapshot into a state of the first feature level, which the leader then raises as usual.
 *
 * It keeps what operators have decided, and the epochs. It keeps nothing about what ran, because all nodes have
 * stopped: no group has an owner, and no volume is mounted.
 */
import { z } from 'zod';
import { modeSchema, roleSchema } from '../cluster/command.ts';
import { memberNumberSchema, memberSchema } from '../cluster/definition.ts';
import {
  type ClusterState,
  emptyState,
  firstState,
  firstVolumeState,
  type GroupState,
  invitationSchema,
  type MemberState,
} from '../cluster/state.ts';
import { firstTiming } from '../cluster/timing.ts';
import { counter, epoch, finite, list, name, table, text } from '../lib/schema.ts';
import { groupSchema, volumeSchema } from './definitions.ts';
import { readAs } from './read.ts';
import { committedTimesSchema } from './timeouts.ts';

const member = z
  .object({
    member: memberSchema,
    mode: modeSchema,
    role: roleSchema,
    capacity: table(finite).nullable().default(null),
    initiators: list(text).optional(),
    reboot: z.object({ wasOnline: z.boolean() }).optional(),
  })
  .transform(({ reboot, ...rest }): MemberState => {
    // A reboot has put the node in standby, and would have brought it back.
    return { ...rest, mode: reboot?.wasOnline ? 'online' : rest.mode, losses: [] };
  });

const group = z
  .object({
    definition: groupSchema,
    pending: z.object({ definition: groupSchema, by: z.string() }).nullable().default(null),
    revision: counter,
    mode: modeSchema,
    epoch,
    servedEpoch: epoch.optional(),
    owner: name.nullable(),
    previousOwner: name.nullable(),
    paused: z.array(name).default([]),
  })
  .transform(
    ({ owner, previousOwner, paused, servedEpoch, ...kept }): GroupState => ({
      ...firstState(kept.definition),
      ...kept,
      servedEpoch: servedEpoch ?? kept.epoch,
      previousOwner: owner ?? previousOwner,
      unmanaged: paused,
    }),
  );

const volume = z
  .object({ definition: volumeSchema, lockspaceId: counter, revision: counter, mode: modeSchema })
  .transform((kept) => ({ ...firstVolumeState(kept.definition, kept.lockspaceId), ...kept }));

const tombstone = z.object({
  node: name,
  number: memberNumberSchema,
  peerId: name,
  capacity: table(finite).optional(),
});

const stateSchema = z
  .object({
    clusterId: name.nullable(),
    firstEpoch: epoch,
    lastEpoch: epoch,
    mode: modeSchema,
    timing: z.object({ wanted: committedTimesSchema }).nullish(),
    members: table(member),
    witness: name.nullable().optional(),
    invitations: z.array(invitationSchema),
    removed: z.array(tombstone),
    usedNumbers: z.array(memberNumberSchema),
    usedNames: z.array(name),
    groups: table(group),
    volumes: table(volume).optional(),
    deleted: z.array(name).default([]),
  })
  .transform(
    ({ timing, ...kept }): ClusterState => ({
      ...emptyState,
      ...kept,
      timing: timing ? firstTiming(timing.wanted) : null,
    }),
  );

const twinsSchema = z.object({
  members: table(z.object({ sharedWithRemoved: list(text).default([]) })),
});

/**
 * A member noted the initiator names that it shared with a removed machine, but not with which one. Today they stand
 * in that machine's tombstone. The newest one takes them, so the member stays barred from disks.
 */
function withRemovedTwins(state: ClusterState, early: unknown): ClusterState {
  const { members } = readAs(twinsSchema, early, 'CORRUPT_SNAPSHOT');
  const initiators = Object.values(members).flatMap((twin) => twin.sharedWithRemoved);
  const newest = state.removed.at(-1);
  if (newest === undefined || initiators.length === 0) return state;
  return { ...state, removed: state.removed.with(-1, { ...newest, initiators }) };
}

/** Early and later states share a format number. Only the later ones have the key `restorable`. */
export function isEarlyState(state: unknown): boolean {
  return (
    typeof state === 'object' && state !== null && 'groups' in state && !('restorable' in state)
  );
}

/** @throws HoldfastError CORRUPT_SNAPSHOT */
export function convertedState(early: unknown): ClusterState {
  return withRemovedTwins(readAs(stateSchema, early, 'CORRUPT_SNAPSHOT'), early);
}
