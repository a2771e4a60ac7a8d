/**
 * Keeps the archiver going after a failover. The old primary may have archived a file after its last update, or may
 * have left half of it. A command such as `test ! -f DEST && cp %p DEST` then fails for ever on that file, and the
 * archiver would never get to the later ones.
 *
 * Such a failure looks like an archive that is down. So the files of the old primary are deferred, until the archive
 * has accepted a later one. A file that then fails again is set aside: a copy stays among the data, and the monitor
 * warns until an operator has compared it with the archive. While the archive is down, nothing is set aside.
 *
 * Reference: pgarch_ArchiverCopyLoop in PostgreSQL's pgarch.c.
 */
import { z } from 'zod';
import type { LegPlace } from '../../legs.ts';
import { keepCopy, type Wal } from './archive.ts';
import { readStatuses, setState } from './archive-status.ts';
import type { Session } from './session.ts';

/** After so many tries, the archiver leaves a file until something wakes it. */
const TRIES = 3;
/** On a busy server, the archiver never rests. */
const MOST_TRIES = 30;
const COUNTS = `select json_build_object('archived', archived_count, 'failed', failed_count,
  'lastArchived', last_archived_wal,
  'isResting', exists (select from pg_stat_activity where wait_event = 'ArchiverMain'),
  'failing', case when last_failed_time > coalesce(last_archived_time, '-infinity') then last_failed_wal end)
  from pg_stat_archiver`;
const countsSchema = z.object({
  archived: z.number(),
  failed: z.number(),
  lastArchived: z.string().nullable(),
  isResting: z.boolean(),
  failing: z.string().nullable(),
});
/** It wakes the archiver, and gives it a later file. Only a segment with a record can be ended. */
const END_SEGMENT = 'select pg_current_xact_id(); select pg_switch_wal()';

/** For one run of a primary. A new daemon goes on from the status files. */
export class ArchiveDuplicates {
  readonly #session: Session;
  readonly #wal: Wal;
  /** No file of an earlier timeline waits any more. */
  #isDone = false;
  /** The file whose failure has caused the last deferral. */
  #suspect: string | null = null;
  /** The archiver's counts at the last step. */
  #before = { archived: 0, failed: 0 };

  constructor(session: Session, wal: Wal) {
    this.#session = session;
    this.#wal = wal;
  }

  /** Takes at most one step. */
  async tend(place: LegPlace): Promise<void> {
    if (this.#isDone) return;
    const counts = countsSchema.parse(JSON.parse(await this.#session.query(place, COUNTS)));
    const statuses = await readStatuses(place, this.#wal.segmentBytes);
    const waiting = statuses.filter(
      ({ state, timeline, kind }) =>
        state !== 'done' && timeline < this.#wal.timeline && kind !== 'other',
    );
    this.#isDone = waiting.length === 0;
    const failing = waiting.find(({ name }) => name === counts.failing);
    // An operator may have reset the counts.
    if (counts.failed < this.#before.failed) this.#before = { archived: 0, failed: 0 };
    // If a try succeeds for a file that was deferred meanwhile, that file is offered twice, and causes a warning.
    const mayDefer = counts.isResting || counts.failed >= this.#before.failed + MOST_TRIES;
    if (waiting.some(({ state }) => state === 'deferred')) {
      // A checkpoint marks a deferred segment as ready again.
      if (counts.archived === this.#before.archived)
        return await setState(place, mayDefer ? waiting : [], 'deferred');
      // The archiver may have taken a deferred file all the same.
      const done = new Set(statuses.flatMap(({ name, state }) => (state === 'done' ? name : [])));
      const taken = waiting.filter(({ name }) => done.has(name) || name === counts.lastArchived);
      await setState(place, taken, 'done');
      await setState(place, waiting, 'ready');
    } else if (failing === undefined || !mayDefer || counts.failed < this.#before.failed + TRIES)
      return;
    else if (failing.name === this.#suspect) {
      await keepCopy(place, failing.name);
      await setState(place, [failing], 'done');
    } else {
      this.#suspect = failing.name;
      await setState(place, waiting, 'deferred');
    }
    this.#before = counts;
    await this.#session.query(place, END_SEGMENT);
  }
}
