/** Reads a program's output piece by piece, from its log file or from the journal. An empty cursor gives the end. */
import { HoldfastError } from '../../lib/error.ts';
import { open, stat } from '../files.ts';
import { run } from './run.ts';

type Piece = { readonly text: string; readonly cursor: string; readonly hasMore: boolean };

/** Invalid UTF-8 triples in size. Even then, a third member can relay a piece. */
const PIECE_BYTES = 16 * 1024;
const JOURNAL_LIMIT_MS = 4_000;

/** The cursor is an offset. A file that has been cut below it is read from its start. A missing file is empty. */
export async function readLog(path: string, cursor: string): Promise<Piece> {
  const { size } = await stat(path).catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'ENOENT') return { size: 0 };
    throw error;
  });
  const wanted = cursor === '' ? Math.max(0, size - PIECE_BYTES) : Number(cursor);
  const start = wanted <= size ? wanted : 0;
  if (start === size) return { text: '', cursor: String(size), hasMore: false };
  const file = await open(path, 'r');
  const reading = file.read(Buffer.alloc(PIECE_BYTES), 0, PIECE_BYTES, start);
  const { buffer, bytesRead } = await reading.finally(() => file.close());
  const hasMore = start + bytesRead < size;
  // A piece begins and ends with a whole line, unless one line fills it.
  const end = (hasMore && buffer.lastIndexOf('\n') + 1) || bytesRead;
  const begin = cursor === '' && start > 0 ? buffer.subarray(0, end - 1).indexOf('\n') + 1 : 0;
  return { text: buffer.toString('utf8', begin, end), cursor: String(start + end), hasMore };
}

/** If more than a piece follows the cursor, only its end is returned. @throws {HoldfastError} JOURNAL_UNREADABLE */
export async function readJournal(unit: string, cursor: string): Promise<Piece> {
  const from = cursor === '' ? '--lines=200' : `--after-cursor=${cursor}`;
  const { status, stdout, stderr } = await run(
    ['journalctl', '--quiet', '--show-cursor', `--unit=${unit}`, from],
    { timeoutMs: JOURNAL_LIMIT_MS, keep: 'end' },
  );
  // Without any entry, journalctl may fail and say nothing.
  if (status !== 0 && stderr !== '')
    throw new HoldfastError('JOURNAL_UNREADABLE', {
      unit,
      detail: stderr.slice(-200),
    });
  const [text = '', next = cursor] = stdout.split(/(?<=^|\n)-- cursor: ([\w=;]{1,255})\n$/);
  return { text: text.slice(-PIECE_BYTES), cursor: next, hasMore: false };
}
