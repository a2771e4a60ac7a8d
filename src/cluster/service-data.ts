/**
 * What the cluster knows about the data of a service, such as a PostgreSQL database.
 *
 * Creating or adopting data is a committed event. Every later start compares the directory with the record, so a
 * service never serves an empty or a foreign database in place of its own.
 */
import { z } from 'zod';
import { fields, list, name, text } from '../lib/schema.ts';

export const dataRecordSchema = fields({
  /** Tells these data from all others, and from a copy of them. Only the agent interprets it. */
  identity: text,
  /** The major version that the data need, such as `15` or `10.11`. Empty: any version fits. */
  version: text,
  /** The accounts that own the files, each as `NAME=UID:GID`. */
  accounts: list(text),
});
export type DataRecord = z.infer<typeof dataRecordSchema>;

const expectedDataSchema = z.union([
  // The service is new, or an operator has allowed empty data. It adopts the data that it finds, or creates some.
  fields({ kind: z.literal('any-or-none') }),
  // It has served without a record, or an operator has accepted other data. It adopts data, and creates none.
  fields({ kind: z.literal('any') }),
  fields({ kind: z.literal('recorded'), record: dataRecordSchema }),
]);
/** What the next start of a service may do with its directory. */
export type ExpectedData = z.infer<typeof expectedDataSchema>;

export const serviceDataSchema = fields({
  resource: name,
  type: name,
  expected: expectedDataSchema,
});
export type ServiceData = z.infer<typeof serviceDataSchema>;
