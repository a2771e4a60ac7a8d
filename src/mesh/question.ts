/** An operator's questions about one machine, and their replies. No decision of the cluster depends on them. */
import { z } from 'zod';
import { counter, id, list, text } from '../lib/schema.ts';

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

export const questionSchema = z.discriminatedUnion('kind', [
  z.object({ kind: z.literal('disks') }),
  z.object({ kind: z.literal('output'), group: id, resource: id, cursor: cursorSchema }),
  z.object({ kind: z.literal('rescan'), group: id }),
  z.object({ kind: z.literal('grow'), group: id, ...growFields }),
  z.object({ kind: z.literal('next-start'), group: id, resources: list(id) }),
]);
export type Question = z.infer<typeof questionSchema>;

export const MOST_DISKS = 4_096;
export const diskSchema = z.object({
  identity: text,
  bytes: counter,
  devices: list(text),
  paths: counter,
});

export const outputFields = {
  text,
  cursor: cursorSchema.describe('ask with it to get the output that follows'),
  hasMore: z.boolean().describe('more output is there already'),
};

export const replySchema = z.discriminatedUnion('kind', [
  z.object({ kind: z.literal('disks'), disks: list(diskSchema, MOST_DISKS) }),
  z.object({ kind: z.literal('output'), ...outputFields }),
  z.object({ kind: z.literal('rescan') }),
  z.object({
    kind: z.literal('grow'),
    ...growthFields,
    problem: z.object({ code: text, detail: text }).nullable(),
  }),
  z.object({ kind: z.literal('next-start'), refusal: text.nullable() }),
  z.object({ kind: z.literal('failed'), detail: text }),
]);
export type Reply = z.infer<typeof replySchema>;
