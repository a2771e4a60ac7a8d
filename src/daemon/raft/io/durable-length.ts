/**
 * The length file: a file beside LevelDB's logs that says how many bytes of each log were synced.
 *
 * A log that was cut short or emptied looks like one that a power loss tore. LevelDB would start on it,
 * and the node would have forgotten its vote. So the next start demands every byte that the length file names.
 * The length file names all logs, because LevelDB keeps an old log until a table holds its content.
 *
 * The length file itself is not synced. After a crash it may be old or missing. It never claims too much.
 */
import { constants, readdir, readFile, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { crc32 } from 'node:zlib';
import { logsAmong } from './write-ahead-log.ts';

const NAME = 'DURABLE';
/** A note has a fixed length and is written in place, which also works on a full disk. */
const NOTE_BYTES = 128;
const IN_PLACE = constants.O_WRONLY | constants.O_CREAT;
const NOTE = /^((?:\d+\.log \d+ )+)([0-9a-f]{8}) *\n$/;
/** LevelDB needs two at most; only attempts to open that failed leave more. */
const MOST_LOGS = 3;

/** The synced bytes of each log, by file name. Empty if the length file is missing or damaged. */
export async function readDurableLengths(directory: string): Promise<ReadonlyMap<string, number>> {
  const text = await readFile(join(directory, NAME), 'latin1').catch(() => '');
  const [, lengths = '', checksum] = NOTE.exec(text) ?? [];
  if (checksum !== checksumOf(lengths)) return new Map();
  return new Map([...lengths.matchAll(/(\S+) (\d+) /g)].map(([, log = '', n]) => [log, Number(n)]));
}

/** Call only after a synced batch and before the next one: then each byte of a log is durable. Never rejects. */
export async function noteDurableLengths(directory: string): Promise<void> {
  try {
    let lengths = '';
    for (const log of logsAmong(await readdir(directory)).slice(-MOST_LOGS)) {
      // LevelDB may have deleted an older log meanwhile.
      const found = await stat(join(directory, log)).catch(() => null);
      if (found !== null) lengths += `${log} ${found.size} `;
    }
    const note = `${lengths}${checksumOf(lengths)}`.padEnd(NOTE_BYTES - 1);
    await writeFile(join(directory, NAME), `${note}\n`, { flag: IN_PLACE, mode: 0o600 });
  } catch {
    // The batch is durable all the same. The next start can only check less.
  }
}

function checksumOf(text: string): string {
  return crc32(text).toString(16).padStart(8, '0');
}
