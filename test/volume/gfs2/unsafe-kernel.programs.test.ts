/** A node whose kernel crashes at an expulsion joins no volume, and says why. */
import { expect, it, vi } from 'vitest';
import { checkKernel, examineVolumes } from '../../../src/operator/cli/doctor/volumes.ts';
import { KernelVolumes } from '../../../src/volume/gfs2/kernel-volumes.ts';
import { VirtualClock } from '../../tools/simulation/virtual-clock.ts';
import { aVolume } from '../a-volume.ts';

const { KERNEL } = vi.hoisted(() => ({ KERNEL: '6.12.57+deb13-amd64' }));
vi.mock('node:os', async (original) => ({ ...(await original<object>()), release: () => KERNEL }));

it('the check before a join refuses it', async () => {
  const volumes = new KernelVolumes({
    clock: new VirtualClock(),
    logger: { warn: vi.fn(), info: vi.fn() },
    notify: vi.fn(),
    guard: vi.fn(),
    addresses: () => ({}),
    membersOf: () => [],
    reaches: () => true,
  });
  const self = { clusterId: 'lab', node: 'node1', nodeNumber: 1 };
  const mount = { ...self, definition: aVolume(), epoch: 0, lockspaceId: 1 };
  await expect(volumes.check(mount, new AbortController().signal)).rejects.toMatchObject({
    code: 'VOLUME_KERNEL_UNSAFE',
    message: expect.stringContaining(KERNEL),
  });
});

it('`doctor` fails, and names a kernel that works', async () => {
  const defined = { clusterId: 'lab', node: 'node1', groups: [], volumes: [aVolume()] };
  const [first] = await examineVolumes(defined, [{ node: 'node1', addresses: {} }], null);
  expect(first).toMatchObject({ level: 'failure', advice: expect.stringContaining('6.18') });
});

it.each([
  ['6.1.0-13-amd64', []],
  ['6.10.14', []],
  ['6.11.0-rc1', ['failure']],
  ['6.17.0-5-generic', ['failure']],
  ['6.18.0', []],
  ['7.12.1', []],
  ['5.14.0-570.el9.x86_64', ['unknown']],
])('Linux %s: %j', (kernel, levels) => {
  expect(checkKernel(kernel).map(({ level }) => level)).toEqual(levels);
});
