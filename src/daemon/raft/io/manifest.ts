/**
 * Which of LevelDB's logs it will read at its next start, as its MANIFEST says.
 *
 * LevelDB changes to a new log when its memory is full, and moves what the old one holds into a table.
 * Then it notes in the MANIFEST that older logs are no longer needed, and deletes them. A log that the
 * MANIFEST still needs must be there. LevelDB itself does not look: it starts without the log, and has
 * forgotten what was in it.
 *
 * Reads two fields and nothing else. Reference: LevelDB `db/version_edit.cc`, `db/db_impl.cc` (Recover).
 */
import { payloadsIn } from './write-ahead-log.ts';

const COMPARATOR = 1;
const LOG_NUMBER = 2;

/** The number of the oldest log that is needed; 0 for a database that has never had one. */
export function oldestNeededLog(manifest: Uint8Array): number {
  let oldest = 0;
  for (const edit of payloadsIn(manifest)) oldest = logNumberIn(edit) ?? oldest;
  return oldest;
}

/** Null: the edit does not change it. The number stands first, or right behind the comparator's name. */
function logNumberIn(edit: Uint8Array): number | null {
  let at = 0;
  const next = (): number => {
    let value = 0;
    for (let factor = 1; at < edit.byteLength; factor *= 128) {
      const byte = edit[at] ?? 0;
      at += 1;
      value += (byte & 127) * factor;
      if (byte < 128) break;
    }
    return value;
  };
  let field = next();
  if (field === COMPARATOR) {
    const nameBytes = next();
    at += nameBytes;
    field = next();
  }
  return field === LOG_NUMBER ? next() : null;
}
