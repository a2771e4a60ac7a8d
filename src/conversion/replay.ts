/**
 * Applies early log entries to a converted state (`state.ts`).
 *
 * The commands about members and modes have not changed, so today's rules apply them. Today's rules might refuse a
 * definition that was accepted then, so this file takes definitions without a check: the early releases checked
 * each one before they proposed it. Of the commands about owners, only the epochs remain.
 */
import { z } from 'zod';
import { apply } from '../cluster/apply/apply.ts';
import { without } from '../cluster/apply/result.ts';
import { commandSchema } from '../cluster/command.ts';
import type { GroupDefinition } from '../cluster/definition.ts';
import { groupOf } from '../cluster/queries.ts';
import {
  type ClusterState,
  firstState,
  firstVolumeState,
  type GroupState,
} from '../cluster/state.ts';
import { firstTiming } from '../cluster/timing.ts';
import { allVolumes, volumeOf } from '../cluster/volume-queries.ts';
import { mapValues } from '../lib/map.ts';
import { counter, epoch, name } from '../lib/schema.ts';
import { groupSchema, volumeSchema } from './definitions.ts';
import { readAs } from './read.ts';
import { committedTimesSchema } from './timeouts.ts';

const UNCHANGED = [
  'invite',
  'revoke-invitation',
  'set-role',
  'remove-member',
  'set-witness',
  'recover',
  'set-mode',
  'set-capacity',
  'set-initiators',
  'set-interconnect',
  'set-volume-mode',
  'delete-volume',
];

type EarlyCommand = { readonly kind: string };
type Step = (state: ClusterState, command: EarlyCommand) => ClusterState;

const anyCommand = z.object({ command: z.looseObject({ kind: z.string() }) });
const guarded = z.object({ group: name, expectedEpoch: epoch });

/** @throws HoldfastError CORRUPT_ENTRY */
export function replayedAll(first: ClusterState, envelopes: readonly unknown[]): ClusterState {
  const commands = envelopes.map((envelope) => readAs(anyCommand, envelope).command);
  const taken = commands.filter(
    (command, at) =>
      command.kind !== 'delete-group' || !wasRefused(command, commands.slice(at + 1)),
  );
  return withPendingDefined(taken.reduce(replayed, first));
}

const aboutGroup = z.union([
  z
    .object({ kind: z.literal('serving'), group: name })
    .transform(({ group }) => ({ group, existed: true })),
  z
    .object({ definition: z.object({ group: name }), expectedRevision: counter })
    .transform(({ definition, expectedRevision }) => ({
      group: definition.group,
      existed: expectedRevision > 0,
    })),
]);

/** The cluster refused to delete a group that had just got an owner. Such a group serves later, or is edited. */
function wasRefused(deletion: EarlyCommand, later: readonly EarlyCommand[]): boolean {
  const { group } = readAs(z.object({ group: name }), deletion);
  const facts = later.values().map((command) => aboutGroup.safeParse(command).data);
  return facts.find((fact) => fact?.group === group)?.existed === true;
}

function replayed(state: ClusterState, command: EarlyCommand): ClusterState {
  if (UNCHANGED.includes(command.kind))
    return apply(state, 0, readAs(commandSchema, command)).state;
  return (STEPS.get(command.kind) ?? noteEpoch)(state, command);
}

/** No group is in use any more, so each definition that waited for a stop is due. */
function withPendingDefined(state: ClusterState): ClusterState {
  const groups = mapValues(state.groups, (group) =>
    group.pending ? redefined(group, group.pending.definition, group.revision + 1) : group,
  );
  return { ...state, groups };
}

function createCluster(state: ClusterState, command: EarlyCommand): ClusterState {
  const times = committedTimesSchema.optional();
  const given = readAs(z.object({ clusterId: name, firstEpoch: epoch, times }), command);
  const { clusterId, firstEpoch, times: timeouts } = given;
  const created = { clusterId, firstEpoch, ...(timeouts && { timeouts }) };
  return apply(state, 0, { kind: 'create-cluster', ...created }).state;
}

/** The oldest release wrote no `invitation` for a founder. */
function admitMember(state: ClusterState, command: EarlyCommand): ClusterState {
  return apply(state, 0, readAs(commandSchema, { invitation: null, ...command })).state;
}

function setTimes(state: ClusterState, command: EarlyCommand): ClusterState {
  const { wanted } = readAs(z.object({ wanted: committedTimesSchema }), command);
  return { ...state, timing: firstTiming(wanted) };
}

/**
 * A definition with `whenDown` has waited if the group was in use, which this replay does not know. So it always
 * waits here. If it did not wait then, the next definition expects a higher revision than the replay has.
 */
function defineGroup(state: ClusterState, command: EarlyCommand): ClusterState {
  const schema = z.object({ definition: groupSchema, expectedRevision: counter, by: z.string() });
  const { definition, expectedRevision, by } = readAs(schema, command);
  const before = groupOf(state, definition.group);
  if (before === null) {
    if (expectedRevision > 0) return state;
    const deleted = state.deleted.filter((other) => other !== definition.group);
    return withGroup({ ...state, deleted }, firstState(definition));
  }
  if (expectedRevision < before.revision) return state;
  if ('whenDown' in command)
    return withGroup(state, { ...before, revision: expectedRevision, pending: { definition, by } });
  return withGroup(state, redefined(before, definition, expectedRevision + 1));
}

function redefined(group: GroupState, definition: GroupDefinition, revision: number): GroupState {
  const names = definition.resources.map((resource) => resource.name);
  const unmanaged = group.unmanaged.filter((resource) => names.includes(resource));
  return { ...group, definition, revision, unmanaged, pending: null };
}

function deleteGroup(state: ClusterState, command: EarlyCommand): ClusterState {
  const { group } = readAs(z.object({ group: name }), command);
  if (groupOf(state, group) === null) return state;
  return { ...state, groups: without(state.groups, group), deleted: [...state.deleted, group] };
}

function defineVolume(state: ClusterState, command: EarlyCommand): ClusterState {
  const schema = z.object({ definition: volumeSchema, expectedRevision: counter });
  const { definition, expectedRevision } = readAs(schema, command);
  const freeId = Math.max(0, ...allVolumes(state).map(({ lockspaceId }) => lockspaceId)) + 1;
  const before = volumeOf(state, definition.volume) ?? firstVolumeState(definition, freeId);
  if (expectedRevision !== before.revision) return state;
  const volume = { ...before, definition, revision: expectedRevision + 1 };
  const deleted = state.deleted.filter((other) => other !== definition.volume);
  return { ...state, deleted, volumes: { ...state.volumes, [definition.volume]: volume } };
}

/** A refused command counts too, so `lastEpoch` may be too high, but never too low. */
function countEpoch(state: ClusterState): ClusterState {
  return { ...state, lastEpoch: state.lastEpoch + 1 };
}

/** An owner names its epoch in each report, from the first moment of its takeover on. */
function noteEpoch(state: ClusterState, command: EarlyCommand): ClusterState {
  const report = guarded.extend({ node: name }).safeParse(command).data;
  const group = report ? groupOf(state, report.group) : null;
  if (!report || group === null || report.expectedEpoch < group.epoch) return state;
  const { expectedEpoch } = report;
  const previousOwner = OWNER_REPORTS.includes(command.kind) ? report.node : group.previousOwner;
  const servedEpoch = command.kind === 'serving' ? expectedEpoch : group.servedEpoch;
  return withGroup(state, { ...group, epoch: expectedEpoch, servedEpoch, previousOwner });
}

const OWNER_REPORTS = ['pledge', 'fenced', 'serving', 'stopped', 'takeover-failed'];

const STEPS: ReadonlyMap<string, Step> = new Map<string, Step>([
  ['create-cluster', createCluster],
  ['admit-member', admitMember],
  ['set-times', setTimes],
  ['define-group', defineGroup],
  ['delete-group', deleteGroup],
  ['define-volume', defineVolume],
  ['assign', countEpoch],
  [
    'begin-generation',
    (state, command) =>
      'change' in command && command.change === 'join' ? countEpoch(state) : state,
  ],
]);

function withGroup(state: ClusterState, group: GroupState): ClusterState {
  return { ...state, groups: { ...state.groups, [group.definition.group]: group } };
}
