import { expect, it, vi } from 'vitest';
import { KernelVolumes } from '../../src/cluster-filesystem/kernel-volumes.ts';
import { monotonicClock as clock } from '../../src/system/clock.ts';
import { aVolume } from '../volume/a-volume.ts';

vi.mock('../../src/cluster-filesystem/fitness.ts', async (original) => ({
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
