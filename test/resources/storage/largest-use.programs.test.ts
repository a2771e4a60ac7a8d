/** What takes most of a directory, as the real `du` counts it. `full-disk.long.test.ts` has a real server's slot. */
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { endianness, tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { largestUse } from '../../../src/resources/storage/filesystem/largest-use.ts';

const BYTES = 2 ** 18;
type Files = Readonly<Record<string, Buffer>>;

const filesOf = (count: number, nameOf: (at: number) => string, bytes = BYTES): Files =>
  Object.fromEntries(
    Array.from({ length: count }, (_, at) => [nameOf(at), Buffer.alloc(bytes, 1)]),
  );
const segment = (at: number) => `0000000100000000${at.toString(16).toUpperCase().padStart(8, '0')}`;
const WAL = {
  ...filesOf(12, (at) => `pg/15/main/pg_wal/${segment(at + 1)}`),
  'pg/15/main/pg_wal/archive_status/none': Buffer.alloc(0),
};

/** A slot whose position lies in that segment. With 0, it keeps nothing. */
function slot(name: string, inSegment: number): Files {
  const state = Buffer.alloc(200);
  state[`writeBigUInt64${endianness()}`](BigInt(inSegment * BYTES), 96);
  return { [`pg/15/main/pg_replslot/${name}/state`]: state };
}

function survey(files: Files, unit: 'bytes' | 'inodes' = 'bytes', prepare = (_top: string) => {}) {
  const directory = mkdtempSync(join(tmpdir(), 'holdfast-use-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  for (const [name, content] of Object.entries(files)) {
    mkdirSync(dirname(join(directory, name)), { recursive: true });
    writeFileSync(join(directory, name), content);
  }
  prepare(directory);
  const sizes = Object.values(files).map(({ length }) => (unit === 'bytes' ? length : 1));
  const used = sizes.reduce((sum, size) => sum + size);
  return largestUse({ directory, unit, used, signal: new AbortController().signal });
}

it.each<[string, Files, object]>([
  [
    'the slot that lags most',
    { ...WAL, ...slot('current', 12), ...slot('old', 1), ...slot('unused', 0) },
    { kind: 'slot', slot: 'old' },
  ],
  ['no slot that is current', { ...WAL, ...slot('current', 12) }, { kind: 'wal' }],
  [
    'no slot whose file is cut short',
    { ...WAL, 'pg/15/main/pg_replslot/short/state': Buffer.alloc(9, 1) },
    { kind: 'wal' },
  ],
  [
    'an archive that is behind',
    { ...WAL, ...filesOf(10, (at) => `pg/15/main/pg_wal/archive_status/${segment(at)}.ready`, 0) },
    { kind: 'unarchived' },
  ],
  [
    'a binary log',
    { ...filesOf(8, (at) => `db/shop-bin.00000${at}`), 'db/shop-bin.index': Buffer.alloc(9) },
    { kind: 'binary-log' },
  ],
  [
    'a dump that is larger than the log',
    { ...WAL, ...filesOf(1, () => 'dump\n.sql', 36 * BYTES) },
    { kind: 'path', path: 'dump?.sql', percent: expect.closeTo(75, -1) },
  ],
  [
    "only the upper directories of a user's file",
    filesOf(1, () => 'app/uploads/alice/diary'),
    { kind: 'path', path: 'app/uploads' },
  ],
])('it names %s', async (_what, files, use) => {
  expect(await survey(files)).toMatchObject(use);
});

it('it names the directory that has most of the inodes', async () => {
  const files = { ...WAL, ...filesOf(100, (at) => `sessions/${at}`, 0) };
  expect(await survey(files, 'inodes')).toMatchObject({ kind: 'path', path: 'sessions' });
});

it('it names nothing if the space is spread evenly, and follows no link', async () => {
  const files = filesOf(8, (at) => `${at}/file`);
  expect(await survey(files, 'bytes', (top) => symlinkSync('/usr', join(top, 'link')))).toBeNull();
});
