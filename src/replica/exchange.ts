/** What the two nodes of a replicated database keep on their disks, and tell each other. None of it enters the log. */
import { z } from 'zod';
import { generationSchema } from '../cluster/mirror-generation.ts';
import { bytes, counter, id, list, name, table, text } from '../lib/schema.ts';

/** A file in the resource's directory. It says that this directory is a leg, so a copy may overwrite its data. */
export const labelSchema = z.object({ cluster: name, mirror: id, node: id, leg: id });
export type Label = z.infer<typeof labelSchema>;

export const legReadingSchema = z.object({
  label: labelSchema.nullable(),
  /**
   * What the data directory holds. `half-copy`: a copy has begun, and has not led to a server that follows.
   * `mount-point`: only `lost+found`. `other`: files, but no database.
   */
  holds: z.enum(['nothing', 'primary', 'standby', 'half-copy', 'mount-point', 'other']),
  /** The system identifier of the database. All physical copies of it have the same. */
  identifier: name.nullable(),
  /** Null: no node has run these data as a leg. */
  generation: generationSchema.nullable(),
  /** Any server runs on the data. */
  isRunning: z.boolean(),
});
export type LegReading = z.infer<typeof legReadingSchema>;

/** The leg is a standby of this database already, so it follows without a copy. */
export function needsNoCopy(
  { holds, identifier, generation }: Omit<LegReading, 'isRunning'>,
  owner: { readonly identifier: string; readonly lineage: string },
): boolean {
  return (
    holds === 'standby' && identifier === owner.identifier && generation?.lineage === owner.lineage
  );
}

/** For messages. Neither a first start nor pg_basebackup can fill a directory that has `lost+found`. */
export const CONTENT: Readonly<Record<LegReading['holds'], string>> = {
  nothing: 'no database',
  primary: 'a database that is not a standby',
  standby: 'a standby',
  'half-copy': 'an unfinished copy',
  'mount-point': 'only lost+found (mount the disk above the data directory, and not on it)',
  other: 'files, but no database',
};

/** All settings together must fit into one frame of the mesh. */
export const MOST_SETTINGS_BYTES = 2 * 1024 * 1024;

export const settingsSchema = z.object({
  digest: id,
  /** Each path is relative to the resource's directory. */
  files: list(z.object({ path: text, mode: counter, content: bytes })),
});
export type Settings = z.infer<typeof settingsSchema>;

/** What a standby needs to copy from the owner, and to follow it. The password is good for one pairing. */
export const invitationSchema = z.object({
  password: z.string().regex(/^[\da-f]{64}$/),
  identifier: name,
  /** An entry among the owner's data that its server cannot read. Only a leg that needs no copy can follow then. */
  unreadable: text.optional(),
  /** The settings that a standby must have at least as high as its primary. */
  limits: table(counter),
  /** The owner has logical slots that can follow a failover. */
  syncsSlots: z.boolean(),
  /** Those that it has now. */
  failoverSlots: list(name).optional(),
  /** Their directories, which a full copy replaces. */
  tablespaces: list(text),
  /** For the progress of a full copy. Zero if the other leg needs no copy. */
  databaseBytes: counter,
  settings: settingsSchema,
});
export type Invitation = z.infer<typeof invitationSchema>;

/** What the WAL does not carry. Each position is a count of bytes in the WAL. */
export const updateSchema = z.object({
  /** The segments from here on may be missing in the archive. Null: the server archives nothing. */
  unarchivedFrom: counter.nullable(),
  /** The same for the history files of this timeline and the later ones. Missing: all are archived. */
  unarchivedTimeline: counter.optional(),
  /** The WAL files that an operator still has to compare with the archive. */
  interrupted: list(name).optional(),
  /** After a failover, a rewind of the old owner needs the WAL from here on. */
  checkpoint: counter,
  /** Missing: the standby has them. */
  settings: settingsSchema.optional(),
  generation: generationSchema.optional(),
});
export type Update = z.infer<typeof updateSchema>;
