/** What `disk prepare` runs. `test/config/stack.test.ts` has its plan. */
import { expect, it } from 'vitest';
import { planStack, StackMaker } from '../../../src/resources/storage/prepare.ts';
import { DISK_A, DISK_B, Host, named } from './a-host.ts';

const KEY = { 'key-command': ['fetch-key'] };
const PART = '/dev/mapper/holdfast+db+part';

/** Two encrypted volumes on a partition of disk a. Disk b carries nothing. */
function emptyDisks() {
  const resources = [
    DISK_A,
    DISK_B,
    { ...named('part', 'partition', { disk: 'a', number: 2, size: '8GiB' }), needs: ['a'] },
    { ...named('pool', 'volume-group', { vgname: 'shop', disks: ['part'] }), needs: ['part'] },
    { ...named('x', 'luks', { disk: 'pool', volume: 'x', ...KEY }), needs: ['pool'] },
    { ...named('y', 'luks', { disk: 'pool', volume: 'y', size: '1GiB', ...KEY }), needs: ['x'] },
  ];
  const host = new Host(...resources);
  const volumes = ['shop-x', 'shop-y'];
  host
    .on(/^partx --raw/, { stdout: '2 2048 4096 0123abcd-02\n' })
    .on(/^dmsetup create/, ([, , name = '']) => host.map(name, ['sda']))
    .on(/cryptsetup open/, (argv) => host.map(argv.at(-4) ?? '', ['sda']))
    .on(/vgchange .* --activate y/, () => void volumes.map((volume) => host.map(volume, ['sda'])))
    .on(/vgchange .* --activate n/, () => void volumes.map((volume) => host.maps.delete(volume)));
  const maker = new StackMaker(host.options, host.context);
  const steps = planStack(resources);
  return { host, check: () => maker.check(steps), make: () => maker.make(steps, () => {}) };
}

it('the check of empty disks runs no command', async () => {
  const { host, check } = emptyDisks();
  await check();
  expect(host.calls).toEqual([]);
});

it.each(['sfdisk', 'lvm', 'cryptsetup', 'fetch-key'])('the check misses %s', async (program) => {
  const { host, check } = emptyDisks();
  host.notInstalled.add(program);
  await expect(check()).rejects.toThrow(new RegExp(`^COMMAND_NOT_FOUND.*program=${program}`));
});

it('the check refuses the name of a local volume group', async () => {
  const { host, check } = emptyDisks();
  host.map('shop-root', ['sdc']);
  await expect(check()).rejects.toMatchObject({ code: 'VOLUME_GROUP_ACTIVE' });
});

it('a new stack spares a bare disk, and does not activate itself at a boot', async () => {
  const { host, make } = emptyDisks();
  expect(await make()).toEqual({ part: '0123abcd-02' });
  const lvcreate = `lvm lvcreate --devices ${PART} --yes --activate n --zero n`;
  expect(host.calls.filter((call) => /wipefs|sfdisk|[vg]create|luksFormat/.test(call))).toEqual([
    'wipefs --all /dev/sda',
    'sfdisk --quiet --no-reread --no-tell-kernel /dev/sda < label: gpt\npart2 : size=8GiB\n',
    `wipefs --all ${PART}`,
    `lvm vgcreate --devices ${PART} --yes --setautoactivation n shop ${PART}`,
    `${lvcreate} --size 1GiB --name=y shop`,
    `${lvcreate} --extents 100%FREE --name=x shop`,
    expect.stringContaining(' /dev/mapper/shop-x '),
    expect.stringContaining(' /dev/mapper/shop-y '),
  ]);
});

it('a new stack is closed from the top down', async () => {
  const { host, make } = emptyDisks();
  await make();
  expect(host.calls.slice(-4)).toEqual([
    'dmsetup remove holdfast+db+y',
    'dmsetup remove holdfast+db+x',
    expect.stringMatching(/vgchange .* --activate n/),
    'dmsetup remove holdfast+db+part',
  ]);
});

it('a step that fails ends the work, and leaves no map', async () => {
  const { host, make } = emptyDisks();
  host.on(/lvcreate/, { status: 5, stderr: 'insufficient free space' });
  await expect(make()).rejects.toThrow(/^PREPARE_FAILED.*insufficient free space/);
  expect(host.calls.join()).not.toContain('luksFormat');
  expect(host.maps.size).toBe(0);
});

it('a stack on a mirror is checked before its device exists, and is made on that device', async () => {
  const mirror = '/dev/mapper/holdfast+db+m';
  const resources = [
    named('m', 'mirror', { legs: ['a=/dev/vdb', 'b=/dev/vdb'] }),
    { ...named('part', 'partition', { disk: 'm', number: 1 }), needs: ['m'] },
    { ...named('pool', 'volume-group', { vgname: 'shop', disks: ['part'] }), needs: ['part'] },
    { ...named('x', 'luks', { disk: 'pool', volume: 'x', ...KEY }), needs: ['pool'] },
  ];
  const host = new Host(...resources)
    .on(/^partx --raw/, { stdout: '1 2048 4096 0123abcd-01\n' })
    .on(/^dmsetup create/, ([, , name = '']) => host.map(name, ['vdb']));
  const maker = new StackMaker(host.options, host.context);
  const steps = planStack(resources);
  await maker.check(steps);
  host.map('holdfast+db+m', ['vdb']);
  await maker.make(steps.slice(0, 2), () => {});
  expect(host.calls.filter((call) => /wipefs|sfdisk/.test(call))).toEqual([
    `wipefs --all ${mirror}`,
    `sfdisk --quiet --no-reread --no-tell-kernel ${mirror} < label: gpt\npart1 : size=+\n`,
  ]);
  expect([...host.maps.keys()]).toEqual(['holdfast+db+m']);
});
