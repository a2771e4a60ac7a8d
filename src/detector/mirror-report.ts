/** What a node tells operators about its leg, beyond what the log says. No decision depends on it. */
import { z } from 'zod';
import { counter, id, millis } from '../lib/schema.ts';

/** A heartbeat carries this many. Of further mirrors, only their own nodes know the progress. */
export const MOST_MIRROR_REPORTS = 8;
export const LONGEST_REPORT_DETAIL = 200;

/** The next attempt usually gets past these problems. */
export const PASSING: readonly string[] = [
  'MIRROR_BUSY',
  'MIRROR_CHANGED',
  'MIRROR_METADATA_DAMAGED',
];

export const mirrorReportSchema = z.object({
  group: id,
  resource: id,
  /** This node copies to the other leg, or from it if the leg is a directory. `leftMs` null: too early to tell. */
  copy: z.object({ doneBytes: counter, totalBytes: counter, leftMs: millis.nullable() }).optional(),
  /** From the owner of a replicated database: the bytes of WAL that its standby has not replayed yet. */
  lagBytes: counter.optional(),
  /** Why the legs are not paired, or still in clear text, or why this one is not current although the log says so. */
  problem: z.object({ code: id, detail: z.string().max(LONGEST_REPORT_DETAIL) }).optional(),
});
export type MirrorReport = Readonly<z.infer<typeof mirrorReportSchema>>;
