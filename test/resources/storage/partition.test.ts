import { describe, expect, it } from 'vitest';
import { OK } from '../../../src/resources/agent.ts';
import { DISK_A, Host, named } from './a-host.ts';

const MAP = 'holdfast+db+part';
const READ = /^partx --raw/;
const CREATE = `dmsetup create ${MAP} --table 0 8192 linear /dev/sda 4096`;
const table = (second: string) => ({ stdout: `1 2048 2048 0123abcd-01\n${second}\n` });

function standby(more: { uuid?: string } = {}): Host {
  const host = new Host(DISK_A, named('part', 'partition', { disk: 'a', number: 2, ...more }));
  return host.on(READ, table('2 4096 8192 0123abcd-02'));
}

function owner(): Host {
  const host = standby();
  host.map(MAP, ['sda']);
  return host.on(/^dmsetup table/, { stdout: '0 8192 linear 8:0 4096\n' });
}

describe('the start of a partition', () => {
  it('maps the sectors that the table on the disk names now', async () => {
    const host = standby({ uuid: '0123ABCD-02' });
    expect(await host.act('start', 'part')).toEqual(OK);
    expect(host.calls).toEqual(['rescan /dev/sda', expect.stringMatching(READ), CREATE]);
  });

  it("first deletes the kernel's own device for it, and goes on if that fails", async () => {
    const host = standby().on(/^partx --delete/, { status: 1 });
    host.partitions['sda'] = ['sda2'];
    expect(await host.act('start', 'part')).toEqual(OK);
    expect(host.calls.slice(-2)).toEqual(['partx --delete --nr 2 /dev/sda', CREATE]);
  });

  it.each([
    ['another UUID', table('2 4096 8192 99999999-02')],
    ['its UUID under another number', table('3 4096 8192 0123abcd-02')],
    ['no table', { status: 1 }],
  ])('maps nothing on a disk with %s', async (_, answer) => {
    const host = standby({ uuid: '0123abcd-02' }).on(READ, answer);
    expect(await host.act('start', 'part')).toMatchObject({ code: 'PARTITION_CHANGED' });
    expect(host.calls).not.toContain(CREATE);
  });

  it('fails if the kernel refuses the map', async () => {
    const host = standby().on(/^dmsetup create/, { status: 1 });
    expect(await host.act('start', 'part')).toMatchObject({ code: 'MAPPING_FAILED' });
  });

  it('makes no second map', async () => {
    const host = owner();
    expect(await host.act('start', 'part')).toEqual(OK);
    expect(host.calls).not.toContain(CREATE);
  });
});

it.each([
  ['is unchanged', 0, '2 4096 8192'],
  ['has grown', 0, '2 4096 8193'],
  ['has shrunk', 190, '2 4096 8191'],
  ['has moved', 190, '2 4097 8192'],
  ['was deleted', 190, ''],
])('the monitor of a partition that %s says %i', async (_, status, line) => {
  expect(await owner().on(READ, table(line)).act('monitor', 'part')).toMatchObject({ status });
});

it('the stop of a partition removes its map, and not one with a longer name', async () => {
  const host = owner();
  host.map(`${MAP}--2`, ['sda']);
  expect(await host.act('stop', 'part')).toEqual(OK);
  expect(host.calls).toEqual([`dmsetup remove ${MAP}`]);
});
