import { release } from 'node:os';
import { afterEach, expect, it, vi } from 'vitest';
import { monotonicClock as clock } from '../../../src/linux/clock.ts';
import { enterRealTime } from '../../../src/linux/host/scheduling.ts';
import { KernelVolumes } from '../../../src/volume/gfs2/kernel-volumes.ts';
import { aVolume } from '../a-volume.ts';
import { IN_CLEAR_TEXT } from './in-clear-text.ts';

vi.mock('../../../src/volume/gfs2/preflight.ts', async (original) => ({
  ...(await original<object>()),
  prepareKernel: async () => {},
}));
vi.mock('../../../src/volume/gfs2/gfs2-superblock.ts', () => ({
  readGfs2Superblock: async () => ({
    protocol: 'lock_dlm',
    table: `lab:${mount.definition.volume}`,
    journals: 1,
  }),
}));
vi.mock('../../../src/resources/storage/shared-disk.ts', () => ({
  SharedDisk: class {
    join = async () => ({ status: 0 });
    close = () => {};
  },
}));
vi.mock('../../../src/linux/host/scheduling.ts', () => ({
  enterRealTime: vi.fn(() => ({ allowed: true })),
}));
vi.mock('node:os', async (original) => {
  const os = await original<typeof import('node:os')>();
  return { ...os, release: vi.fn(os.release) };
});

const place = { clusterId: 'lab', lockspaceId: 1, node: 'node1', nodeNumber: 1, epoch: 0 };
const mount = { ...place, definition: aVolume() };
const volumes = new KernelVolumes({
  ...IN_CLEAR_TEXT,
  clock,
  logger: console,
  notify: () => undefined,
  guard: async () => undefined,
  membersOf: () => [],
  reaches: () => true,
  addresses: () => ({ red: '192.0.2.77:7400', blue: '127.0.0.1:7400' }),
});
afterEach(() => volumes.close());

/** The volume has only one journal, so the join ends before the mount. */
function joinAsSecond(signal: AbortSignal): Promise<void> {
  const members = [1, 2].map((n) => ({ node: `node${n}`, number: n, epoch: n, addresses: {} }));
  return volumes.join(mount, { number: 2, members, dead: [], newestEpoch: 2 }, signal);
}

it('a node without its address on the interconnect of the locks may not join', async () => {
  const checked = volumes.check(mount, new AbortController().signal);
  await expect(checked).rejects.toMatchObject({
    code: 'ADDRESS_NOT_LOCAL',
    context: { interconnect: 'red', address: '192.0.2.77' },
  });
});

it('a joiner does not mount if another node has taken the last journal', async ({ signal }) => {
  await expect(joinAsSecond(signal)).rejects.toMatchObject({
    code: 'VOLUME_JOURNALS_MISSING',
    context: { journals: 1, needed: 2 },
  });
});

it.for([
  { kernel: '5.14.0-503.el9.x86_64', isRealTime: false },
  { kernel: '6.1.0-40-amd64', isRealTime: false },
  { kernel: '6.4.16', isRealTime: false },
  { kernel: '6.5.0', isRealTime: true },
  { kernel: '6.12.57', isRealTime: true },
  { kernel: '10.1.0', isRealTime: true },
])('a joiner on Linux $kernel is real-time: $isRealTime', async (row, { signal }) => {
  vi.mocked(release).mockReturnValue(row.kernel);
  vi.mocked(enterRealTime).mockClear();
  await expect(joinAsSecond(signal)).rejects.toMatchObject({ code: 'VOLUME_JOURNALS_MISSING' });
  expect(vi.mocked(enterRealTime).mock.calls.length > 0).toBe(row.isRealTime);
});
