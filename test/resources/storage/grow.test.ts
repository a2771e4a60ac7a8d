/** `holdfast disk grow` on a made-up machine. */
import { expect, it } from 'vitest';
import { type GrowthWish, StackGrower } from '../../../src/resources/storage/grow.ts';
import { DISK_A, Host, named } from './a-host.ts';

const MIB = 2 ** 20;
const PART = 'holdfast+web+part';
const ALL: GrowthWish = { resource: null, size: null };

/** A disk of 200 MiB, whose only partition has 100 MiB and holds a volume group. */
function aHost(...volumes: readonly Record<string, string>[]): Host {
  const host = new Host(
    DISK_A,
    named('part', 'partition', { disk: 'a', number: 1 }),
    named('pool', 'volume-group', { vgname: 'shop', disks: ['part'] }),
    ...volumes.map((place) =>
      named(`${place['volume']}`, 'filesystem', { disk: 'pool', directory: '/srv', ...place }),
    ),
  );
  for (const map of [PART.replace('web', host.context.group), 'shop-data', 'shop-log'])
    host.map(map, ['sda']);
  return host
    .on(/^blockdev/, { stdout: `${200 * MIB}\n` })
    .on(/^dmsetup table/, { stdout: '0 204800 linear 8:0 2048\n' })
    .on(/^partx/, { stdout: '1 2048 204800 x\n' })
    .on(/^sfdisk/, () => void host.on(/^partx/, { stdout: '1 2048 405504 x\n' }))
    .on(/^lvm vgs/, { stdout: `  ${96 * MIB}\n` });
}

function grow(host: Host, wish = ALL, requireOwnership = () => {}): Promise<void> {
  const caller = { requireOwnership, report: () => {} };
  return new StackGrower(host.options, host.context, wish, caller).grow();
}

const changes = ({ calls }: Host) =>
  calls.flatMap(
    (call) =>
      /^(sfdisk|dmsetup (load|resume)|lvm (pvresize|lvextend)|xfs_growfs)/.exec(call)?.[0] ?? [],
  );
const extension = ({ calls }: Host) => calls.find((call) => call.startsWith('lvm lvextend'));

it('grows each layer after the one below it', async () => {
  const host = aHost({ volume: 'data' });
  await grow(host);
  expect(host.calls.find((call) => call.startsWith('sfdisk'))).toContain('< ,198MiB');
  expect(changes(host)).toEqual([
    'sfdisk',
    'dmsetup load',
    'dmsetup resume',
    'lvm pvresize',
    'lvm lvextend',
    'xfs_growfs',
  ]);
});

it('completes a growth that was interrupted after the partition table', async () => {
  const host = aHost({ volume: 'data' }).on(/^partx/, { stdout: '1 2048 405504 x\n' });
  await grow(host);
  expect(changes(host)[0]).toBe('dmsetup load');
});

it('leaves a partition alone that another one follows', async () => {
  const host = aHost({ volume: 'data' }).on(/^partx/, {
    stdout: '1 2048 204800 x\n2 206848 2048 y\n',
  });
  await grow(host);
  expect(changes(host)[0]).toBe('lvm pvresize');
});

it('changes nothing if the partition has moved', async () => {
  const host = aHost({ volume: 'data' }).on(/^partx/, { stdout: '1 4096 204800 x\n' });
  await expect(grow(host)).rejects.toMatchObject({ code: 'PARTITION_CHANGED' });
  expect(changes(host)).toEqual([]);
});

it('gives the space to the volume without a size', async () => {
  const host = aHost({ volume: 'log', size: '8MiB' }, { volume: 'data' });
  await grow(host);
  expect(extension(host)).toMatch(/\+100%FREE shop\/data$/);
});

it('does not choose between two volumes, until one is named', async () => {
  const host = aHost({ volume: 'log' }, { volume: 'data' });
  await expect(grow(host)).rejects.toMatchObject({ code: 'GROW_AMBIGUOUS' });
  expect(extension(host)).toBeUndefined();
  await grow(host, { resource: 'log', size: '1GiB' });
  expect(extension(host)).toMatch(/--size 1073741824b shop\/log$/);
});

it('never shrinks a volume', async () => {
  const host = aHost({ volume: 'data' });
  await grow(host, { resource: null, size: '8MiB' });
  expect(extension(host)).toBeUndefined();
});

it('begins no change after the node has lost the group', async () => {
  const host = aHost({ volume: 'data' });
  const requireOwnership = () => {
    if (changes(host).length > 0) throw new Error('lost');
  };
  await expect(grow(host, ALL, requireOwnership)).rejects.toThrow('lost');
  expect(changes(host)).toEqual(['sfdisk']);
});

it('refuses a resource that is no storage', async () => {
  const growing = grow(aHost({ volume: 'data' }), { resource: 'app', size: null });
  await expect(growing).rejects.toMatchObject({ code: 'GROW_IMPOSSIBLE' });
});

it('the layers on a mirror grow, and the mirror itself needs no step', async () => {
  const mirror = named('m', 'mirror', { legs: ['a=/dev/vdb', 'b=/dev/vdb'] });
  const host = new Host(
    mirror,
    named('pool', 'volume-group', { vgname: 'shop', disks: ['m'] }),
    named('data', 'filesystem', { disk: 'pool', volume: 'data', directory: '/srv' }),
  ).on(/^(blockdev|lvm vgs)/, { stdout: `${96 * MIB}\n` });
  for (const map of [`holdfast+${host.context.group}+m`, 'shop-data']) host.map(map, ['vdb']);
  await grow(host);
  expect(changes(host)).toEqual(['lvm pvresize', 'lvm lvextend', 'xfs_growfs']);
});

it('does not resize LUKS if the node has lost the group while it measured the device', async () => {
  const host = new Host(
    DISK_A,
    named('vault', 'luks', { disk: 'a', 'key-command': ['fetch-key'] }),
  );
  host.map(`holdfast+${host.context.group}+vault`, ['sda']);
  const requireOwnership = () => {
    if (host.calls.some((call) => /^blockdev.*vault/.test(call))) throw new Error('lost');
  };
  await expect(grow(host, ALL, requireOwnership)).rejects.toThrow('lost');
  expect(host.calls.join()).not.toContain('resize');
});
