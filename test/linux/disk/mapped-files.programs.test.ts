/** The turns of the search, with a `grep` that never gets past some lists. `hostile-holders` has the real one. */
import { expect, it, vi } from 'vitest';
import { HoldfastError } from '../../../src/lib/error.ts';
import { MappedFiles } from '../../../src/linux/disk/mapped-files.ts';
import { run } from '../../../src/linux/process/run.ts';

// The hundreds of a pid are its uid.
vi.mock('../../../src/linux/process/process.ts', () => ({
  isKernelThread: () => false,
  processStat: () => ({ state: 'S' }),
  statusOf: (pid: number) => Math.floor(pid / 100),
}));
vi.mock('../../../src/linux/kernel-files.ts', () => ({ namesIn: () => ['1'] }));
vi.mock('../../../src/linux/process/run.ts', () => ({ run: vi.fn() }));

function searchWith({ endless, mappers }: Record<'endless' | 'mappers', readonly number[]>) {
  vi.mocked(run).mockImplementation(async (argv) => {
    const pids = argv.flatMap((word) => /^\/proc\/(\d+)/.exec(word)?.[1] ?? []).map(Number);
    const end = pids.findIndex((pid) => endless.includes(pid));
    const read = end === -1 ? pids : pids.slice(0, end);
    const lines = read.map((pid) => `/proc/${pid}/maps:${Number(mappers.includes(pid))}\n`);
    return { status: end === -1 ? 0 : 124, stdout: lines.join(''), stderr: '' };
  });
  const files = new MappedFiles();
  return (pids: readonly number[]) => files.search(pids, ['8:16']);
}

it("a user's endless lists hide the process of another user for one turn", async () => {
  const search = searchWith({ endless: [101, 102, 103], mappers: [201] });
  const pids = [1, 101, 102, 103, 201];
  const turns = [await search(pids), await search(pids), await search(pids)];
  expect(turns.map(({ found }) => found)).toEqual([[], [201], [201]]);
});

it('a list is given up only after a whole turn, so the turns end and miss no other list', async () => {
  const search = searchWith({ endless: [102], mappers: [103] });
  expect(await search([101, 102, 103])).toEqual({ found: [], unread: [102, 103] });
  expect(await search([102, 103])).toEqual({ found: [], unread: [103] });
  expect(await search([103])).toEqual({ found: [103], unread: [] });
});

it('a machine that cannot start a program does not fail the search', async () => {
  vi.mocked(run).mockRejectedValue(new HoldfastError('COMMAND_NOT_STARTED', {}));
  expect(await new MappedFiles().search([1, 2], ['8:16'])).toEqual({ found: [], unread: [2] });
});
