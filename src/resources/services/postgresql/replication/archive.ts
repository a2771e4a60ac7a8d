/**
 * Keeps the WAL archive without a hole. A standby takes each file for archived, so the files that the old primary had
 * not archived would never get there. The owner tells the standby where they begin, the standby's slot keeps them, and
 * after the promotion they are marked for the archiver again. If the standby lacks some of them, the monitor warns.
 *
 * `archive-duplicates.ts` deals with the files that the old primary has archived after its last update.
 *
 * Reference: XLogArchiveForceDone in PostgreSQL's xlogarchive.c; the manual, "Continuous Archiving in Standby".
 */
import { z } from 'zod';
import { readdir } from '../../../../linux/files.ts';
import type { Update } from '../../../../replica/exchange.ts';
import type { LegPlace } from '../../legs.ts';
import type { Site } from '../../port.ts';
import { type Setup, unsuitable, WRITE_WHOLE } from '../../setup.ts';
import { KEPT } from '../shutdown.ts';
import { readStatuses, readWalFiles, setState, WAL_NAME, type WalFile } from './archive-status.ts';
import { readJson, writeAmongData } from './leg-files.ts';
import { ARCHIVE_HOLE, UNARCHIVED } from './names.ts';

export type ArchiveUpdate = Pick<Update, 'unarchivedFrom' | 'unarchivedTimeline' | 'interrupted'>;
export type Wal = { readonly segmentBytes: number; readonly timeline: number };

const noteSchema = z.object({ from: z.number(), timeline: z.number().optional() });
/** In the directory $0, copies the WAL file $1. Without that file, the copy is empty, and still causes the warning. */
const KEEP = `${WRITE_WHOLE}; cd "$0" || exit; file=pg_wal/$1; [ -e "$file" ] || file=/dev/null
write_whole "$1${KEPT}" 600 < "$file"`;

/** On the primary, also after its stop. It removes a segment only if that is archived and lies before `redo`. */
export async function gatherArchive(
  place: LegPlace,
  segmentBytes: number,
  redo: number,
): Promise<ArchiveUpdate> {
  const statuses = await readStatuses(place, segmentBytes);
  const waiting = statuses.filter(({ state }) => state !== 'done');
  const afterDone = positionsOf(statuses).reduce(
    (most, position) => Math.max(most, position + segmentBytes),
    redo - (redo % segmentBytes),
  );
  const timelines = waiting.flatMap(({ kind, timeline }) => (kind === 'history' ? timeline : []));
  return {
    unarchivedFrom: positionsOf(waiting).reduce((least, at) => Math.min(least, at), afterDone),
    ...(timelines.length > 0 && { unarchivedTimeline: Math.min(...timelines) }),
    interrupted: await keptFiles(place),
  };
}

/** On the standby. It keeps its own copy of each file that an operator has to compare, so the warning moves too. */
export async function noteArchive(place: LegPlace, update: ArchiveUpdate): Promise<void> {
  const { unarchivedFrom: from, unarchivedTimeline: timeline, interrupted = [] } = update;
  const own = await keptFiles(place);
  for (const name of interrupted)
    if (WAL_NAME.test(name) && !own.includes(name)) await keepCopy(place, name);
  for (const name of own)
    if (!interrupted.includes(name))
      await place.setup.run('rm', '-f', `${place.site.directory}/${name}${KEPT}`);
  const note = from === null ? null : { from, timeline };
  await writeAmongData(place, UNARCHIVED, JSON.stringify(note));
}

/** Durable. The monitor warns until an operator has removed the copy (`reportInterrupted`). */
export function keepCopy({ site, setup }: LegPlace, name: string): Promise<void> {
  return setup.run('sh', '-c', KEEP, site.directory, name);
}

/** On a primary that was a standby, before anything may advance its slot. True if it has marked a file. */
export async function archiveTheRest(place: LegPlace, wal: Wal): Promise<boolean> {
  const { site, setup } = place;
  const file = `${site.directory}/${UNARCHIVED}`;
  const note = await readJson(file, noteSchema, place);
  if (note === null) return false;
  const files = await readWalFiles(place, wal.segmentBytes);
  const { found, missing } = segmentsFrom(note.from, files, wal);
  const isDue = ({ name, kind, timeline }: WalFile) =>
    kind === 'history'
      ? timeline >= (note.timeline ?? Infinity) && timeline < wal.timeline
      : found.has(name);
  const due = files.filter(isDue);
  await setState(place, due, 'ready');
  const [first] = missing;
  if (first !== undefined) {
    const range = [first, (missing.at(-1) ?? first) + wal.segmentBytes].map(textOf);
    await writeAmongData(place, ARCHIVE_HOLE, range.join(' to '));
  }
  await setup.run('rm', '-f', file);
  return due.length > 0;
}

/**
 * Before a standby starts. All that it has is now the owner's to archive. A copy leaves its last segment without a
 * status, and so does a primary.
 */
export async function leaveArchiveToOwner(place: LegPlace, segmentBytes: number): Promise<void> {
  await setState(place, await readWalFiles(place, segmentBytes), 'done');
}

/** @throws HoldfastError SERVICE_DATA_UNSUITABLE until an operator has removed the note of a hole */
export async function reportHole({ directory }: Site, setup: Setup): Promise<void> {
  const file = `${directory}/${ARCHIVE_HOLE}`;
  if ((await setup.metadata(file)) === null) return;
  const range = await setup.read('head', '-c64', file);
  throw unsuitable(
    `since a failover, the archive may lack the WAL from ${range}; take a new base backup, and then remove ${file}`,
  );
}

/**
 * The segments of earlier timelines, from a position on. Where a timeline has ended, only the next one has the whole
 * segment.
 */
function segmentsFrom(from: number, files: readonly WalFile[], { segmentBytes, timeline }: Wal) {
  const newest = new Map<number, string>();
  for (const file of files.toSorted((a, b) => a.timeline - b.timeline))
    if (file.kind === 'segment') newest.set(file.position, file.name);
  const own = positionsOf(files.filter((file) => file.timeline === timeline));
  const end = own.reduce((least, position) => Math.min(least, position), own[0] ?? from);
  const found = new Set<string>();
  const missing: number[] = [];
  for (let position = from; position < end; position += segmentBytes) {
    const name = newest.get(position);
    if (name === undefined) missing.push(position);
    else found.add(name);
  }
  return { found, missing };
}

function positionsOf(files: readonly WalFile[]): readonly number[] {
  return files.flatMap((file) => (file.kind === 'segment' ? file.position : []));
}

async function keptFiles({ site, setup }: LegPlace): Promise<readonly string[]> {
  const entries = await setup.wait(readdir(site.directory));
  const kept = entries.filter((entry) => entry.endsWith(KEPT));
  return kept.map((entry) => entry.slice(0, -KEPT.length)).toSorted();
}

/** As PostgreSQL writes a position. */
function textOf(position: number): string {
  const halves = [Math.floor(position / 2 ** 32), position % 2 ** 32];
  return halves.map((half) => half.toString(16).toUpperCase()).join('/');
}
