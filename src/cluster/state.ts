/**
 * The replicated state: members, groups, their owners and epochs, and the history. It is plain data, and
 * only `apply` changes it. A snapshot is this value, encoded.
 */

import { z } from 'zod';
import { counter, epoch, fields, finite, list, name, table, text } from '../lib/schema.ts';
import {
  awaitsDaemon,
  disarmFields,
  evidenceSchema,
  extensionFields,
  invitationFields,
  locationPreferenceFields,
  modeSchema,
  offerFields,
  phaseTimingSchema,
  reasonSchema,
  rebootStepSchema,
  repairFields,
  resourceFailureSchema,
  resourceVerbSchema,
  roleSchema,
  unservedMs,
} from './command.ts';
import {
  type GroupDefinition,
  groupDefinitionSchema,
  MAX_MEMBER_NUMBER,
  memberNumberSchema,
  memberSchema,
  type VolumeDefinition,
  volumeDefinitionSchema,
} from './definition.ts';
import { fileLocksSchema } from './file-locks/schema.ts';
import { imagePinSchema } from './image-pin.ts';
import { FIRST_LEVEL } from './level.ts';
import { mirrorStateSchema } from './mirror.ts';
import { outageRecordSchema } from './outages/schema.ts';
import { serviceDataSchema } from './service-data.ts';
import { timingSchema } from './timing.ts';

export const HISTORY_LIMIT = 512;
export const INVITATION_LIMIT = 64;
export const TOMBSTONE_LIMIT = 256;
export const DELETED_LIMIT = 65_535;
export const FAILURE_LIMIT = 64;
export const LOSS_LIMIT = 8;
/** Earlier definitions of one group. */
export const REVISION_LIMIT = 8;
/** Edits of one group that its owner has not completed. */
export const FORMER_LIMIT = 8;
/** Last definitions of deleted groups. */
export const RESTORABLE_LIMIT = 512;
/** Epochs that are remembered for one disk. */
export const WRITER_LIMIT = 8;
/** Ranges of keys that are kept apart for one disk, and the disks that have such ranges. */
export const KEY_RANGE_LIMIT = 8;
export const KEYED_DISK_LIMIT = 65_535;
/** Lines of the history about the repairs of one group. */
export const REPAIR_LIMIT = 5;
/** Lines of the history about the interruptions of one epoch. */
export const INTERRUPTION_LIMIT = 5;
/** Phases in one line of the history. */
export const TIMING_LIMIT = 64;

const memberStateSchema = fields({
  member: memberSchema,
  mode: modeSchema,
  role: roleSchema,
  /** The cluster's newest epoch at each death of this node as an owner. Oldest first. */
  losses: list(epoch, LOSS_LIMIT),
  /** The node's capacity, by kind; null: no limit. */
  capacity: table(finite).nullable(),
  /** Its names at the storage. Missing: it has reported none. */
  initiators: list(text).optional(),
  /** The boot of its machine that it has reported last. */
  bootId: text.optional(),
  /** `bootId` names the boot that shall end. */
  reboot: fields({ step: rebootStepSchema, bootId: text, wasOnline: z.boolean() }).optional(),
  /** How its last reboot ended. */
  lastReboot: fields({ end: z.enum(['done', 'failed', 'cancelled']), detail: text }).optional(),
});
export type MemberState = z.infer<typeof memberStateSchema>;

/** A used invitation stays until it expires, so that a newcomer can ask again for a lost answer. */
export const invitationSchema = fields({ ...invitationFields, usedBy: name.nullable() });
export type Invitation = z.infer<typeof invitationSchema>;

/** A former member. Its replacement inherits the capacity. */
const tombstoneSchema = fields({
  node: name,
  number: memberNumberSchema,
  peerId: name,
  capacity: table(finite).optional(),
  /** The names under which its machine may still reach the storage. */
  initiators: list(text).optional(),
});
export type Tombstone = z.infer<typeof tombstoneSchema>;

export function tombstoneOf({ member, capacity, initiators }: MemberState): Tombstone {
  const { node, number, peerId } = member;
  return { node, number, peerId, ...(capacity && { capacity }), ...(initiators && { initiators }) };
}

/** A long lease. `isHeld`: the owner has reported that it is in force. `isSilent`: the leader misses the owner. */
export const extensionSchema = fields({
  ...extensionFields,
  isHeld: z.boolean(),
  isSilent: z.boolean(),
  /** It ends at most this long after the entry that noted this. Missing: `forMs` after its `extend`. */
  leftMs: finite.optional(),
});
export type Extension = z.infer<typeof extensionSchema>;

export const disarmedSchema = fields(disarmFields);

/** An epoch that was given out and is not proven down. Its lease may still run. */
const unfinishedEpochSchema = fields({
  epoch,
  node: name,
  secretHash: name.nullable(),
  awaitsDaemon,
  /** It has ended on its node, and has no long deadline there. Only the ordinary lease counts. */
  isVacated: z.literal(true).optional(),
});
export type UnfinishedEpoch = z.infer<typeof unfinishedEpochSchema>;

export const takeoverFailureSchema = fields({ epoch, node: name, code: name, detail: text });
export type TakeoverFailure = z.infer<typeof takeoverFailureSchema>;

/** An operator has moved the group to this node. The node ranks first until this expires or is cleared. */
export const locationPreferenceSchema = fields({ ...locationPreferenceFields, by: text });

/** An epoch that may have started what needs the group's power fence (`power-duty.ts`). `bootId`: empty if unknown. */
const powerDutySchema = fields({ epoch, node: text, bootId: text });
export type PowerDuty = z.infer<typeof powerDutySchema>;

/** Traces and read-only users see no value below the key `parameters`. */
const diskFields = { parameters: fields({ identity: text }) };

/** The newest epochs that had one disk (`disk-past.ts`). */
const diskWritersSchema = fields({
  ...diskFields,
  /** Oldest first. `clean`: all its writes have ended. */
  epochs: list(fields({ epoch, clean: z.boolean() }), WRITER_LIMIT),
  /** Each epoch that the list lacks has stopped cleanly. */
  isComplete: z.boolean(),
});
export type DiskWriters = z.infer<typeof diskWritersSchema>;

/** The reservation keys of these epochs, both included. `number` is that of the member; missing: of any member. */
const keyRangeSchema = fields({ from: epoch, to: epoch, number: memberNumberSchema.optional() });
export type KeyRange = z.infer<typeof keyRangeSchema>;

/** The keys that were issued for one disk (`issued-keys.ts`). */
const diskKeysSchema = fields({ ...diskFields, ranges: list(keyRangeSchema, KEY_RANGE_LIMIT) });
export type DiskKeys = z.infer<typeof diskKeysSchema>;

const revisionFields = { revision: counter, definition: groupDefinitionSchema };
const revisionSchema = fields(revisionFields);
export type Revision = z.infer<typeof revisionSchema>;

/** What a group knows about its data and its leftovers. They outlive the group, so this comes back with its name. */
const dataPastFields = {
  /** Whether the next epoch finds the data in order; null: unknown. False until the newest one has stopped cleanly. */
  leftClean: z.boolean().nullable(),
  /** For each disk (by resource name), the newest epoch whose takeover was verified. */
  fencedEpoch: table(epoch),
  /** For the disks of the present and the earlier definitions. A disk that is missing has had no epoch. */
  diskWriters: list(diskWritersSchema),
  /** For the present and the removed services (`data-past.ts`). Missing: there are none, or the level is too low. */
  serviceData: list(serviceDataSchema).optional(),
  /** These values of timeouts were probably written without a unit (`bare-timeouts.ts`). Missing: none. */
  bareTimeoutsMs: list(finite).optional(),
  /** Only the rules of feature level 2 add to this, or read it (`upgrade/level-2-edits.ts`). */
  abandoned: table(fields({ node: name, epoch })).optional(),
  /** The images that have had the data (`image-pin.ts`). Missing: none. */
  images: list(imagePinSchema).optional(),
};

/**
 * - `unowned`: the group has no owner.
 * - `taking-over`: the owner fences, mounts and starts.
 * - `serving`: the owner has reported that it answers clients.
 * - `releasing`: the owner must stop and report it. `releaseTo` comes next.
 */
export const groupPhaseSchema = z.enum(['unowned', 'taking-over', 'serving', 'releasing']);
export type GroupPhase = z.infer<typeof groupPhaseSchema>;

/** The last restart or reload of a resource that an operator has asked for. */
export const resourceOrderSchema = fields({
  id: counter,
  verb: resourceVerbSchema,
  isDone: z.boolean(),
  failure: resourceFailureSchema.nullable(),
});
export type ResourceOrder = z.infer<typeof resourceOrderSchema>;

/** `failure` null: the group has lost its owner during the edit. The failure of an optional resource undoes nothing. */
export const failedEditSchema = fields({
  revision: counter,
  failure: resourceFailureSchema.nullable(),
  isRolledBack: z.boolean(),
  /** The rollback has left these resources their new programs. Missing: none. */
  newPrograms: list(name).optional(),
});

/** A series of repairs (`repairs.ts`). All fields but `count` describe the last one. */
export const repairsSchema = fields({
  count: counter,
  /** Null: the repair was a failover. */
  resource: name.nullable(),
  code: name,
  epoch,
  atMs: finite,
});
export type Repairs = z.infer<typeof repairsSchema>;

export const groupStateSchema = fields({
  definition: groupDefinitionSchema,
  revision: counter,
  mode: modeSchema,
  phase: groupPhaseSchema,
  owner: name.nullable(),
  /** The epoch of the newest `assign`; 0 before the first one. */
  epoch,
  /** The epoch of the `assign` before that one; 0: none, or unknown. */
  previousEpoch: epoch,
  /** Lost members may have had epochs after `epoch`. The next `assign` removes this mark. */
  mayLackEpochs: z.literal(true).optional(),
  previousOwner: name.nullable(),
  /** Whether the data were in order when the newest epoch began; null: unknown. */
  foundClean: z.boolean().nullable(),
  ...dataPastFields,
  reason: reasonSchema,
  leaseRemainderMs: finite,
  shortWaitMs: finite.optional(),
  releaseTo: name.nullable(),
  releaseReason: reasonSchema,
  unfinished: list(unfinishedEpochSchema),
  /** The next owner must switch these machines off, unless they prove their stop. */
  powerDuties: list(powerDutySchema),
  /** Failures during a takeover or in service, until they are forgotten. Oldest first. */
  failures: list(takeoverFailureSchema),
  /** Only for operators. Missing: there was none since the last `holdfast cleanup`. */
  repairs: repairsSchema.optional(),
  /** By node: its failed takeovers since the group last served. They do not age out. */
  failedStarts: table(counter),
  /** Earlier definitions, for `holdfast apply --rollback`. Oldest first. */
  revisions: list(revisionSchema, REVISION_LIMIT),
  locationPreference: locationPreferenceSchema.nullable(),
  /** Replaces `definition` as soon as the group is down everywhere. */
  pending: fields({
    definition: groupDefinitionSchema,
    by: text,
    /** Only if it has replaced another pending definition; see `pendingCount`. */
    count: counter.optional(),
  }).nullable(),
  /** `definition` came while the group was in use, and no owner has reported yet that it works (`edit.ts`). */
  edit: fields({
    /** Their resources may still run, so their claims still count. */
    former: list(groupDefinitionSchema, FORMER_LIMIT),
    /** The last definition that has served, or that came while the group was down, but with the `newPrograms`. */
    proven: groupDefinitionSchema,
    /** These resources have not served yet, and no rollback takes them back (`new-programs.ts`). Missing: none. */
    newPrograms: list(name).optional(),
    /** Missing: the edit began before `ROLLBACK_LEVEL`. */
    rollsBack: z.literal(true).optional(),
    /** What the owner retries, because no rollback can help. */
    failure: resourceFailureSchema.nullable(),
  }).optional(),
  /** The last edit has failed. The next definition removes this. */
  failedEdit: failedEditSchema.optional(),
  /** By resource, for the current epoch. Missing: none. */
  orders: table(resourceOrderSchema).optional(),
  /** By container: why its data would stay behind (`stranded-data.ts`). Missing: none. */
  strandedData: table(fields({ epoch, reason: text })).optional(),
  /** The resources in maintenance. */
  unmanaged: list(name),
  /** An operator wants only this resource and what it needs (`up-to.ts`). */
  upTo: name.optional(),
  /** `upTo` at the newest `assign`. */
  epochUpTo: name.optional(),
  /** The newest epoch in which clients were answered; 0: none. */
  servedEpoch: epoch,
  /** The floating-ip resources whose address has come since that epoch (`new-addresses.ts`). Missing: none. */
  addedAddresses: list(name).optional(),
});
export type GroupState = z.infer<typeof groupStateSchema>;

const membershipFields = {
  node: name,
  number: memberNumberSchema,
  /** From the cluster's counter. It is part of the member's key, and names its lease. */
  epoch,
  /** As they were at the join. */
  addresses: table(name),
  /** It has reported that no process uses its mount again. */
  isSuspended: z.boolean(),
};

const volumeMemberSchema = fields({
  ...membershipFields,
  /** `joining` until its first generation starts, and `mounting` until it has recovered for the first time. */
  status: z.enum(['joining', 'mounting', 'mounted', 'leaving', 'left']),
  /** Its last report in this generation. */
  step: z.enum(['none', 'stopped', 'recovered', 'stalled']),
  wantsToLeave: z.boolean(),
  /** Only for operators: no decision reads it. */
  warning: fields({ code: name, detail: text }).nullable().optional(),
  /** Why it must be expelled. */
  failure: fields({ code: name, detail: text }).nullable(),
});
export type VolumeMember = z.infer<typeof volumeMemberSchema>;

export const volumeStateSchema = fields({
  definition: volumeDefinitionSchema,
  /** The kernel names the volume by this number in each request for a file lock. */
  lockspaceId: counter,
  revision: counter,
  mode: modeSchema,
  generation: counter,
  /**
   * - `unmounted`: it has no member.
   * - `stopping`: the members stop their lock managers, and `fencer` fences.
   * - `recovering`: the members rebuild the locks, and replay the journals of the dead.
   */
  phase: z.enum(['unmounted', 'stopping', 'recovering', 'running']),
  /** Oldest first. */
  members: list(volumeMemberSchema),
  /** Former members, until a recovery has ended. One that is not dead has unmounted gracefully. */
  gone: list(
    fields({
      ...membershipFields,
      isDead: z.boolean(),
      isFenced: z.boolean(),
      /** It went before any present member joined. No kernel may cut its node off: it may be in another volume. */
      predatesMembers: z.literal(true).optional(),
    }),
  ),
  /** The epoch of the newest join. */
  newestEpoch: epoch,
  /** The member that must still fence in this generation. */
  fencer: name.nullable(),
  /** How often this recovery was begun again. */
  retries: counter,
  /** The last word of each node that is not a member. */
  offers: table(fields(offerFields)),
  /** Missing: no process has asked for an fcntl lock yet. */
  locks: fileLocksSchema.optional(),
});
export type VolumeState = z.infer<typeof volumeStateSchema>;

export const historyEntryFields = {
  /** The index of the log entry that made this line. */
  index: counter,
  group: name.nullable(),
  epoch,
  event: z.enum([
    'created',
    'member-admitted',
    'member-removed',
    'invited',
    'invitation-revoked',
    'role',
    'witness',
    'recovered',
    'defined',
    'deleted',
    'assigned',
    'released',
    'stopped',
    'fenced',
    'power-fenced',
    'data-recorded',
    'data-accepted',
    'serving',
    'repair',
    'resumed',
    'last-served',
    'takeover-failed',
    'mode',
    'level',
    'forgotten',
    'location-preference',
    'capacity',
    'initiators',
    'reboot',
    'rebooted',
    'timeouts',
    'returned',
    'interconnect',
    'expired',
    'to-be-defined',
    'edited',
    'ordered',
    'abandoned',
    'extended',
    'extension-ended',
    'owner-silent',
    'disarmed',
    'armed',
    'mirror-created',
    'mirror-alone',
    'mirror-synced',
    'mirror-forgot',
    'mirror-replaced',
    'mirror-trusted',
    'mirror-deleted',
    'mirror-grows',
    'volume-defined',
    'volume-deleted',
    'volume-mode',
    'volume-joined',
    'volume-left',
    'volume-expelled',
    'volume-retried',
    'volume-degraded',
    'volume-well',
    'volume-fenced',
    'volume-started',
    'volume-running',
  ]),
  /** Only in the events of a volume. `joined`, `left`, `expelled` and `retried` each begin a generation. */
  volume: name.optional(),
  generation: counter.optional(),
  node: name.nullable(),
  from: name.nullable(),
  reason: reasonSchema.nullable(),
  evidence: evidenceSchema.nullable(),
  timings: list(phaseTimingSchema),
  detail: text,
  /** Only in `defined` and `deleted`: the definition that came or went. */
  defined: revisionSchema.optional(),
  /** Only in `serving`: the epoch runs the group only up to this resource, and answers no client. */
  upTo: name.optional(),
  /** Only in `fenced` and the events of a mirror: the resource is a replicated database. */
  isReplicated: z.literal(true).optional(),
  /** Only in `returned`: how long the machine was silent. */
  silentMs: counter.optional(),
  /** Only in `repair`. */
  repair: fields(repairFields).optional(),
  /** In `resumed`, `last-served`, and a line that ends a group's service: when the outage began (`command.ts`). */
  unservedMs,
  /** Only in `resumed`. With a `count` above 1, `lastedMs` spans all these interruptions. */
  interruption: fields({ lastedMs: finite, isPlanned: z.boolean(), count: counter }).optional(),
  /** Only in `stopped`: every resource was stopped gracefully, not by force. */
  clean: z.boolean().optional(),
  /** The wall clock in the log entry, in milliseconds since 1970. */
  atMs: finite.optional(),
};
const historyEntrySchema = fields(historyEntryFields);
export type HistoryEntry = z.infer<typeof historyEntrySchema>;

export const stateSchema = fields({
  /** The name of the cluster. */
  clusterId: name.nullable(),
  /** Random, and never changed (`identity.ts`). Missing: an older release has founded the cluster. */
  identity: name.optional(),
  /** Only without an `identity`, from `IDENTITY_LEVEL` on. The disk that was assigned last comes last. */
  issuedKeys: list(diskKeysSchema, KEYED_DISK_LIMIT).optional(),
  firstEpoch: epoch,
  /** The newest epoch that was given out; `firstEpoch - 1` before the first one. */
  lastEpoch: epoch,
  mode: modeSchema,
  /** Null: no timeouts are committed, and each node uses those of its file. */
  timing: timingSchema.nullable(),
  members: table(memberStateSchema),
  /** The address of the witness. Null: an operator has removed it. Missing: there never was one. */
  witness: name.nullable().optional(),
  /** Oldest first. At most one for each peer id. */
  invitations: list(invitationSchema, INVITATION_LIMIT),
  /** Oldest first. */
  removed: list(tombstoneSchema, TOMBSTONE_LIMIT),
  /** Numbers and names are given again only to a replacement. */
  usedNumbers: list(memberNumberSchema, MAX_MEMBER_NUMBER),
  usedNames: list(name, MAX_MEMBER_NUMBER),
  /** By node. One outlasts a member that `recover` removes, because that machine may still serve. Missing: none. */
  extensions: table(extensionSchema).optional(),
  /** An operator wants each owner to have an extension. */
  disarmed: disarmedSchema.optional(),
  groups: table(groupStateSchema),
  /** Missing: there never was one. */
  volumes: table(volumeStateSchema).optional(),
  /** By `mirrorKey`. A record outlives its group, as the disks do. Missing: there never was one. */
  mirrors: table(mirrorStateSchema).optional(),
  /** The highest id of any mirror's pairing. A new record counts on from it, so a late command cannot match its ids. */
  lastPairing: counter.optional(),
  /** For people only: it forgets, so no decision may read it. */
  history: list(historyEntrySchema, HISTORY_LIMIT),
  /** By group, also only for people (`outages/`). Missing: no group has a record, or the level is too low. */
  outages: table(outageRecordSchema).optional(),
  /** The committed feature level (`level.ts`). */
  level: counter,
  /** Groups and volumes that were deleted and not defined again. No configuration file brings them back. */
  deleted: list(name, DELETED_LIMIT),
  /** The last definitions of the groups that were deleted last. Oldest first. */
  restorable: list(fields({ ...revisionFields, past: fields(dataPastFields) }), RESTORABLE_LIMIT),
  /** An operator has recovered the cluster and has not set it online since. */
  recovered: z.boolean(),
});
export type ClusterState = z.infer<typeof stateSchema>;

export const emptyState: ClusterState = {
  clusterId: null,
  firstEpoch: 1,
  lastEpoch: 0,
  mode: 'online',
  timing: null,
  members: {},
  invitations: [],
  removed: [],
  usedNumbers: [],
  usedNames: [],
  groups: {},
  history: [],
  level: FIRST_LEVEL,
  deleted: [],
  restorable: [],
  recovered: false,
};

/** A group that was defined and has had no owner. */
export function firstState(definition: GroupDefinition): GroupState {
  return {
    definition,
    revision: 1,
    mode: 'online',
    phase: 'unowned',
    owner: null,
    epoch: 0,
    previousEpoch: 0,
    previousOwner: null,
    foundClean: true,
    leftClean: true,
    reason: 'boot',
    leaseRemainderMs: 0,
    releaseTo: null,
    releaseReason: 'boot',
    unfinished: [],
    fencedEpoch: {},
    diskWriters: [],
    powerDuties: [],
    failures: [],
    failedStarts: {},
    revisions: [],
    locationPreference: null,
    pending: null,
    unmanaged: [],
    servedEpoch: 0,
  };
}

/** A volume before its first definition is applied. */
export function firstVolumeState(definition: VolumeDefinition, lockspaceId: number): VolumeState {
  return {
    definition,
    lockspaceId,
    revision: 0,
    mode: 'online',
    generation: 0,
    phase: 'unmounted',
    members: [],
    gone: [],
    newestEpoch: 0,
    fencer: null,
    retries: 0,
    offers: {},
  };
}
