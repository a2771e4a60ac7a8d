/**
 * The record of a group's outages, as the replicated state stores it. All times are on the leader's wall clock, in
 * whole milliseconds since 1970.
 */
import { z } from 'zod';
import { CAUSE_KINDS, STAGE_KINDS } from '../../lib/outage.ts';
import { PHASES } from '../../lib/phases.ts';
import { bytes, counter, epoch, fields, finite, list, name, text } from '../../lib/schema.ts';

/** Steps in one report of an owner. */
export const STEP_LIMIT = 64;

export const causeSchema = fields({
  kind: z.enum(CAUSE_KINDS),
  /** Where it happened. */
  node: name.nullable(),
  resource: name.optional(),
  code: name.optional(),
  /** Who gave the order, or the message about the failure. */
  detail: text,
});
export type Cause = z.infer<typeof causeSchema>;

export const STEP_PHASES = ['stop', ...PHASES] as const;

export const stepFields = {
  phase: z.enum(STEP_PHASES),
  /** Missing: the step is the leader's, or an older release has measured it. */
  resource: name.optional(),
  durationMs: finite,
  hasFailed: z.literal(true).optional(),
};

/** What only the owner knows about an interruption. Each step began `agoMs` before the date of the entry. */
export const accountSchema = fields({
  /** Null: it was told to stop, or its start has not failed. */
  cause: causeSchema.nullable(),
  /** The first failure during a planned interruption. */
  setback: causeSchema.optional(),
  /** For this time before the interruption, the owner cannot tell whether clients were served. */
  suspicion: fields({ cause: causeSchema, durationMs: finite }).optional(),
  steps: list(fields({ ...stepFields, agoMs: finite }), STEP_LIMIT),
});
export type Account = z.infer<typeof accountSchema>;

/** What the leader has waited for last, before it assigned a group. */
export const waitSchema = fields({ code: name, lastedMs: finite });
export type Wait = z.infer<typeof waitSchema>;

/** `takeover` counts the takeovers of the outage from 1. It is 0 for a stop, and for a start that did not serve. */
const stepSchema = fields({ ...stepFields, node: name, atMs: finite, takeover: counter });
export type Step = z.infer<typeof stepSchema>;

/** A stage lasts until the next one begins. It explains the time that no step has measured. */
const stageSchema = fields({ kind: z.enum(STAGE_KINDS), atMs: finite });
export type Stage = z.infer<typeof stageSchema>;

const openOutageSchema = fields({
  startMs: finite,
  /** Before this time, the group may have served. */
  knownFromMs: finite,
  /** Null: the group had not served before, or was stopped on purpose. */
  from: name.nullable(),
  /** The newest epoch that it concerns. */
  epoch,
  takeovers: counter,
  /** Why the last takeover was assigned, as in `reasonSchema`. Null: there was none. */
  reason: z.enum(['boot', 'failover', 'move', 'restart']).nullable(),
  cause: causeSchema,
  /** The first thing that went wrong afterwards. */
  setback: causeSchema.optional(),
  /** Empty: the record has dropped them, together with the steps and the details of the causes. */
  stages: list(stageSchema),
  steps: list(stepSchema),
});
export type OpenOutage = z.infer<typeof openOutageSchema>;

/** `index` is that of the log entry that has ended it. `to` is null if another outage follows at once. */
export type EndedOutage = OpenOutage &
  Readonly<{ endMs: number; to: string | null; index: number }>;

const sumsSchema = fields({
  planned: counter,
  unplanned: counter,
  /** All their time is unknown. */
  possible: counter,
  plannedMs: finite,
  unplannedMs: finite,
  unknownMs: finite,
});
/** The number of outages, and their time. */
export type Sums = z.infer<typeof sumsSchema>;

/** Free text stays outside the bytes, where a trace can mask it. */
const packedPastSchema = fields({ packed: bytes, detail: text });
export type PackedPast = z.infer<typeof packedPastSchema>;

const presentSchema = z.discriminatedUnion('kind', [
  z.strictObject({
    kind: z.literal('served'),
    owner: name,
    epoch,
    sinceMs: finite,
    /** The leader last confirmed it at this time. An outage whose start no node knows has begun later. */
    confirmedMs: finite.optional(),
    /** The service is older than the record. */
    isOlder: z.literal(true).optional(),
    /** The operator whose new mode will end the service. The planner's release names only the mode. */
    order: fields({ detail: text }).optional(),
    /** The operator of the last edit or restart of a resource. The owner's report does not name anybody. */
    change: fields({ detail: text }).optional(),
  }),
  z.strictObject({
    kind: z.literal('down'),
    outage: openOutageSchema,
    /** The service before it began at this time, so the outage cannot have begun earlier. */
    earliestMs: finite,
    /** An operator or a policy has ordered what goes on now, even if the outage began with a failure. */
    isOrdered: z.boolean(),
    /**
     * The release has found the group out of service, as far as the leader knew. It is the cause if the owner
     * disagrees.
     */
    release: fields({ cause: causeSchema, atMs: finite }).optional(),
  }),
]);
export type Present = Readonly<z.infer<typeof presentSchema>>;

export const outageRecordSchema = fields({
  /** The record says nothing about the time before. */
  sinceMs: finite,
  present: presentSchema,
  /** The group is in maintenance, so nothing notices whether it serves. */
  unwatchedSinceMs: finite.optional(),
  /** Of all outages that have ended. */
  totals: sumsSchema,
  past: packedPastSchema,
});
export type OutageRecord = z.infer<typeof outageRecordSchema>;
