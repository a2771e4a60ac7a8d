/** The turns of the search, with a `grep` that never gets past some lists. `hostile-holders` has the real one. */
import { PassThrough } from 'node:stream';
import { setImmediate as turn } from 'node:timers/promises';
import { beforeEach, expect, it, vi } from 'vitest';
import { HoldfastError } from '../../../src/lib/error.ts';
import type { Millis } from '../../../src/lib/ids.ts';
import { monotonicClock as clock } from '../../../src/linux/clock.ts';
import { MappedFiles, type Turn } from '../../../src/linux/disk/mapped-files.ts';
import { comeFirst, DAEMON_NICE } from '../../../src/linux/host/scheduling.ts';
import { launch } from '../../../src/linux/process/launch.ts';
import { signalIfRunning } from '../../../src/linux/process/process.ts';
import { VirtualClock } from '../../tools/simulation/virtual-clock.ts';

// The hundreds of a pid are its uid.
vi.mock('../../../src/linux/process/process.ts', () => ({
  isKernelThread: () => false,
  processStat: () => ({ state: 'S' }),
  signalIfRunning: vi.fn(),
  statusOf: (pid: number) => Math.floor(pid / 100),
}));
vi.mock('../../../src/linux/kernel-files.ts', () => ({ namesIn: () => ['1'] }));
vi.mock('../../../src/linux/process/launch.ts', () => ({ launch: vi.fn() }));
vi.mock('../../../src/linux/host/scheduling.ts');

const GREP = { pid: 9, startTicks: 1 };
let time: VirtualClock;

beforeEach(() => {
  vi.clearAllMocks();
  time = new VirtualClock();
  vi.spyOn(clock, 'after').mockImplementation((delayMs, signal) => time.after(delayMs, signal));
});

type Machine = {
  readonly endless?: readonly number[];
  readonly mappers: readonly number[];
  /** How long `grep` needs to start, and for each list. */
  readonly startMs?: Millis;
  readonly listMs?: Millis;
};

async function grep(
  files: readonly string[],
  output: PassThrough,
  machine: Machine,
): Promise<void> {
  const { endless = [], mappers, startMs = 0, listMs = 0 } = machine;
  await time.after(startMs);
  for (const file of files) {
    const pid = Number(file.split('/')[2]);
    if (endless.includes(pid)) return;
    if (pid > 0) await time.after(listMs);
    if (!output.destroyed) output.write(`${file}:${Number(mappers.includes(pid))}\n`);
  }
  output.end();
}

function searchOn(machine: Machine) {
  vi.mocked(launch).mockImplementation(async ({ argv }) => {
    const output = new PassThrough();
    const files = argv.filter((word) => word.startsWith('/'));
    void grep(files, output, machine);
    const ended = new Promise<never>(() => {});
    return { mark: GREP, ended, input: null, output, errors: null, unref: () => {} };
  });
  const files = new MappedFiles();
  return async (pids: readonly number[], options = {}): Promise<Turn> => {
    let hasEnded = false;
    const search = files.search(pids, ['8:16'], options).finally(() => {
      hasEnded = true;
    });
    for (let step = 0; step < 100 && !hasEnded; step += 1) {
      await time.advance(100);
      await turn();
    }
    return await search;
  };
}

it("a user's endless lists hide the process of another user for one turn", async () => {
  const search = searchOn({ endless: [101, 102, 103], mappers: [201] });
  const pids = [1, 101, 102, 103, 201];
  const turns = [await search(pids), await search(pids), await search(pids)];
  expect(turns.map(({ found }) => found)).toEqual([[], [201], [201]]);
});

it('a list is given up only after a whole turn, so the turns end and miss no other list', async () => {
  const search = searchOn({ endless: [102], mappers: [103] });
  expect(await search([101, 102, 103])).toMatchObject({ found: [], unread: [102, 103] });
  expect(signalIfRunning).toHaveBeenCalledWith(GREP, 'SIGKILL');
  expect(await search([102, 103])).toMatchObject({ found: [], unread: [103] });
  expect(await search([103])).toMatchObject({ found: [103], unread: [] });
});

it('a slow start of grep does not shorten the turn', async () => {
  const search = searchOn({ mappers: [101], startMs: 1_700, listMs: 600 });
  expect(await search([101])).toEqual({ found: [101], unread: [], isMissed: false });
});

it('no list is given up if grep has not begun in time', async () => {
  const search = searchOn({ mappers: [101], startMs: 5_000 });
  expect(await search([101, 102])).toEqual({ found: [], unread: [101, 102], isMissed: true });
});

it('a machine that cannot start a program does not fail the search', async () => {
  vi.mocked(launch).mockRejectedValue(new HoldfastError('COMMAND_NOT_STARTED', {}));
  const missed = { found: [], unread: [1, 2], isMissed: true };
  expect(await new MappedFiles().search([1, 2], ['8:16'])).toEqual(missed);
});

it("only an urgent search gets the daemon's priority", async () => {
  const search = searchOn({ mappers: [] });
  await search([101]);
  expect(comeFirst).not.toHaveBeenCalled();
  await search([101], { isUrgent: true });
  expect(comeFirst).toHaveBeenCalledWith(DAEMON_NICE, GREP.pid);
});
