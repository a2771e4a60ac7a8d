/** What `doctor` finds before the first mount of a volume, and what `disk format` makes for one. */
import { truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import type { CommandContext } from '../../../src/cli/command.ts';
import { volumeFormat } from '../../../src/cli/disks/volume-format.ts';
import {
  checkModules,
  checkRegistrants,
  examineFormat,
  examineLockPort,
  examineVolumes,
} from '../../../src/cli/doctor/volumes.ts';
import { firstVolumeState } from '../../../src/cluster/state.ts';
import { packKey } from '../../../src/fencing/protocol/key.ts';
import { format } from '../../../src/linux/disk/format.ts';
import { founded } from '../../cluster/a-cluster.ts';
import { QUORATE, SHARED } from '../../operator/server/fake-daemon.ts';
import { GFS2 } from '../../tools/sandbox/needs.ts';
import { provide } from '../../tools/sandbox/packages.ts';
import { scratch } from '../../tools/scratch.ts';
import { aVolume } from '../../volume/a-volume.ts';

const host = (node: string, address: string) => ({ node, addresses: { red: `${address}:7400` } });
const self = host('node3', '127.0.0.3');

provide(GFS2);

it('finds a blank disk, the GFS2 of another volume, and missing journals', async () => {
  const directory = scratch('holdfast-gfs2-');
  const [device, bytes] = [join(directory, 'disk'), 128 << 20];
  writeFileSync(device, '');
  truncateSync(device, bytes);
  const examine = (table: string, journals: number) =>
    examineFormat('shared', device, { table, journals });
  expect((await examine('lab:shared', 2)).advice).toContain('disk format --type gfs2');
  await format(
    { device, type: 'gfs2', label: 'lab:shared', bytes, journals: 2 },
    AbortSignal.timeout(60_000),
  );
  expect((await examine('lab:shared', 2)).level).toBe('good');
  expect((await examine('lab:other', 2)).advice).toContain('tunegfs2');
  expect(await examine('lab:shared', 3)).toMatchObject({
    level: 'failure',
    advice: expect.stringContaining('gfs2_jadd'),
  });
}, 180_000);

it('finds missing modules and a missing disk, but only on a node that may mount', async () => {
  expect(checkModules(['dlm'])).toMatchObject({
    level: 'failure',
    text: expect.stringContaining('dlm'),
  });
  const examine = (nodes: string[]) =>
    examineVolumes(
      { clusterId: 'lab', node: 'node3', groups: [], volumes: [aVolume({ nodes })] },
      [self],
      null,
    );
  expect((await examine([])).map(({ text }) => text).join()).toContain(
    'shared/disk cannot be reached',
  );
  expect(await examine(['node1'])).toEqual([]);
});

it('tries the port of the locks, but never that of a member', async () => {
  const level = async (address: string, status = QUORATE, from = self) =>
    (
      await examineLockPort(
        { self: from, peer: host('node2', address), interconnect: 'red' },
        status,
      )
    ).level;
  expect(await level('127.0.0.2')).toBe('good');
  // This machine has no such address, so no packet leaves.
  expect(await level('127.0.0.2', QUORATE, host('node3', '192.0.2.1'))).toBe('failure');
  for (const address of ['127.0.0.3', '[::1]', 'localhost'])
    expect(await level(address)).toBe('failure');
  expect(await level('127.0.0.2', { ...QUORATE, volumes: [SHARED] })).toBe('unknown');
});

it('compares the keys on the disk with the members', () => {
  const key = (epoch: number, tag = 9) => packKey({ tag, node: 1, epoch });
  const member = { node: 'node1', epoch: 4, code: null as string | null, why: '' };
  const level = (type: 1 | 7, ...keys: bigint[]) =>
    checkRegistrants({ name: 'shared', tag: 9, mounted: [member] }, [
      { path: 'sda', error: null, keys, holder: 0n, type },
    ]).level;
  expect(level(7, key(4))).toBe('good');
  expect([level(1, key(4)), level(7, key(3)), level(7, key(4), key(5, 8))]).toEqual([
    'failure',
    'failure',
    'failure',
  ]);
  member.code = 'FENCED_NODE_CAN_WRITE';
  expect(level(7, key(4), key(3))).toBe('failure');
});

it('`disk format` takes the names and the journals from the volume that names the disk', async () => {
  const state = {
    ...founded,
    volumes: { shared: firstVolumeState(aVolume({ nodes: ['a', 'b'] }), 1) },
  };
  const context = {
    client: { call: async () => ({ data: { state } }) },
  } as unknown as CommandContext;
  expect(await volumeFormat(context, ['naa.6001'], {})).toEqual({
    cluster: founded.clusterId,
    volume: 'shared',
    journals: 2,
  });
  await expect(volumeFormat(context, ['naa.6001'], { volume: 'other' })).rejects.toThrow(
    'disk of volume shared',
  );
  await expect(volumeFormat(context, ['naa.6002'], {})).rejects.toThrow('--volume NAME');
});
