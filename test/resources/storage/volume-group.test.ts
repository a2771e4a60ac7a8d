/** The agent `volume-group`, and with it the rules that all layers share. */
import { describe, expect, it } from 'vitest';
import { OK } from '../../../src/resources/agent.ts';
import { VolumeGroupAgent } from '../../../src/resources/storage/volume-group/agent.ts';
import { DISK_A, DISK_B, Host, named } from './a-host.ts';

const POOL = named('pool', 'volume-group', { vgname: 'shop', disks: ['a', 'b'] });
const DATA = named('data', 'filesystem', { disk: 'pool', volume: 'my-data' });
const SPARE = named('spare', 'disk', { device: '/dev/sdc' });
const MAP = 'shop-my--data';
const ACTIVATE = /vgchange .* --activate y/;
const DEACTIVATE = /vgchange .* --activate n/;
const BUSY = { status: 5, stderr: '  Logical volume\n in use.\n' };

function standby(): Host {
  const host = new Host(DISK_A, DISK_B, SPARE, POOL, DATA);
  host.on(ACTIVATE, () => host.map(MAP, ['sda']));
  return host.on(DEACTIVATE, () => void host.maps.delete(MAP));
}

function owner(): Host {
  const host = standby();
  host.map(MAP, ['sda']);
  return host;
}

describe('a standby', () => {
  it('is eligible without a command, so it reads no metadata', async () => {
    const host = standby();
    expect(await host.act('preflight', 'pool')).toEqual(OK);
    expect(host.calls).toEqual([]);
  });

  it.each(['lvm', 'dmsetup'])('is ineligible without %s', async (program) => {
    const host = standby();
    host.notInstalled.add(program);
    expect(await host.act('preflight', 'pool')).toMatchObject({ code: 'COMMAND_NOT_FOUND' });
  });

  it.each(['dm_mod', 'dm_snapshot', 'dm_thin_pool', 'dm_raid', 'dm_cache'])(
    'that cannot load %s stays eligible, with a warning until it can',
    async (missing) => {
      const host = standby();
      const agent = new VolumeGroupAgent(host.options);
      const checkAt = async (nowMs: number) => {
        host.nowMs = nowMs;
        await agent.preflight(POOL, host.context);
        return await agent.preflight(POOL, host.context);
      };
      host.absentModules.add(missing);
      const warning = { status: 0, code: 'KERNEL_MODULE_MISSING', missing };
      expect(await checkAt(0)).toMatchObject(warning);
      host.absentModules.clear();
      expect(await checkAt(29_000)).toMatchObject(warning);
      expect(await checkAt(30_000)).toEqual(OK);
      await checkAt(90_000);
      expect(host.askedModules.filter((module) => module === missing)).toHaveLength(2);
    },
  );

  it('is ineligible while a volume of the group is active', async () => {
    expect(await owner().act('preflight', 'pool')).toMatchObject({ code: 'VOLUME_GROUP_ACTIVE' });
  });
});

describe('a start', () => {
  it('rescans each disk, shows LVM only the disks of the definition, and wants all of them', async () => {
    const host = standby();
    expect(await host.act('start', 'pool')).toEqual(OK);
    expect(host.calls).toEqual([
      'rescan /dev/sda',
      'rescan /dev/sdb',
      'lvm vgs --devices /dev/sda,/dev/sdb --readonly --noheadings --options pv_uuid,pv_missing shop',
      'lvm vgchange --devices /dev/sda,/dev/sdb --activate y --activationmode complete shop',
    ]);
  });

  it.each([
    ['on a device that a new login has removed', []],
    ['of a local volume group with the same name', ['sdc']],
  ])('and an adoption refuse a map %s', async (_, disks) => {
    const host = standby();
    host.map(MAP, disks);
    expect(await host.act('start', 'pool')).toMatchObject({ code: 'VOLUME_GROUP_ACTIVE' });
    expect(await host.adopt('pool')).toMatchObject({ code: 'VOLUME_GROUP_ACTIVE' });
    expect(host.calls).toEqual([]);
  });

  it('accepts a map on the fenced disks', async () => {
    expect(await owner().act('start', 'pool')).toEqual(OK);
  });

  it('activates nothing if LVM cannot read the group', async () => {
    const host = standby().on(/^lvm vgs/, { status: 5 });
    expect(await host.act('start', 'pool')).toMatchObject({ code: 'VOLUME_GROUP_NOT_FOUND' });
    expect(host.maps.size).toBe(0);
  });

  it('says where each missing physical volume is, and activates nothing', async () => {
    const stdout = '  here-1         \n  near-2  missing\n  lost-3  missing\n';
    const host = standby().on(/^lvm vgs/, { stdout });
    host.partitions['sdc'] = ['sdc1'];
    host.labels['/dev/sdc1'] = 'LVM2 001near2';
    const { code, detail } = await host.act('start', 'pool');
    expect(code).toBe('VOLUME_GROUP_INCOMPLETE');
    expect(detail.match(/physical volume [^;)]+/g)).toEqual([
      'physical volume near-2 is /dev/sdc1, on disk naa.c',
      'physical volume lost-3 is on no disk that this node can read',
    ]);
    expect(host.maps.size).toBe(0);
  });

  it('fails if the volume of a file system does not appear', async () => {
    const host = standby();
    host.on(ACTIVATE, () => host.map('shop-other', ['sda']));
    expect(await host.act('start', 'pool')).toMatchObject({
      code: 'VOLUME_MISSING',
      detail: expect.stringContaining('missing=["my-data"]'),
    });
  });

  it('fails if no volume appears, although no resource names one', async () => {
    const host = new Host(DISK_A, DISK_B, POOL);
    expect(await host.act('start', 'pool')).toMatchObject({ code: 'VOLUME_MISSING' });
  });
});

describe('the monitor and a new daemon', () => {
  it('find an inactive group not running', async () => {
    expect(await standby().act('monitor', 'pool')).toMatchObject({ status: 7 });
    expect(await standby().adopt('pool')).toMatchObject({ status: 7 });
  });

  it('keep a group that LVM cannot read any more: it is only degraded', async () => {
    const host = owner();
    expect(await host.act('monitor', 'pool')).toEqual(OK);
    host.on(/^lvm vgs/, { status: 5 });
    expect(await host.act('monitor', 'pool')).toMatchObject({ status: 190 });
    expect(await host.adopt('pool')).toEqual(OK);
  });
});

describe('a stop', () => {
  it('tries again after a pause if udev holds a volume for a moment', async () => {
    const host = owner();
    host.on(DEACTIVATE, () => (host.nowMs < 100 ? BUSY : void host.maps.delete(MAP)));
    expect(await host.act('stop', 'pool')).toEqual(OK);
    expect(host.calls).toHaveLength(2);
  });

  it('of a busy volume names its user and the refusal, before the timeout', async () => {
    const host = owner().on(DEACTIVATE, BUSY);
    expect(await host.act('stop', 'pool')).toEqual({
      status: 1,
      code: 'MAPPING_BUSY',
      detail: `still active: ${MAP} (used by /srv). Logical volume in use.`,
    });
    expect(host.nowMs).toBeLessThan(POOL.stopTimeoutMs);
  });

  it('believes the kernel, and not the exit status of LVM', async () => {
    const host = owner().on(DEACTIVATE, { status: 0 });
    expect(await host.act('stop', 'pool')).toMatchObject({ code: 'MAPPING_BUSY' });
  });
});

describe('a kill', () => {
  it('marks each map for removal, also one that has lost its disk', async () => {
    const host = owner();
    host.map('shop-old', []);
    expect(await host.act('kill', 'pool')).toEqual(OK);
    expect(host.calls).toEqual(
      [MAP, 'shop-old'].map((map) => `dmsetup remove --deferred --noudevsync ${map}`),
    );
  });

  it('fails only if the kernel refuses and keeps the map', async () => {
    const host = owner().on(/^dmsetup/, { status: 1 });
    expect(await host.act('kill', 'pool')).toMatchObject({ code: 'UNDO_FAILED' });
    host.on(/^dmsetup/, () => {
      host.maps.delete(MAP);
      return { status: 1 };
    });
    expect(await host.act('kill', 'pool')).toEqual(OK);
  });

  it('by the guardian gets the name of the group and its disks', () => {
    expect(owner().teardown('pool')).toEqual([
      { kind: 'remove-maps', stem: 'shop', disks: ['/dev/sda', '/dev/sdb'] },
    ]);
  });
});

it.each(['stop', 'kill'] as const)(
  'a %s spares a local volume group with the same name',
  async (verb) => {
    const host = standby();
    host.map('shop-root', ['sdc']);
    expect(await host.act(verb, 'pool')).toEqual(OK);
    expect(host.calls).toEqual([]);
  },
);

it.each([
  ['shop', 'mpath-36001'],
  ['shop-1', 'mpath-36001'],
  ['shop-part1', 'part1-mpath-36001'],
])('a multipath map with the alias %s is no volume of the group shop', async (alias, uuid) => {
  const host = standby();
  host.map(alias, ['sda'], uuid);
  for (const verb of ['kill', 'preflight', 'start', 'stop'] as const) {
    expect([verb, await host.act(verb, 'pool')]).toEqual([verb, OK]);
    expect([...host.maps.keys()]).toContain(alias);
  }
});
