/**
 * Keeps the WAL archive without a hole. A standby takes each segment for archived, so the segments that the old primary
 * had not archived would never get there. The owner tells the standby where they begin, the standby's slot keeps them,
 * and after the promotion they are marked for the archiver again.
 *
 * Reference: XLogArchiveForceDone in PostgreSQL's xlogarchive.c; the manual, "Continuous Archiving in Standby".
 */
import { z } from 'zod';
import { readdir } from '../../../../linux/files.ts';
import type { LegPlace } from '../../legs.ts';
import { readJson, writeAmongData } from './leg-files.ts';
import { UNARCHIVED } from './names.ts';

/** The timeline, and the two halves of the segment's number. */
const STATUS = /^([\dA-F]{8})([\dA-F]{8})([\dA-F]{8})\.(ready|done)$/;
/** In the directory $0, renames the files of the arguments from the suffix $1 to the suffix $2. */
const RENAME = `cd "$0" || exit; from=$1 to=$2; shift 2
for name; do mv -T "$name.$from" "$name.$to" || [ ! -e "$name.$from" ] || exit; done; sync .`;

type Segment = {
  readonly name: string;
  readonly timeline: number;
  readonly position: number;
  readonly isReady: boolean;
};

const statusDirectory = ({ site }: LegPlace) => `${site.directory}/pg_wal/archive_status`;

async function segmentsOf(place: LegPlace, segmentBytes: number): Promise<readonly Segment[]> {
  const names = await place.setup.wait(readdir(statusDirectory(place)));
  return names.flatMap((file) => {
    const [, timeline, high = '', low = '', state] = STATUS.exec(file) ?? [];
    if (timeline === undefined) return [];
    const position = Number.parseInt(high, 16) * 2 ** 32 + Number.parseInt(low, 16) * segmentBytes;
    const name = `${timeline}${high}${low}`;
    return { name, timeline: Number.parseInt(timeline, 16), position, isReady: state === 'ready' };
  });
}

/** On the primary, also after its stop. It removes a segment only if that is archived and lies before `redo`. */
export async function firstUnarchived(place: LegPlace, segmentBytes: number, redo: number) {
  const segments = await segmentsOf(place, segmentBytes);
  const ready = segments.filter(({ isReady }) => isReady).map(({ position }) => position);
  if (ready.length > 0) return ready.reduce((least, position) => Math.min(least, position));
  const afterDone = segments.map(({ position }) => position + segmentBytes);
  return afterDone.reduce(
    (most, position) => Math.max(most, position),
    redo - (redo % segmentBytes),
  );
}

/** On the standby. Null: the primary archives nothing. */
export function noteUnarchived(place: LegPlace, position: number | null): Promise<void> {
  return writeAmongData(place, UNARCHIVED, JSON.stringify(position));
}

/** On a primary that was a standby, before anything may advance its slot. */
export async function archiveTheRest(
  place: LegPlace,
  { segmentBytes, timeline }: { readonly segmentBytes: number; readonly timeline: number },
): Promise<void> {
  const file = `${place.site.directory}/${UNARCHIVED}`;
  const from = await readJson(file, z.number(), place);
  if (from === null) return;
  const due = (await segmentsOf(place, segmentBytes)).filter(
    (segment) => !segment.isReady && segment.timeline < timeline && segment.position >= from,
  );
  await rename(place, due, ['done', 'ready']);
  await place.setup.run('rm', '-f', file);
}

/** Before a standby starts. What its own time as a primary or a rewind has left is now the owner's to archive. */
export async function leaveArchiveToOwner(place: LegPlace, segmentBytes: number): Promise<void> {
  const ready = (await segmentsOf(place, segmentBytes)).filter(({ isReady }) => isReady);
  await rename(place, ready, ['ready', 'done']);
}

async function rename(place: LegPlace, segments: readonly Segment[], suffixes: readonly string[]) {
  const names = segments.map(({ name }) => name);
  if (names.length > 0)
    await place.setup.run('sh', '-c', RENAME, statusDirectory(place), ...suffixes, ...names);
}
