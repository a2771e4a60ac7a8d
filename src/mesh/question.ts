/** Questions about one machine, and their replies. They come from an operator, or from a peer with shared data. */
import { z } from 'zod';
import { groupDefinitionSchema } from '../cluster/definition.ts';
import { generationSchema } from '../cluster/mirror-generation.ts';
import { counter, finite, id, list, text } from '../lib/schema.ts';
import { labelSchema } from '../mirror/label.ts';
import * as replica from '../replica/exchange.ts';

/** A place in a resource's output. Only the node that wrote it knows its meaning. Empty: near the end. */
export const cursorSchema = z.string().regex(/^[\w=;]{0,255}$/);

export const growFields = {
  resource: id.nullable(),
  size: z
    .string()
    .regex(/^[1-9]\d{0,5}[MGT]iB$/, 'expected a size such as 512MiB, 20GiB or 2TiB')
    .nullable(),
  job: z.string().max(64).nullable(),
};

export const growthFields = {
  job: z.string().max(64).describe('ask with it until `isDone`'),
  steps: list(z.object({ resource: id, layer: text, fromBytes: counter, toBytes: counter })),
  isDone: z.boolean(),
};

const aMirror = { group: id, resource: id };
/** The request was refused. The other fields of the reply are null then. */
const problem = z.object({ code: text, detail: text }).nullable();

const secret = z.string().length(64);
const daemon = z.object({ host: text, port: z.int().min(1).max(65_535) });
/** The addresses of the two daemons on one interconnect, and a secret that is used once. */
const keying = { caller: daemon, called: daemon, secret };

/** Blinding this many files holds the event loop for a few milliseconds. */
export const FILES_PER_PAGE = 8;
/** See `resources/local-files/blinding.ts`. */
const point = z.string().regex(/^[0-9a-f]{64}$/);

export const questionSchema = z.discriminatedUnion('kind', [
  z.object({ kind: z.literal('disks') }),
  /** The reply comes when each receiver of notifications has got a trial alert, or has failed. */
  z.object({ kind: z.literal('trial-alert') }),
  z.object({ kind: z.literal('output'), group: id, resource: id, cursor: cursorSchema }),
  z.object({ kind: z.literal('rescan'), group: id }),
  z.object({ kind: z.literal('grow'), group: id, ...growFields }),
  /** `resources` are running services. `wanted` asks for `lack`. */
  z.object({
    kind: z.literal('next-start'),
    group: id,
    resources: list(id),
    wanted: z.object({ definition: groupDefinitionSchema, resources: list(id) }).optional(),
  }),
  /** Without `from`, it asks only for the version of a group's local files. `points` are blinded a second time. */
  z.object({
    kind: z.literal('files'),
    group: id,
    /** It differs if the nodes would not list the same files. */
    basis: id,
    from: counter.optional(),
    points: list(point, FILES_PER_PAGE).optional(),
  }),
  /** Asks a standby to compare those files now. */
  z.object({ kind: z.literal('compare-files'), group: id }),
  /** Asks the leader to have all standbys do so. It replies when it has heard their results. */
  z.object({ kind: z.literal('fresh-verdicts'), groups: list(id) }),
  /** Asks for the export of a leg on this interconnect. The secret is valid for one connection. */
  z.object({
    kind: z.literal('mirror-export'),
    ...aMirror,
    over: id,
    secret,
    /** Missing: the link is only signed. */
    encrypts: z.literal(true).optional(),
  }),
  /** The asking node is about to end its export. The reply comes when a mark is set, or when that has failed. */
  z.object({ kind: z.literal('mirror-mark'), ...aMirror }),
  /** Reads a disk. `device` null: the one that the definition names. */
  z.object({ kind: z.literal('mirror-disk'), ...aMirror, device: text.nullable() }),
  /** Writes a label, unless the disk holds data. */
  z.object({
    kind: z.literal('mirror-label'),
    ...aMirror,
    device: text.nullable(),
    label: labelSchema,
  }),
  /** Begins a comparison of the legs, or only asks how far it has come. */
  z.object({ kind: z.literal('mirror-compare'), ...aMirror, begins: z.boolean() }),
  z.object({ kind: z.literal('replica-leg'), ...aMirror }),
  /** The asking node has checked that the directory may get this label. */
  z.object({ kind: z.literal('replica-label'), ...aMirror, label: replica.labelSchema }),
  z.object({
    kind: z.literal('replica-invite'),
    ...aMirror,
    pairing: counter,
    invitation: replica.invitationSchema,
  }),
  z.object({
    kind: z.literal('replica-update'),
    ...aMirror,
    pairing: counter,
    update: replica.updateSchema,
  }),
  /** After its reply, the asked node answers encrypted packets for a few seconds. */
  z.object({ kind: z.literal('encryption-trial'), ...keying }),
  /** The caller is going to send its lock traffic with this key. `inUse` names the keys that it sends with now. */
  z.object({ kind: z.literal('lock-key'), ...keying, inUse: list(counter) }),
]);
export type Question = z.infer<typeof questionSchema>;

export const MOST_DISKS = 4_096;
export const diskSchema = z.object({
  identity: text,
  otherIdentity: text
    .optional()
    .describe('a second name of the same disk; a cluster uses only one'),
  bytes: counter,
  devices: list(text),
  paths: counter,
});

export const outputFields = {
  text,
  cursor: cursorSchema.describe('ask with it to get the output that follows'),
  hasMore: z.boolean().describe('more output is there already'),
};

export const trialResultsSchema = list(
  z.object({
    receiver: text,
    detail: text.nullable().describe('why it has failed; null: delivered'),
  }),
);

export const replySchema = z.discriminatedUnion('kind', [
  z.object({ kind: z.literal('trial-alert'), receivers: trialResultsSchema }),
  z.object({ kind: z.literal('disks'), disks: list(diskSchema, MOST_DISKS) }),
  z.object({ kind: z.literal('output'), ...outputFields }),
  z.object({ kind: z.literal('rescan') }),
  z.object({
    kind: z.literal('grow'),
    ...growthFields,
    problem,
  }),
  z.object({
    kind: z.literal('mirror-export'),
    offer: z.object({ pairing: counter, port: counter }).nullable(),
    problem,
  }),
  z.object({
    kind: z.literal('mirror-disk'),
    disk: z
      .object({
        bytes: counter,
        blockBytes: counter,
        label: labelSchema.nullable(),
        isBlank: z.boolean(),
        generation: generationSchema.nullable(),
        era: counter.nullable(),
      })
      .nullable(),
    problem,
  }),
  z.object({ kind: z.literal('mirror-label'), problem }),
  z.object({ kind: z.literal('mirror-mark'), problem }),
  z.object({ kind: z.literal('replica-leg'), leg: replica.legReadingSchema.nullable(), problem }),
  z.object({ kind: z.literal('replica-label'), problem }),
  z.object({ kind: z.literal('replica-invite'), problem }),
  /** `digest` is that of the settings that the standby has now. */
  z.object({ kind: z.literal('replica-update'), digest: id.nullable(), problem }),
  z.object({ kind: z.literal('encryption-trial'), problem }),
  z.object({ kind: z.literal('lock-key'), problem }),
  z.object({
    kind: z.literal('mirror-compare'),
    comparison: z
      .object({
        state: z.enum(['running', 'complete', 'interrupted', 'unreadable']),
        doneBytes: counter,
        differingRegions: counter,
        firstDifference: counter.nullable(),
      })
      .nullable(),
    problem,
  }),
  z.object({ kind: z.literal('next-start'), refusal: text.nullable(), lack: text.optional() }),
  z.object({
    kind: z.literal('files'),
    version: id,
    count: counter,
    files: list(z.object({ path: text, point, builtMs: finite.optional() }), FILES_PER_PAGE),
    points: list(point, FILES_PER_PAGE),
  }),
  z.object({ kind: z.literal('compare-files'), code: id.nullable() }),
  z.object({ kind: z.literal('fresh-verdicts') }),
  z.object({ kind: z.literal('failed'), detail: text }),
]);
export type Reply = z.infer<typeof replySchema>;
