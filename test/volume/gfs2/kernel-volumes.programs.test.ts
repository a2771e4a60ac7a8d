import { afterEach, expect, it, vi } from 'vitest';
import { monotonicClock as clock } from '../../../src/linux/clock.ts';
import { KernelVolumes } from '../../../src/volume/gfs2/kernel-volumes.ts';
import { aVolume } from '../a-volume.ts';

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
vi.mock('../../../src/resources/shared-disk.ts', () => ({
  SharedDisk: class {
    join = async () => ({ status: 0 });
    close = () => {};
  },
}));
vi.mock('../../../src/linux/host/scheduling.ts', () => ({
  enterRealTime: () => ({ allowed: true }),
}));

const place = { clusterId: 'lab', lockspaceId: 1, node: 'node1', nodeNumber: 1, epoch: 0 };
const mount = { ...place, definition: aVolume() };
const volumes = new KernelVolumes({
  clock,
  logger: console,
  notify: () => undefined,
  guard: async () => undefined,
  membersOf: () => [],
  reaches: () => true,
  addresses: () => ({ red: '192.0.2.77:7400', blue: '127.0.0.1:7400' }),
});
afterEach(() => volumes.close());

it('a node without its address on the interconnect of the locks may not join', async () => {
  const checked = volumes.check(mount, new AbortController().signal);
  await expect(checked).rejects.toMatchObject({
    code: 'ADDRESS_NOT_LOCAL',
    context: { interconnect: 'red', address: '192.0.2.77' },
  });
});

it('a joiner does not mount if another node has taken the last journal', async ({ signal }) => {
  const members = [1, 2].map((n) => ({ node: `node${n}`, number: n, epoch: n, addresses: {} }));
  const joined = volumes.join(mount, { number: 2, members, dead: [], newestEpoch: 2 }, signal);
  await expect(joined).rejects.toMatchObject({
    code: 'VOLUME_JOURNALS_MISSING',
    context: { journals: 1, needed: 2 },
  });
});
