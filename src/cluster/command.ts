/**
 * The commands that the log carries. These schemas are their only description: the types are inferred,
 * and the wire and the log are checked by them. `apply` decides whether a command fits the state.
 */

import { z } from 'zod';
import { EVIDENCE_KINDS } from '../lib/evidence.ts';
import { PHASES, type PhaseTiming } from '../lib/phases.ts';
import { counter, epoch, fields, finite, list, name, table, text } from '../lib/schema.ts';
import {
  groupDefinitionSchema,
  MAX_MEMBER_NUMBER,
  memberSchema,
  volumeDefinitionSchema,
} from './definition.ts';
import { lockRequestSchema } from './file-locks/schema.ts';
import { imagePinFields } from './image-pin.ts';
import { mirrorFields } from './mirror.ts';
import { generationSchema } from './mirror-generation.ts';
import { accountSchema, waitSchema } from './outages/schema.ts';
import { dataRecordSchema, dataStampSchema } from './service-data.ts';
import { timeoutsSchema } from './timing.ts';

/** In `standby` the subject runs nothing. In `maintenance` the cluster leaves the subject alone. */
export const modeSchema = z.enum(['online', 'standby', 'maintenance']);
export type Mode = z.infer<typeof modeSchema>;

/**
 * What a member should be; Raft's configuration follows. A learner receives the log and may own groups,
 * but does not vote. A leaving member gives up its groups and is then removed.
 */
export const roleSchema = z.enum(['voter', 'learner', 'leaving']);
export type MemberRole = z.infer<typeof roleSchema>;

export const rebootStepSchema = z.enum(['queued', 'draining', 'rebooting']);

/** Why a group was assigned. Applications get it as HOLDFAST_REASON. */
export const reasonSchema = z.enum(['boot', 'failover', 'move', 'restart']);
export type Reason = z.infer<typeof reasonSchema>;

/** What the leader knew when it decided. `holdfast why` reads it from the history. */
export const evidenceSchema = fields({
  kind: z.enum(EVIDENCE_KINDS),
  observer: name,
  /** How long the owner had been silent on each interconnect. */
  perInterconnectMs: table(finite),
  detail: text,
});
export type Evidence = z.infer<typeof evidenceSchema>;

export const phaseTimingSchema: z.ZodType<PhaseTiming> = fields({
  phase: z.enum(PHASES),
  resource: name.optional(),
  node: name,
  startedMs: finite,
  durationMs: finite,
  incarnation: counter,
});

/** Milliseconds since 1970. Only the leader compares it with a clock; `apply` has none. */
const expiresAtMs = finite;
/** The operator, or the part of the program, that gave the order. */
const by = text;
const timings = list(phaseTimingSchema);
/**
 * Only for the history: the group was last known to be served this long before the entry's date. Null: its proposer
 * does not know when. Missing: the entry ends no service, or the level is below `OUTAGE_LEVEL`.
 */
export const unservedMs = finite.nullable().optional();

export const invitationFields = {
  /** The peer id of the one-time key. */
  peerId: name,
  /** The only name that the newcomer may take; null: any. */
  node: name.nullable(),
  /** The peer id of the member whose name and number the newcomer gets. */
  replaces: name.optional(),
  role: roleSchema.exclude(['leaving']),
  expiresAtMs,
  /** On the same clock as `expiresAtMs`. It shows a leader whose clock is behind. */
  madeAtMs: finite.optional(),
  by,
};

export const locationPreferenceFields = { node: name, expiresAtMs };

/** A longer disarm would be forgotten, and the packet filter counts no further than a day. */
export const LONGEST_EXTENSION_MS = 12 * 3_600_000;
const forMs = z.number().min(0).max(LONGEST_EXTENSION_MS);

export const extensionFields = {
  /** The owner chooses it, and never uses it again. */
  id: name,
  purpose: z.enum(['restart', 'disarm']),
  /** Counted from the moment at which the owner asked. */
  forMs,
  /** Of the node's machine. No deadline outlives that boot. Missing: unknown. */
  bootId: text.optional(),
};

export const disarmFields = { forMs, expiresAtMs, by };

/** Set: after a crash of the daemon, the guardian waits for a new one while the lease lasts. */
export const awaitsDaemon = z.literal(true).optional();

export const repairFields = { resource: name, action: z.enum(['restart', 'remount', 'put-back']) };

export const resourceFailureSchema = fields({ resource: name, code: name, detail: text });
export type ResourceFailure = z.infer<typeof resourceFailureSchema>;

export const resourceVerbSchema = z.enum(['restart', 'reload']);
export type ResourceVerb = z.infer<typeof resourceVerbSchema>;

/** The group's `pendingCount`. Missing: any. */
const expectedPending = counter.optional();

/** `apply` compares the expected epoch, so a command that was planned on an old state is harmless. */
const guard = { group: name, expectedEpoch: epoch };

function kind<K extends string, S extends z.ZodRawShape>(word: K, shape: S) {
  return z.strictObject({ kind: z.literal(word), ...shape });
}

const aNode = kind('node', { node: name });
const aGroup = kind('group', { group: name });
const aResource = kind('resource', { group: name, resource: name });

/** The leg of one node. */
const aLeg = { group: name, resource: name, node: name };
/** `generation` is missing below `GENERATION_LEVEL`. */
const aMark = { ...aLeg, pairing: counter, mark: counter, generation: generationSchema.optional() };

const volumeGuard = { volume: name, expectedGeneration: counter };
const generation = counter;

/** `code` says why the node cannot mount the volume. Null: this run of its daemon can, and holds nothing of it. */
export const offerFields = { incarnation: counter, code: name.nullable(), detail: text };

const memberReportSchema = z.discriminatedUnion('kind', [
  // Its key is registered, and its lock manager grants nothing.
  kind('stopped', { generation }),
  // The disk refuses every former member.
  kind('fenced', { generation, timings }),
  kind('recovered', { generation, timings }),
  // A new daemon has adopted the mount, and cannot continue this generation.
  kind('stalled', { generation }),
  // Its daemon ends.
  kind('wants-to-leave', {}),
  // A new daemon has adopted the mount that the earlier one could not unmount.
  kind('stays', {}),
  // It has unmounted gracefully.
  kind('left', {}),
  kind('failed', { code: name, detail: text }),
  // `code` says why the mount is degraded. Null: it is well again.
  kind('health', { code: name.nullable(), detail: text }),
  // No process uses the mount in this epoch again, so its lease needs no wait.
  kind('suspended', {}),
]);
export type MemberReport = Readonly<z.infer<typeof memberReportSchema>>;

export const commandSchema = z.discriminatedUnion('kind', [
  kind('create-cluster', {
    clusterId: name,
    firstEpoch: epoch,
    timeouts: timeoutsSchema.optional(),
  }),
  // A one-time key may bring in one member, which proves that it holds the private half (P7).
  kind('invite', invitationFields),
  kind('revoke-invitation', { peerId: name, by }),
  kind('admit-member', {
    member: memberSchema,
    /** The peer id of the invitation that is used up. Null only for the founders. */
    invitation: name.nullable(),
  }),
  kind('set-role', { node: name, role: roleSchema, by }),
  // The witness votes while exactly two members vote. Null: the cluster has none.
  kind('set-witness', { address: name.nullable(), by }),
  // The last step of leaving: the node is out of Raft's configuration and holds nothing.
  kind('remove-member', { node: name }),
  // The majority is lost for good. An operator writes this entry while the survivors are down.
  kind('recover', { survivors: list(name, MAX_MEMBER_NUMBER), epochJump: epoch, by }),
  kind('define-group', {
    definition: groupDefinitionSchema,
    /** 0: the group must not exist yet. */
    expectedRevision: counter,
    expectedPending,
    by,
    /** Allows new resources for a group in use: the leader stops it, defines it, and starts it again. */
    whenDown: z.literal(true).optional(),
    /** Allows new resources for a group in use, except for its storage: the owner changes them (`edit.ts`). */
    inPlace: z.literal(true).optional(),
    /** The group is not served, whatever its phase says. So this edit is never rolled back (`rollback.ts`). */
    isDown: z.literal(true).optional(),
  }),
  // The owner runs this revision, or says what keeps it from that. `hasLeftovers`: a former resource may still run.
  kind('edited', {
    ...guard,
    node: name,
    revision: counter,
    failure: resourceFailureSchema.nullable(),
    hasLeftovers: z.boolean(),
  }),
  kind('order-resource', { group: name, resource: name, verb: resourceVerbSchema, by }),
  kind('order-done', {
    ...guard,
    resource: name,
    id: counter,
    failure: resourceFailureSchema.nullable(),
  }),
  // The owner cannot stop this optional resource. It gives the group up only after this entry, which keeps every
  // later owner from starting a second instance.
  kind('abandon', { ...guard, node: name, resource: name }),
  kind('delete-group', { group: name, expectedRevision: counter.optional(), expectedPending, by }),
  // Gives the group to a new owner, in the cluster's next epoch.
  kind('assign', {
    ...guard,
    unservedMs,
    node: name,
    reason: reasonSchema,
    evidence: evidenceSchema,
    /** The new owner waits this long, counted from receipt. 0: every earlier epoch is proven down. */
    leaseRemainderMs: finite,
    /** The earlier owners are dark. This wait suffices, unless a machine still answers for an address. */
    shortWaitMs: finite.optional(),
    /** Only for the record of outages. */
    waited: waitSchema.optional(),
    /** The phases `detect` and `elect`, on the leader's clock. */
    timings,
  }),
  // A graceful hand-over: the owner stops and reports `stopped`. Then the leader assigns the group.
  kind('release', {
    ...guard,
    unservedMs,
    to: name.nullable(),
    reason: reasonSchema,
    by,
    /** Replaces the group's location preference. */
    locationPreference: fields(locationPreferenceFields).optional(),
    /** Groups of the same owner that are released after this one has stopped. They flush now, while all still serve. */
    flushAhead: list(name).optional(),
    /** An operator's restart of a group with pinned images (`image-pin.ts`). */
    renewsImages: z.literal(true).optional(),
  }),
  // The hash of the secret whose publication proves that this epoch was torn down (`teardown-hash.ts`).
  kind('teardown-hash', { ...guard, node: name, secretHash: name, awaitsDaemon }),
  // A node asks for one long lease, and the commit grants it (`apply/extension.ts`).
  kind('extend', { node: name, ...extensionFields }),
  // Its guardian has acknowledged the long lease.
  kind('extension-held', { node: name, id: name }),
  // It has given the long lease up, or any node has seen it run out.
  kind('end-extension', { node: name, id: name, detail: text }),
  // This epoch has no long deadline and gets none, so the node's extension does not keep the group.
  kind('vacated', { ...guard, node: name }),
  // From this entry on, each of these extensions lasts at most `leftMs`. A new daemon then counts only that.
  kind('extensions-counted', { left: list(fields({ node: name, id: name, leftMs: finite })) }),
  // No failover tells of the death of a disarmed owner, so the leader reports its silence.
  kind('owner-silent', { node: name, isSilent: z.boolean() }),
  // An operator wants all owners to extend their leases.
  kind('disarm', disarmFields),
  // With `expiredByMs`, it ends only a disarm that expires no later.
  kind('arm', { expiredByMs: expiresAtMs.optional(), by }),
  // An operator vouches that machines are off: these nodes with an extension, and the former owners of these groups.
  kind('vouch', { nodes: list(name), groups: list(name), by }),
  kind('stopped', {
    ...guard,
    unservedMs,
    node: name,
    /** False: the resources were torn down by force. */
    clean: z.boolean(),
    /** The processes that the owner has killed, although they were no part of the group. Missing: none. */
    killed: text.optional(),
    account: accountSchema.optional(),
    /** `guardian` needs the secret whose hash was committed for this epoch. */
    proof: z.enum(['owner', 'guardian']),
    secret: text.nullable(),
  }),
  kind('fenced', { ...guard, node: name, disk: name }),
  // The owner's power fence has succeeded. It starts what needs the fence only after this entry (`power-duty.ts`).
  kind('power-fenced', { ...guard, node: name, bootId: text }),
  // The owner has created or adopted the data of a service. It launches the server only after this entry.
  kind('record-data', { ...guard, node: name, resource: name, record: dataRecordSchema }),
  // The owner has stamped the data with this identity. Nothing waits for this entry.
  kind('stamp-data', { ...guard, resource: name, identity: text, stamp: dataStampSchema }),
  // The owner has found why a running service would not start again. Null: it would.
  kind('judge-restart', { ...guard, resource: name, unsafe: text.nullable() }),
  // The owner launches a container only after this entry. `replaces` is the id of the pin that it has seen.
  kind('pin-image', { ...guard, pin: fields(imagePinFields), replaces: name.nullable() }),
  // An operator lets the next start of a service adopt other data, or create them if `mayBeEmpty`.
  kind('accept-data', {
    group: name,
    /** Null: the group's only service. */
    resource: name.nullable(),
    mayBeEmpty: z.boolean(),
    /** The operator accepts only that this node sorts text differently. */
    collationOf: name.optional(),
    by,
  }),
  // The commands about a mirror (`apply/mirrors.ts`).
  kind('mirror-create', { ...aLeg, ...mirrorFields, legIds: table(name), by }),
  kind('mirror-alone', {
    ...aLeg,
    expectedEpoch: epoch,
    forgetsMark: z.boolean(),
    /** Only in a takeover: what the check of the leg has read. Null: the leg has no generation. */
    generation: generationSchema.nullable().optional(),
    /** The node formats the era metadata for the new size. Nothing was written since the mark. */
    growth: fields({ legBytes: counter, equalBytes: counter }).optional(),
    detail: text,
  }),
  kind('mirror-join', {
    ...aLeg,
    legId: name,
    pairing: counter,
    /** The newest one on the joining leg. Null: it has none. It counts only below `GENERATION_LEVEL`. */
    era: counter.nullable(),
    /** That of the joining leg. */
    generation: generationSchema.optional(),
    /** The interconnect of the export. */
    over: name.optional(),
    isEncrypted: z.literal(true).optional(),
  }),
  kind('mirror-copy', { ...aLeg, pairing: counter }),
  kind('mirror-checkpoint', { ...aMark, copiedBytes: counter }),
  kind('mirror-synced', aMark),
  kind('mirror-generation', { ...aLeg, generation: generationSchema }),
  kind('mirror-grow', { group: name, resource: name, id: mirrorFields.id, legBytes: counter, by }),
  kind('mirror-forget', {
    ...aLeg,
    detail: text,
    /** The node has found an old image of its leg. The two values keep a late entry from hitting a repaired leg. */
    rollback: fields({ lineage: name, pairings: counter }).optional(),
  }),
  kind('mirror-replace', { ...aLeg, legId: name, by }),
  kind('mirror-trust', {
    ...aLeg,
    ...mirrorFields,
    legId: name,
    /** From the label of the other leg. Null: its node has not answered, or it has no such label. */
    peerLegId: name.nullable(),
    mayBeIncomplete: z.boolean(),
    /** Random. Missing below `GENERATION_LEVEL`. */
    lineage: name.optional(),
    /** That of the trusted leg. */
    generation: generationSchema.optional(),
    by,
  }),
  // `id` is that of the mirror which the operator has confirmed.
  kind('mirror-delete', { group: name, resource: name, id: mirrorFields.id, by }),
  // The owner answers clients.
  kind('serving', { ...guard, node: name, timings }),
  // Adds phases that were measured after the `assign`, such as the leader's `decide`.
  kind('report', { ...guard, node: name, timings }),
  // The owner repairs a broken resource in place. Only the history keeps it.
  kind('repair', { ...guard, node: name, ...repairFields, code: name, detail: text }),
  // The owner serves again after an interruption within this epoch, which may be over by now. Only for the history.
  kind('resumed', {
    group: name,
    epoch,
    node: name,
    unservedMs: finite,
    lastedMs: finite,
    isPlanned: z.boolean(),
    account: accountSchema.optional(),
  }),
  // The leader did not know when this epoch last served, but this node does. Only the history keeps it.
  kind('last-served', { group: name, epoch, node: name, unservedMs: finite }),
  // The leader has seen all groups but these served within the last `agoMs`. Only the records of outages keep it.
  kind('still-served', { agoMs: finite, except: list(name) }),
  kind('takeover-failed', { ...guard, node: name, code: name, detail: text, unservedMs }),
  // The owner is gone, and the leader has seen the last lease of every unfinished epoch run out.
  kind('expired', { ...guard, detail: text, unservedMs }),
  kind('set-mode', {
    subject: z.discriminatedUnion('kind', [aNode, aGroup, aResource, kind('cluster', {})]),
    mode: modeSchema,
    by,
  }),
  // The group runs only this resource and what it needs, until it is set online (`up-to.ts`).
  kind('set-up-to', { group: name, resource: name, by }),
  // Every member knows this feature level (`level.ts`). Only a founding leader adds `identity` (`identity.ts`).
  kind('set-level', { level: counter, identity: name.optional() }),
  // Failures of a group, or losses of a node, no longer count up to this epoch.
  // With `late-writes`, the operator also vouches that the group's writes up to this epoch have ended.
  kind('forget-failures', {
    subject: z.discriminatedUnion('kind', [aNode, aGroup, kind('late-writes', { group: name })]),
    throughEpoch: epoch,
    /** The group's series of repairs ends too (`repairs.ts`). */
    withRepairs: z.literal(true).optional(),
    by,
  }),
  kind('clear-location-preference', { group: name, by }),
  // Begins a change of the timeouts (`timing.ts`).
  kind('set-timeouts', { wanted: timeoutsSchema, by }),
  // The leader has used this revision for longer than any lease lasts.
  kind('advance-timeouts', { expectedRevision: counter }),
  // The same daemon is back from a silence of its machine that cost a failover. Only the history changes.
  kind('returned', { node: name, silentMs: counter }),
  // A member reports the names under which the storage knows it (`initiators.ts`).
  kind('set-initiators', { node: name, initiators: list(text) }),
  // A member reports which boot of its machine this is. Only the history uses that.
  kind('booted', { node: name, bootId: text }),
  // An operator vouches that no removed machine uses the names of this member any more.
  kind('inherit-initiators', { node: name, by }),
  // An operator queues or cancels a reboot. The node proposes the other steps (`apply/reboot.ts`).
  kind('reboot', {
    node: name,
    step: z.enum([...rebootStepSchema.options, 'done', 'failed', 'cancelled']),
    bootId: text,
    detail: text,
  }),
  // Gives members new addresses on one interconnect, which may be new. Null removes the interconnect.
  kind('set-interconnect', { interconnect: name, addresses: table(name).nullable(), by }),
  kind('set-capacity', { node: name, capacity: table(finite).nullable(), by }),
  kind('define-volume', { definition: volumeDefinitionSchema, expectedRevision: counter, by }),
  kind('delete-volume', { volume: name, expectedRevision: counter.optional(), by }),
  kind('set-volume-mode', { volume: name, mode: modeSchema, by }),
  kind('offer-mount', { volume: name, revision: counter, node: name, ...offerFields }),
  // Each generation has one cause. `retry` keeps the members, and names one that has not recovered.
  kind('begin-generation', {
    ...volumeGuard,
    change: z.enum(['join', 'remove', 'retry']),
    node: name,
    evidence: evidenceSchema,
    timings,
  }),
  // All members have stopped, the disk refuses the dead, and the leader has seen their leases run out.
  kind('start-generation', volumeGuard),
  kind('order-unmount', { ...volumeGuard, node: name }),
  // About the member with this epoch.
  kind('member-report', { volume: name, epoch, report: memberReportSchema }),
  kind('file-lock', { volume: name, epoch, request: lockRequestSchema }),
  // Goes on with the waits for which one entry had no time (`file-locks/waiters.ts`).
  kind('grant-locks', { volume: name, extraPasses: counter }),
]);
export type Command = Readonly<z.infer<typeof commandSchema>>;
export type CommandOf<K extends Command['kind']> = Extract<Command, { readonly kind: K }>;

/** A log entry. The proposer recognises its own entry by the first three fields. */
export const envelopeSchema = fields({
  origin: name,
  incarnation: counter,
  requestId: counter,
  command: commandSchema,
  /** The leader's wall clock, for people only. An entry that was written offline has none. */
  atMs: finite.optional(),
});
export type CommandEnvelope = z.infer<typeof envelopeSchema>;

/** The one group that a command can change. Null: it may concern any group. */
export function groupNamedBy(command: Command): string | null {
  if (command.kind === 'define-group') return command.definition.group;
  return 'group' in command ? command.group : null;
}
