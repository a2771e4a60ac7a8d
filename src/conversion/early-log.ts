/**
 * Recognizes and reads the log of an early release. The records of the store are still the same, but not the entries
 * and snapshots in them.
 *
 * It opens only a copy, because LevelDB rewrites the files of each database that it opens.
 */
import { access, cp, mkdtempDisposable } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { type ClusterState, emptyState } from '../cluster/state.ts';
import type { NodeConfig } from '../config/types.ts';
import { DATA_FORMATS, readFormats } from '../daemon/raft/io/data-format.ts';
import { LevelLogStore } from '../daemon/raft/io/level-log-store.ts';
import { RESERVE_FILE } from '../daemon/raft/io/log-reserve.ts';
import { unusable } from '../daemon/raft/io/open-database.ts';
import { tryDecode } from '../lib/codec.ts';
import { HoldfastError } from '../lib/error.ts';
import type { Restored } from '../raft/types.ts';
import { replayedAll } from './replay.ts';
import { convertedState, isEarlyState } from './state.ts';

export type Place = Pick<NodeConfig, 'dataDirectory' | 'clusterId' | 'node'>;

export type EarlyLog = {
  readonly term: number;
  readonly lastTerm: number;
  readonly lastIndex: number;
  /** With every entry applied, and converted. */
  readonly state: ClusterState;
};

/**
 * The numbers that an early directory may have in its file FORMAT. Later formats use 1 and 2 as well, and a daemon of
 * format 2 writes its number there before it fails to read the entries. So only the content can tell.
 */
const OLDEST_FORMAT = 7;
const EARLY_FORMATS = [OLDEST_FORMAT, 1, 2];
/** A daemon of format 3 writes its number over that 2. Each rolling upgrade meets it, so a start makes no copy. */
const PREVIOUS_FORMAT = 3;

export function logPathsOf(dataDirectory: string) {
  const log = join(dataDirectory, 'log');
  return { log, draft: `${log}.converted`, kept: `${log}.before-conversion` };
}

/** Call it before the log is opened. Changes nothing. @throws HoldfastError DATA_NEEDS_CONVERSION */
export async function refuseEarlyLog(place: Place): Promise<void> {
  if ((await earlyContentOf(place, EARLY_FORMATS)) !== null) throw needsConversion(place);
}

/** Call it after the log is loaded, for a log with `PREVIOUS_FORMAT`. @throws HoldfastError DATA_NEEDS_CONVERSION */
export function refuseEarlyContent(place: Place, content: Restored): void {
  if (isEarly(content, PREVIOUS_FORMAT)) throw needsConversion(place);
}

function needsConversion({ dataDirectory }: Place): HoldfastError {
  return new HoldfastError('DATA_NEEDS_CONVERSION', { directory: dataDirectory });
}

/**
 * Null: the node has no log that needs a conversion. Changes nothing.
 * @throws HoldfastError CORRUPT_ENTRY, CORRUPT_SNAPSHOT, and what `LevelLogStore.open` says
 */
export async function readEarlyLog(place: Place): Promise<EarlyLog | null> {
  const content = await earlyContentOf(place, [...EARLY_FORMATS, PREVIOUS_FORMAT]);
  if (content === null) return null;
  const { hardState, snapshot, entries } = content;
  const first = snapshot === null ? emptyState : convertedState(valueIn(snapshot.state));
  const state = replayedAll(first, envelopesIn(content));
  const last = entries.at(-1) ?? snapshot?.meta ?? { index: 0, term: 0 };
  return { term: hardState.term, lastTerm: last.term, lastIndex: last.index, state };
}

async function earlyContentOf(
  { dataDirectory, ...owner }: Place,
  suspects: readonly number[],
): Promise<Restored | null> {
  const { log, draft, kept } = logPathsOf(dataDirectory);
  const isBetweenRenames = (await exists(draft)) && !(await exists(log));
  const directory = isBetweenRenames ? kept : log;
  const formats = await readFormats(directory);
  if (formats?.store !== 1 || formats.entry !== formats.state) return null;
  if (!suspects.includes(formats.state)) return null;
  const content = await loadCopy(directory, owner);
  return isEarly(content, formats.state) ? content : null;
}

async function loadCopy(source: string, owner: Omit<Place, 'dataDirectory'>): Promise<Restored> {
  const refuse = (cause: unknown): never => {
    throw unusable(tmpdir(), cause);
  };
  await using copy = await mkdtempDisposable(join(tmpdir(), 'holdfast-log-')).catch(refuse);
  const filter = (path: string): boolean => basename(path) !== RESERVE_FILE;
  await cp(source, copy.path, { recursive: true, dereference: true, filter }).catch(refuse);
  const formats = { ...DATA_FORMATS, entry: OLDEST_FORMAT, state: OLDEST_FORMAT };
  const { clusterId, node } = owner;
  try {
    const store = await LevelLogStore.open({ directory: copy.path, clusterId, node, formats });
    return await store.load().finally(() => store.close());
  } catch (cause) {
    if (!(cause instanceof HoldfastError)) throw cause;
    throw new HoldfastError(cause.code, { ...cause.context, directory: source }, { cause });
  }
}

/** The first command of a log has `timeouts`. That of an early log has `times`, or neither key. */
function isEarly(content: Restored, format: number): boolean {
  if (content.snapshot !== null) return isEarlyState(valueIn(content.snapshot.state));
  const first = content.entries.find((entry) => entry.kind === 'command');
  const { command } = Object(first && valueIn(first.data));
  // A node that has only joined. Today's releases note no format before they write it.
  if (command === undefined) return format === OLDEST_FORMAT;
  return 'times' in command || (format === OLDEST_FORMAT && !('timeouts' in command));
}

function envelopesIn({ entries }: Restored): readonly unknown[] {
  return entries.flatMap((entry) => (entry.kind === 'command' ? [valueIn(entry.data)] : []));
}

/** Entries and snapshots have always been a format and a value. */
function valueIn(bytes: Uint8Array): unknown {
  const read = tryDecode(bytes);
  return read.ok && Array.isArray(read.value) ? read.value[1] : undefined;
}

export function exists(path: string): Promise<boolean> {
  return access(path).then(
    () => true,
    () => false,
  );
}
