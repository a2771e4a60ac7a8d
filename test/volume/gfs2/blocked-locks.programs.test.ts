/** VOLUME_LOCKS_BLOCKED, without a kernel and without a disk. */
import { expect, it, vi } from 'vitest';
import { KernelVolumes } from '../../../src/volume/gfs2/kernel-volumes.ts';
import { VirtualClock } from '../../tools/simulation/virtual-clock.ts';
import { aVolume } from '../a-volume.ts';
import { IN_CLEAR_TEXT } from './in-clear-text.ts';

vi.mock('../../../src/volume/gfs2/preflight.ts', async (original) => ({
  ...(await original<object>()),
  checkFormat: async () => {},
}));
vi.mock('../../../src/linux/host/scheduling.ts', () => ({
  enterRealTime: () => ({ allowed: true }),
}));
vi.mock('../../../src/volume/gfs2/lock-network.ts', async (original) => ({
  ...(await original<object>()),
  stalledHosts: async () => ['192.0.2.2'],
}));
vi.mock('../../../src/resources/storage/shared-disk.ts', () => ({
  SharedDisk: class {
    join = async () => ({ status: 0 });
    defend = this.join;
  },
}));
vi.mock('../../../src/volume/gfs2/gfs2-mount.ts', () => ({
  Gfs2Mount: class {
    mount = mount;
    gfs2 = {};
    inspect() {}
    async begin() {}
    async stop() {}
  },
}));

const place = { clusterId: 'lab', lockspaceId: 1, node: 'node1', nodeNumber: 1, epoch: 1 };
const mount = { ...place, definition: aVolume() };
const members = [1, 2].map((number) => ({
  node: `node${number}`,
  number,
  epoch: number,
  addresses: { red: `192.0.2.${number}:7400` },
}));
const generation = { number: 1, members, dead: [], newestEpoch: 2 };

it.each(['stop', 'join'] as const)(
  'a stall that was seen before a %s raises no warning after it',
  async (verb) => {
    const clock = new VirtualClock();
    const volumes = new KernelVolumes({
      ...IN_CLEAR_TEXT,
      clock,
      logger: console,
      notify: () => {},
      guard: async () => {},
      membersOf: () => [],
      reaches: () => true,
      addresses: () => ({}),
    });
    const call = [mount, generation, new AbortController().signal] as const;
    const expectWarning = async () => {
      await clock.advance(10_000);
      await volumes.defend(...call);
      expect(await volumes.defend(...call)).toMatchObject({ code: 'VOLUME_LOCKS_BLOCKED' });
    };
    await expectWarning();
    await volumes[verb](...call);
    expect(await volumes.defend(...call)).toBeNull();
    await expectWarning();
  },
);
