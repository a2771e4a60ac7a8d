/** When a file system warns, when it is full, and that its words change seldom. */
import { setImmediate } from 'node:timers/promises';
import { expect, it, vi } from 'vitest';
import { FilesystemSpace } from '../../../src/resources/storage/filesystem/free-space.ts';

const MIB = 2 ** 20;
const GIB = 1_024;

/** Sizes are in MiB. Root has a reserve besides. */
function figures(size: number, free: number, inodes = { files: 1_000_000, ffree: 900_000 }) {
  return { bsize: MIB, blocks: size + 50, bfree: free + 50, bavail: free, ...inodes };
}

/** The answers to these figures in turn, without repeats. */
function told(...all: readonly ReturnType<typeof figures>[]): readonly string[] {
  const space = new FilesystemSpace();
  return all
    .map((usage) => space.judge(usage))
    .map(({ status, code, detail }) => (status === 0 ? 'well' : `${status} ${code}: ${detail}`))
    .filter((words, at, answers) => words !== answers[at - 1]);
}

it('warns once for each step, also while the figure goes up and down', () => {
  const used = [50, 89, 91, 89, 92, 93, 96, 94, 96, 99, 97, 92, 87];
  expect(told(...used.map((percent) => figures(100 * GIB, (100 - percent) * GIB)))).toEqual([
    'well',
    '190 FILESYSTEM_FILLING: it has reached 90 % of 100.0 GiB',
    '190 FILESYSTEM_FILLING: it has reached 95 % of 100.0 GiB',
    '190 FILESYSTEM_FILLING: it has reached 98 % of 100.0 GiB',
    '190 FILESYSTEM_FILLING: it has reached 90 % of 100.0 GiB',
    'well',
  ]);
});

it('is full below 64 MiB, and has free space again at 96 MiB', () => {
  expect(told(...[65, 63, 0, 95, 96].map((free) => figures(100 * GIB, free)))).toEqual([
    '190 FILESYSTEM_FILLING: it has reached 98 % of 100.0 GiB',
    '190 FILESYSTEM_FULL: less than 96.0 MiB of 100.0 GiB are free',
    '190 FILESYSTEM_FILLING: it has reached 98 % of 100.0 GiB',
  ]);
});

it('does not call a small file system full for its size', () => {
  expect(told(figures(40, 30), figures(40, 1))).toEqual([
    'well',
    '190 FILESYSTEM_FULL: less than 3.0 MiB of 40.0 MiB are free',
  ]);
});

it('counts inodes, unless the file system has no limit on them', () => {
  const inodes = (files: number, ffree: number) => figures(GIB, 500, { files, ffree });
  expect(told(inodes(0, 0), inodes(65_536, 6_000), inodes(65_536, 0))).toEqual([
    'well',
    '190 FILESYSTEM_FILLING: it has reached 90 % of 65536 inodes',
    '190 FILESYSTEM_FULL: less than 150 inodes of 65536 inodes are free',
  ]);
});

it('names what fills it, and surveys again only after a change', async () => {
  const space = new FilesystemSpace();
  const find = vi.fn(async () => ({ kind: 'slot', percent: 95, slot: 'old' }) as const);
  const detailAt = async (free: number) => {
    space.judge(figures(100 * GIB, free), find);
    await setImmediate();
    return space.judge(figures(100 * GIB, free), find).detail;
  };
  expect([await detailAt(50 * GIB), find.mock.calls.length]).toEqual(['', 0]);
  const filling = 'it has reached 90 % of 100.0 GiB; 95 % is pg_wal, kept by slot old';
  expect([await detailAt(9 * GIB), await detailAt(8.5 * GIB)]).toEqual([filling, filling]);
  expect(find).toHaveBeenCalledOnce();
  expect(await detailAt(10)).toBe('95 % is pg_wal, kept by slot old');
  find.mockRejectedValueOnce(new Error('du is too slow'));
  expect(await detailAt(9 * GIB)).toBe('it has reached 90 % of 100.0 GiB');
});

it('a stop aborts the survey, and no other one begins', async () => {
  const space = new FilesystemSpace();
  const find = vi.fn(async (_survey: { readonly signal: AbortSignal }) => null);
  space.judge(figures(100 * GIB, 9 * GIB), find);
  space.close();
  await setImmediate();
  space.judge(figures(100 * GIB, 10), find);
  expect(find.mock.calls.map(([{ signal }]) => signal.aborted)).toEqual([true]);
});
