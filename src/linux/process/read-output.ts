/** Reads a program's output piece by piece, from its log file or from the journal. An empty cursor gives the end. */
import { HoldfastError } from '../../lib/error.ts';
import { withoutHoles } from './log-files.ts';
import type { Extent, ProgramLog } from './program-log.ts';
import { run } from './run.ts';

type Piece = { readonly text: string; readonly cursor: string; readonly hasMore: boolean };

/** Invalid UTF-8 triples in size. Even then, a third member can relay a piece. */
const PIECE_BYTES = 16 * 1024;
const JOURNAL_LIMIT_MS = 4_000;

const NEWLINE = 0x0a;
const GAP = 'holdfast: some output is missing here, because its log was rotated or cut\n';

/** The cursor is a position in the log. Where the output after it is gone, a line says so. */
export async function readLog(log: ProgramLog, cursor: string): Promise<Piece> {
  let wanted = 0;
  const choose = (extent: Extent) => {
    wanted = positionOf(cursor, extent);
    return wanted;
  };
  const { start, bytes, end } = await log.read(choose, PIECE_BYTES);
  const hasMore = start + bytes.length < end;
  const hasGap = start > wanted;
  // A piece begins and ends with a whole line, unless it has no other. The rest comes with the next piece.
  const length = (cursor !== '' && bytes.lastIndexOf(NEWLINE) + 1) || bytes.length;
  const beginsInLine = cursor === '' && start > 0 && !hasGap;
  const begin = beginsInLine ? bytes.subarray(0, -1).indexOf(NEWLINE) + 1 : 0;
  const text = (hasGap ? GAP : '') + withoutHoles(bytes.toString('utf8', begin, length));
  return { text, cursor: `p=${start + length}`, hasMore };
}

function positionOf(cursor: string, { base, end }: Extent): number {
  if (cursor === '') return Math.max(0, end - PIECE_BYTES);
  // A cursor of the previous release is an offset in the newest file.
  const position = cursor.startsWith('p=') ? Number(cursor.slice(2)) : base + Number(cursor);
  // A position beyond the end belongs to a log that was removed.
  return Number.isSafeInteger(position) && position <= end ? position : base;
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
