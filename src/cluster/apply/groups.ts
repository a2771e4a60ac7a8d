/**
 * Commands that define and delete groups. The storage that an owner runs never changes under it. Other resources
 * change in place: the owner stops each one by the definition that started it, and `rollback.ts` undoes a failure.
 */

import { isEqual } from '../../lib/equal.ts';
import { excessOf, LIMITS } from '../../lib/limits.ts';
import type { CommandOf } from '../command.ts';
import { withDataOfDefinition } from '../data-past.ts';
import type { GroupDefinition } from '../definition.ts';
import { faultOfGroupCycle, faultOfNeeds } from '../dependencies.ts';
import { differenceOf, interrupts } from '../difference.ts';
import { writersFor } from '../disk-past.ts';
import { formerDefinitions, mayChangeInPlace, withoutEdit } from '../edit.ts';
import { GUARD_LEVEL, NEW_PROGRAM_LEVEL } from '../level.ts';
import { isName, NAME_RULE } from '../name.ts';
import { withAddedAddresses } from '../new-addresses.ts';
import { groupsNeededBy } from '../policy.ts';
import { hasPowerFence, isPowerFence } from '../power-duty.ts';
import { groupCount, groupOf, isInUse, pendingCount } from '../queries.ts';
import { isUnproven, rollbackFor, takesEditForGood } from '../rollback.ts';
import {
  type ClusterState,
  DELETED_LIMIT,
  firstState,
  type GroupState,
  RESTORABLE_LIMIT,
  REVISION_LIMIT,
} from '../state.ts';
import { BASE_LEVEL, ROLLBACK_LEVEL } from '../upgrade/levels.ts';
import { volumeOf, volumesUsedBy } from '../volume-queries.ts';
import { onWitnessDisk } from '../witness-disk.ts';
import {
  accept,
  acceptGroup,
  type GroupRule,
  type Refused,
  type Rule,
  refuse,
  without,
} from './result.ts';

export const defineGroup: Rule<'define-group'> = (state, command) => {
  const { definition, by, whenDown, inPlace } = command;
  const { group: name } = definition;
  const before = groupOf(state, name);
  const overtaken = refuseOvertaken(name, before, command);
  if (overtaken !== null) return overtaken;
  const excess = before === null ? excessOf(LIMITS.groups, groupCount(state) + 1) : null;
  if (excess !== null) return refuse('TOO_MANY_GROUPS', excess);
  const fault =
    faultOf(definition) ??
    faultInMaintenance(before?.upTo, definition) ??
    faultWithVolumes(state, definition) ??
    faultBetweenGroups(state, definition);
  if (fault !== null) return refuse('INVALID_DEFINITION', `group ${name}: ${fault}`);
  const taken = onWitnessDisk(state.witness, definition.resources);
  if (taken) return refuse('WITNESS_DISK_SHARED', `${taken.name} of group ${name}`);
  const differences = differenceOf(before?.definition ?? null, definition);
  const isEdit = before !== null && interrupts(before, definition);
  if (isEdit && !(inPlace && mayChangeInPlace(before, definition))) {
    if (!whenDown) return refuse('GROUP_OWNED', `group ${name}: its resources cannot change now`);
    // The leader sees the pending definition, stops the group, and defines it then.
    const count = pendingCount(before) + (isEqual(before.pending?.definition, definition) ? 0 : 1);
    const pending = { definition, by, ...(count > 1 && state.level >= GUARD_LEVEL && { count }) };
    const waiting = { ...withoutFailedEdit(before), pending };
    const detail = `by ${by}, as soon as it is down: ${differences.join('; ')}`;
    return acceptGroup(state, waiting, { event: 'to-be-defined', detail });
  }
  const group =
    before === null
      ? created(state, definition)
      : redefined(state, withoutFailedEdit(withEdit(state, before, command)), definition);
  const defined = { revision: group.revision, definition };
  const detail = [`revision ${group.revision}, by ${by}`, ...differences].join('; ');
  const deleted = state.deleted.filter((other) => other !== name);
  const restorable = state.restorable.filter((kept) => kept.definition.group !== name);
  return acceptGroup({ ...state, deleted, restorable }, withDataOfDefinition(state, group), {
    event: 'defined',
    detail,
    defined,
  });
};

export const deleteGroup: GroupRule<'delete-group'> = (state, group, command) => {
  const { group: name, by } = command;
  const overtaken = refuseOvertaken(name, group, command);
  if (overtaken !== null) return overtaken;
  const { owner, epoch, revision, definition, leftClean, fencedEpoch, diskWriters } = group;
  if (owner !== null) return refuse('GROUP_OWNED', `group ${name} is owned by ${owner}`);
  // A new group with this name would not wait for the lease of the old one.
  const [open] = group.unfinished;
  if (open !== undefined) return refuse('EPOCH_UNFINISHED', `epoch ${open.epoch} on ${open.node}`);
  const deleted = [...state.deleted, name].slice(-DELETED_LIMIT);
  const defined = { revision, definition };
  const records = state.level >= BASE_LEVEL && { serviceData: group.serviceData ?? [] };
  const leftovers = group.abandoned && { abandoned: group.abandoned };
  const doubts = group.bareTimeoutsMs && { bareTimeoutsMs: group.bareTimeoutsMs };
  // An image that has never served may simply be broken, and its author builds it again under the same tag.
  const pins = group.images && group.servedEpoch > 0 && { images: group.images };
  const disks = { leftClean, fencedEpoch, diskWriters };
  const past = { ...disks, ...records, ...leftovers, ...doubts, ...pins };
  const restorable = [...state.restorable, { ...defined, past }].slice(-RESTORABLE_LIMIT);
  const after = { ...state, groups: without(state.groups, name), deleted, restorable };
  return accept(after, { event: 'deleted', group: name, epoch, detail: `by ${by}`, defined });
};

/** Null: nobody has edited the group since the command was planned. */
function refuseOvertaken(
  name: string,
  group: GroupState | null,
  { expectedRevision, expectedPending }: CommandOf<'define-group' | 'delete-group'>,
): Refused | null {
  const revision = group?.revision ?? 0;
  if (expectedRevision !== undefined && revision !== expectedRevision) {
    const detail = `group ${name} has revision ${revision}, not ${expectedRevision}`;
    return refuse('REVISION_MISMATCH', detail);
  }
  if (group === null || expectedPending === undefined || pendingCount(group) === expectedPending)
    return null;
  return refuse('REVISION_MISMATCH', `group ${name} has another pending definition`);
}

/** It continues the revisions of a deleted group, so that no command for that one fits it. */
function created({ restorable, level }: ClusterState, definition: GroupDefinition): GroupState {
  const former = restorable.find((kept) => kept.definition.group === definition.group);
  const continued = former && level >= GUARD_LEVEL && { revision: former.revision + 1 };
  return withoutFormerResources({ ...firstState(definition), ...former?.past, ...continued });
}

/** Notes that resources of the present definition may outlast it, and what a rollback would return to. */
function withEdit(
  { level }: ClusterState,
  group: GroupState,
  { definition, isDown }: CommandOf<'define-group'>,
): GroupState {
  if (!isInUse(group)) return withoutEdit(group);
  if (!interrupts(group, definition)) return group;
  const former = [...formerDefinitions(group), group.definition];
  const edit = { former, proven: group.edit?.proven ?? group.definition, failure: null };
  if (level < ROLLBACK_LEVEL) return { ...group, edit };
  const isForGood = takesEditForGood(group, isDown === true);
  const continuesOlderEdit = isUnproven(group) && !group.edit?.rollsBack;
  if (continuesOlderEdit && !isForGood) return { ...group, edit };
  const rollback =
    level < NEW_PROGRAM_LEVEL
      ? { proven: isForGood ? definition : edit.proven }
      : rollbackFor(group, definition, isForGood);
  return { ...group, edit: { ...edit, ...rollback, rollsBack: true } };
}

function withoutFailedEdit({ failedEdit: _, ...group }: GroupState): GroupState {
  return group;
}

function redefined(
  { level }: ClusterState,
  before: GroupState,
  definition: GroupDefinition,
): GroupState {
  const replaced = { revision: before.revision, definition: before.definition };
  const after = withoutFormerResources({
    ...before,
    definition,
    revision: before.revision + 1,
    revisions: [...before.revisions, replaced].slice(-REVISION_LIMIT),
    failures: [],
    pending: null,
  });
  return level < BASE_LEVEL ? after : withAddedAddresses(before, after);
}

/** The past of a disk stays as long as a rollback can bring the disk back. */
function withoutFormerResources(group: GroupState): GroupState {
  const { definition, revisions } = group;
  const names = new Set(definition.resources.map((resource) => resource.name));
  return {
    ...group,
    fencedEpoch: Object.fromEntries(
      Object.entries(group.fencedEpoch).filter(([disk]) => names.has(disk)),
    ),
    diskWriters: writersFor(group, [
      definition,
      ...revisions.map((revision) => revision.definition),
    ]),
    powerDuties: hasPowerFence(definition) ? group.powerDuties : [],
    unmanaged: group.unmanaged.filter((other) => names.has(other)),
  };
}

/** Without that resource, the whole group would start in the middle of a repair. */
function faultInMaintenance(upTo: string | undefined, { resources }: GroupDefinition) {
  if (upTo === undefined || resources.some(({ name }) => name === upTo)) return null;
  return `it is in maintenance up to ${upTo}; keep that resource, or choose another with --up-to`;
}

function faultWithVolumes(state: ClusterState, definition: GroupDefinition): string | null {
  if (volumeOf(state, definition.group) !== null) return 'a volume has this name';
  const unknown = volumesUsedBy(definition).find((name) => volumeOf(state, name) === null);
  return unknown === undefined ? null : `there is no volume ${unknown}`;
}

/** Groups must not wait for each other in a circle, nor be both together and apart. */
function faultBetweenGroups(state: ClusterState, definition: GroupDefinition): string | null {
  if (definition.policy === undefined) return null;
  const { group: name } = definition;
  const { with: beside, apart, after } = definition.policy;
  if ([...beside, ...apart, ...after].includes(name)) return 'its policy names the group itself';
  const torn = beside.find((other) => apart.includes(other));
  if (torn !== undefined) return `both with ${torn} and apart from it`;
  if (groupsNeededBy(definition).length === 0) return null;
  const others = Object.values(state.groups)
    .map((group) => group.definition)
    .filter((other) => other.group !== name);
  return faultOfGroupCycle([...others, definition]);
}

function faultOf(definition: GroupDefinition): string | null {
  if (!isName(definition.group)) return NAME_RULE;
  const badName = definition.resources.find((resource) => !isName(resource.name));
  if (badName !== undefined) return `resource ${badName.name}: ${NAME_RULE}`;
  if (definition.resources.filter(isPowerFence).length > 1)
    return 'one power-fence must list all devices';
  return faultOfNeeds(definition.resources);
}
