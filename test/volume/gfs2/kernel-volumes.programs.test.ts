import { expect, it, vi } from 'vitest';
import { monotonicClock as clock } from '../../../src/linux/clock.ts';
import { KernelVolumes } from '../../../src/volume/gfs2/kernel-volumes.ts';
import { aVolume } from '../a-volume.ts';

vi.mock('../../../src/volume/gfs2/preflight.ts', async (original) => ({
  ...(await original<object>()),
  prepareKernel: async () => {},
}));

it('a node without its address on the interconnect of the locks may not join', async () => {
  const volumes = new KernelVolumes({
    clock,
    logger: console,
    notify: () => undefined,
    guard: async () => undefined,
    membersOf: () => [],
    reaches: () => true,
    addresses: () => ({ red: '192.0.2.77:7400', blue: '127.0.0.1:7400' }),
  });
  const place = { clusterId: 'lab', lockspaceId: 1, node: 'node1', nodeNumber: 1, epoch: 0 };
  const checked = volumes.check({ ...place, definition: aVolume() }, new AbortController().signal);
  await expect(checked).rejects.toMatchObject({
    code: 'ADDRESS_NOT_LOCAL',
    context: { interconnect: 'red', address: '192.0.2.77' },
  });
});
