/** A withdrawal must never end on a kernel that would crash then. The laboratory `volume` shows the crash. */
import { existsSync } from 'node:fs';
import { release } from 'node:os';
import { beforeEach, expect, it, vi } from 'vitest';
import { checkKernel } from '../../../src/cli/doctor/volumes.ts';
import { writeFile } from '../../../src/linux/files.ts';
import { run } from '../../../src/linux/process/run.ts';
import { type Abandoned, leaveByForce } from '../../../src/volume/gfs2/abandon.ts';
import { prepareKernel } from '../../../src/volume/gfs2/preflight.ts';
import { aVolume } from '../a-volume.ts';

vi.mock('node:os', async (original) => ({ ...(await original<object>()), release: vi.fn() }));
vi.mock('node:fs', async (original) => ({
  ...(await original<object>()),
  existsSync: vi.fn(),
}));
vi.mock('../../../src/linux/files.ts');
vi.mock('../../../src/linux/process/run.ts', () => ({ run: vi.fn(async () => ({ status: 0 })) }));
beforeEach(() => void vi.clearAllMocks());

it.each([
  { kernel: '6.1.0', byItself: false, end: 'left', requests: 1 },
  { kernel: '6.12.57', byItself: false, end: 'kept', requests: 1 },
  { kernel: '6.12.57', byItself: true, end: 'kept', requests: 0 },
  { kernel: '6.12.57', byItself: true, isLate: true, end: 'kept', requests: 0 },
  { kernel: '6.18.0', byItself: true, end: 'left', requests: 1 },
])('on Linux $kernel, the lockspace is $end after $requests requests', async (testCase) => {
  vi.mocked(release).mockReturnValue(testCase.kernel);
  const definition = aVolume();
  const locks = {
    prepare: vi.fn(),
    start: vi.fn(),
    answer: vi.fn(),
    disconnectUnused: vi.fn(),
    lockspaces: [definition.volume],
    membersOf: () => [1, 2],
  };
  const gfs2 = {
    isInService: true,
    isWithdrawalUnderWay: testCase.byItself,
    isWithdrawn: testCase.byItself && !testCase.isLate,
    pathOf: vi.fn(),
    setBlocked: vi.fn(),
    acceptWithdrawal: vi.fn((): unknown => gfs2.isWithdrawn && locks.lockspaces.pop()),
  };
  const after = () => Object.assign(gfs2, { isWithdrawn: true, isWithdrawalUnderWay: true });
  const fakes = {
    mount: { definition, nodeNumber: 1 },
    gfs2,
    locks,
    clock: { now: () => 0, after },
  };
  expect(await leaveByForce(fakes as unknown as Abandoned, true)).toBe(testCase.end);
  expect(gfs2.acceptWithdrawal.mock.calls.length > 0).toBe(testCase.end === 'left');
  expect(run).toHaveBeenCalledTimes(testCase.requests);
  expect(locks.start.mock.calls).toEqual([[definition.volume, [1]]]);
  expect(gfs2.setBlocked).toHaveBeenCalledWith(false);
});

it.each([
  ['6.1.0', []],
  ['6.12.57', [['/run/udev/rules.d/82-gfs2-withdraw.rules', expect.stringMatching(/^# Holdfast/)]]],
])('Linux %s keeps the udev rule of gfs2-utils only if that is safe', async (kernel, writes) => {
  vi.mocked(release).mockReturnValue(kernel);
  vi.mocked(existsSync).mockImplementation((path) => !String(path).startsWith('/run'));
  await prepareKernel();
  expect(vi.mocked(writeFile).mock.calls).toEqual(writes);
});

it.each([
  ['6.1.0-13-amd64', 'wait', 'good', 'ten minutes'],
  ['6.10.14', 'wait', 'good', 'ten minutes'],
  ['6.11.0-rc1', 'wait', 'warning', 'a reset by hand'],
  ['6.12.57+deb13-amd64', 'reset', 'good', 'resets itself'],
  ['6.17.0-5-generic', 'wait', 'warning', 'a reset by hand'],
  ['6.18.0', 'wait', 'good', 'ten minutes'],
  ['7.12.1', 'wait', 'good', 'seconds'],
  ['5.14.0-570.el9.x86_64', 'reset', 'unknown', 'backport'],
] as const)('`doctor` on Linux %s with %s: %s, %s', (kernel, onExpulsion, level, words) => {
  const finding = checkKernel(kernel, [aVolume({ onExpulsion })]);
  expect(finding).toMatchObject({ level, text: expect.stringContaining(words) });
});
