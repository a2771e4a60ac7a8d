/**
 * What the cluster knows about the data of a service, such as a PostgreSQL database.
 *
 * Creating or adopting data is a committed event. Every later start compares the directory with the record, so a
 * service never serves an empty or a foreign database in place of its own.
 */
import { z } from 'zod';
import { counter, epoch, fields, finite, list, name, table, text } from '../lib/schema.ts';

const needSchema = fields({
  kind: z.enum(['locale', 'library', 'file', 'directory', 'link']),
  name: text,
  /** What the service's user may do with that path on the owner, as some of the letters `rwx`. */
  rights: text.optional(),
  /** What uses it, such as `the database shop`. */
  of: text,
  /** A setting names it, so the server would not start or admit clients without it. */
  isRequired: z.literal(true).optional(),
  /** The node that serves the data lacks it too. */
  isMissing: z.literal(true).optional(),
});
/** Something that the data use on their node, and that does not move with the group (`resources/services/needs.ts`). */
export type Need = z.infer<typeof needSchema>;

/** The needs as a daemon below `COLLATION_LEVEL` knows them. It checks only that a path exists. */
export function withoutRights(needs: readonly Need[]): readonly Need[] {
  return needs.flatMap(({ rights: _, ...need }) => {
    if (need.kind === 'link') return [];
    return need.kind === 'directory' ? { ...need, kind: 'file' } : need;
  });
}

const collationUseSchema = fields({ provider: z.enum(['libc', 'icu']), locale: text, of: text });
/** A collation of the operating system by which the data are sorted. `of` is as in `Need`. */
export type CollationUse = z.infer<typeof collationUseSchema>;

export const sortingSchema = fields({
  /** The version of the C library, such as `2.36`. */
  libc: text,
  /** The file of ICU's library, whose name has its version. Empty: the server has none. */
  icu: text,
  /** For locales of the C library, by their normalized names: the hash of a sample that was sorted in that locale. */
  orders: table(text),
  uses: list(collationUseSchema),
});
/** The rules by which a database has sorted its indexes (`resources/services/postgresql/sort-guard.ts`). */
export type Sorting = z.infer<typeof sortingSchema>;
/** How a node sorts text. */
export type SortRules = Omit<Sorting, 'uses'>;

/** An operator has allowed this node to sort text differently, if the next start of the service is there. */
const collationOf = name.optional();

export const dataRecordSchema = fields({
  /** Tells these data from all others, and from a copy of them. Only the agent interprets it. */
  identity: text,
  /** The version that has written the data, such as `15` or `10.11`. Empty: that is not known, so any version fits. */
  version: text,
  /** The program that has this version, such as `Valkey`. Missing: that is not known, or the type has only one. */
  program: text.optional(),
  /** The accounts that own the files, each as `NAME=UID:GID`. */
  accounts: list(text),
  /** The local accounts of the service's users, as `NAME=UID:GID`, `@GROUP=GID` or `NAME in @GROUP`. */
  fileOwners: list(text).optional(),
  needs: list(needSchema).optional(),
  /** The floating addresses at which the server has listened, the newest last. Missing: that is not known. */
  ips: list(name).optional(),
  sorting: sortingSchema.optional(),
  collationOf,
});
export type DataRecord = z.infer<typeof dataRecordSchema>;

export const dataStampSchema = fields({
  /** A wall-clock time that only grows. It was durable beside the data before it was proposed. */
  atMs: counter,
  /** Set by a graceful stop: the modification times of the server's control files, in milliseconds. */
  seal: list(finite).optional(),
});
/** Tells the newest state of the data from a backup of them (`resources/services/stamp.ts`). */
export type DataStamp = z.infer<typeof dataStampSchema>;

const expectedDataSchema = z.union([
  // The service is new, or an operator has allowed empty data. It adopts the data that it finds, or creates some.
  fields({ kind: z.literal('any-or-none'), collationOf }),
  // It has served without a record, or an operator has accepted other data. It adopts data, and creates none.
  fields({ kind: z.literal('any'), collationOf }),
  fields({
    kind: z.literal('recorded'),
    record: dataRecordSchema,
    stamp: dataStampSchema.optional(),
    /** Why the server that runs in this epoch would not start again with all its data. */
    unsafeRestart: fields({ epoch, reason: text }).optional(),
  }),
]);
/** What the next start of a service may do with its directory. */
export type ExpectedData = z.infer<typeof expectedDataSchema>;

/** The node whose collations an operator has accepted. */
export function acceptedNode(expected: ExpectedData): string | undefined {
  return (expected.kind === 'recorded' ? expected.record : expected).collationOf;
}

export const serviceDataSchema = fields({
  resource: name,
  type: name,
  expected: expectedDataSchema,
});
export type ServiceData = z.infer<typeof serviceDataSchema>;
