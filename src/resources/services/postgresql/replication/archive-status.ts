/**
 * The files in `pg_wal/archive_status`, which tell the archiver what it has to do.
 *
 * Reference: pgarch_readyXlog in PostgreSQL's pgarch.c; XLogArchiveCheckDone in xlogarchive.c.
 */
import { readdir } from '../../../../linux/files.ts';
import type { LegPlace } from '../../legs.ts';

/** Only Holdfast knows `deferred`. The archiver passes such a file by, and no checkpoint removes it. */
export type ArchiveState = 'ready' | 'deferred' | 'done';

export type WalFile = { readonly name: string; readonly timeline: number } & (
  | { readonly kind: 'segment'; readonly position: number }
  | { readonly kind: 'history' }
  /** A partial segment, or the note of a backup. No recovery needs them. */
  | { readonly kind: 'other' }
);
/** `none`: the file has no status, and a checkpoint would mark it as ready before it removes it. */
export type Status = WalFile & { readonly state: ArchiveState | 'none' };

/** The timeline, and the two halves of the segment's number. */
const SEGMENT = /^[\dA-F]{8}([\dA-F]{8})([\dA-F]{8})$/;
export const WAL_NAME = /^[\dA-F]{8}[\w.]+$/;
const STATUS = /^([\dA-F]{8}.*)\.(ready|deferred|done)$/;
/** In the directory $0, gives each file of the arguments the suffix $1. The archiver may have renamed it first. */
const RENAME = `cd "$0" || exit; umask 077; to=$1; shift
for file; do
  case $file in *.none) : > "$file";; esac; mv -T "$file" "\${file%.*}.$to" || [ ! -e "$file" ] || exit
done; sync -d .`;
/** Keeps a command line far below the kernel's limit. */
const FILES_PER_COMMAND = 1_000;

const directoryOf = ({ site }: LegPlace) => `${site.directory}/pg_wal/archive_status`;

function walFileOf(name: string, segmentBytes: number): WalFile {
  const file = { name, timeline: Number.parseInt(name.slice(0, 8), 16) };
  const [, high, low = ''] = SEGMENT.exec(name) ?? [];
  if (high === undefined) return { ...file, kind: name.endsWith('.history') ? 'history' : 'other' };
  const position = Number.parseInt(high, 16) * 2 ** 32 + Number.parseInt(low, 16) * segmentBytes;
  return { ...file, kind: 'segment', position };
}

export async function readStatuses(
  place: LegPlace,
  segmentBytes: number,
): Promise<readonly Status[]> {
  const entries = await place.setup.wait(readdir(directoryOf(place)));
  return entries.flatMap((entry) => {
    const [, name, state] = STATUS.exec(entry) ?? [];
    return name === undefined
      ? []
      : { ...walFileOf(name, segmentBytes), state: state as ArchiveState };
  });
}

/** Each file in `pg_wal`, also those that the server has prepared for later. */
export async function readWalFiles(
  place: LegPlace,
  segmentBytes: number,
): Promise<readonly Status[]> {
  const entries = await place.setup.wait(readdir(`${place.site.directory}/pg_wal`));
  const statuses = Map.groupBy(await readStatuses(place, segmentBytes), ({ name }) => name);
  return entries
    .filter((name) => WAL_NAME.test(name))
    .flatMap((name) => statuses.get(name) ?? { ...walFileOf(name, segmentBytes), state: 'none' });
}

/** Durable. */
export async function setState(place: LegPlace, files: readonly Status[], to: ArchiveState) {
  const names = files.flatMap(({ name, state }) => (state === to ? [] : `${name}.${state}`));
  for (let first = 0; first < names.length; first += FILES_PER_COMMAND) {
    const batch = names.slice(first, first + FILES_PER_COMMAND);
    await place.setup.run('sh', '-c', RENAME, directoryOf(place), to, ...batch);
  }
}
