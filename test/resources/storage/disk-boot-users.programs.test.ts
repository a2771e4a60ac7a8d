/** Boot settings in a made-up /etc. The scenario `ineligible-nodes` has a real disk and the real LVM. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, it, vi } from 'vitest';
import { monotonicClock } from '../../../src/linux/clock.ts';
import { OK } from '../../../src/resources/agent.ts';
import { createDiskAgent } from '../../../src/resources/storage/disk/agent.ts';
import { withBootPreflight } from '../../../src/resources/storage/disk/boot-preflight.ts';
import { scratch } from '../../tools/scratch.ts';
import { contextOf, resource } from '../support/definitions.ts';

const SERIAL = '600140500000000000000000000000a1';
const UUID = '0a3407de-014b-458b-b5c1-848e92a327a3';
const DISK = resource('disk', { identity: `naa.${SERIAL}` });
const PLAIN = [DISK, resource('filesystem', { directory: '/srv/db', uuid: UUID })];
const WANTED = 'systemd/system/multi-user.target.wants';
const RULES = 'udev/rules.d/99-own.rules';

function nodeWith(file: string, text: string) {
  const etc = scratch('holdfast-etc-');
  mkdirSync(dirname(join(etc, file)), { recursive: true });
  writeFileSync(join(etc, file), text);
  const time = { nowMs: 0 };
  const clock = { now: () => time.nowMs, after: monotonicClock.after };
  const disk = { ...createDiskAgent({ initiator: 'node1' }), preflight: async () => OK };
  const agent = withBootPreflight(disk, { clock, log: () => {}, etc });
  const resources = text.includes('shop')
    ? [DISK, resource('volume-group', { vgname: 'shop' })]
    : PLAIN;
  return { etc, time, preflight: () => agent.preflight(DISK, contextOf({ resources })) };
}

it.each([
  [
    'fstab',
    `# data\nUUID=${UUID} /mnt ext4 nofail`,
    `fstab:2 uses UUID=${UUID} at boot: remove this line`,
  ],
  ['fstab', 'LABEL=x /srv/db ext4 noauto,x-systemd.automount', 'uses /srv/db'],
  ['fstab', '/srv/db/www /var/www none bind', 'uses /srv/db/www'],
  ['fstab', '/dev/mapper/shop-data /mnt xfs defaults', 'uses /dev/mapper/shop-data'],
  ['crypttab', `data /dev/disk/by-id/wwn-0x${SERIAL}-part1 /etc/key`, 'crypttab:1'],
  [`${WANTED}/srv-db.mount`, '[Mount]\nWhere=/srv/db', "systemctl disable 'srv-db.mount'"],
  [`${WANTED}/own.service`, 'ExecStart=/sbin/vgchange -ay shop', 'own.service uses shop'],
  [
    RULES,
    `ENV{ID_SERIAL}=="3${SERIAL}", \\\n RUN+="/usr/bin/systemd-mount $devnode"`,
    'remove this udev rule',
  ],
])('%s with %j makes the node ineligible', async (file, text, words) => {
  const { code, detail } = await nodeWith(file, text).preflight();
  expect([code, detail]).toEqual(['DISK_USED_AT_BOOT', expect.stringContaining(words)]);
});

it.each([
  ['fstab', `UUID=${UUID} /srv/db ext4 noauto\n # /dev/sdz /srv/db ext4 defaults`],
  ['fstab', '/dev/sdy /srv ext4 defaults\n/dev/sdz /srv/db2 ext4 defaults'],
  ['fstab', '/dev/mapper/shop--old-data /mnt xfs defaults'],
  ['systemd/system/srv-db.mount', 'Where=/srv/db'],
  [`${WANTED}/watch.service`, 'ExecStart=/usr/bin/exporter --mount-point /srv/db'],
  [RULES, `ENV{ID_SERIAL}=="3${SERIAL}", ATTR{queue/scheduler}="none"`],
  [RULES, `ENV{ID_SERIAL}!="3${SERIAL}", RUN+="/usr/bin/systemd-mount $devnode"`],
])('%s with %j is harmless', async (file, text) => {
  expect(await nodeWith(file, text).preflight()).toEqual(OK);
});

it('a node is eligible again after the line is gone', async () => {
  const { etc, time, preflight } = nodeWith('fstab', '/dev/sdz /srv/db ext4 defaults');
  expect((await preflight()).code).toBe('DISK_USED_AT_BOOT');
  writeFileSync(join(etc, 'fstab'), '');
  time.nowMs = 30_000;
  await vi.waitFor(async () => expect(await preflight()).toEqual(OK), 20_000);
});
