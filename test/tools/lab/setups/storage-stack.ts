/**
 * One volume group spans two LUNs. It holds XFS, and ext4 inside LUKS. A directory of the second is bound into the
 * first, as for the log of a database. Each LUN has one more logical volume for the stamps.
 */
import { randomBytes } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { daemonFiles } from '../daemon-command.ts';
import { holdfastCommand } from '../program.ts';
import { AREA_AT } from '../recording/stamp.ts';
import { FORMAT_LIMIT_MS, type Setup } from './setup.ts';

export const KEY = `${daemonFiles.state}/log.key`;
/** More than half of a LUN, so that LVM puts the two volumes on different LUNs. */
const VOLUME_SIZE = '600MiB';
/** These extents of 4 MiB hold the area of the stamps, wherever in the first MiBs LVM begins its extents. */
const EXTENT_BYTES = 4 * 1024 * 1024;
const FIRST_EXTENT = Math.floor(AREA_AT / EXTENT_BYTES) - 1;
const VAULT = '/srv/vault';

export const storageStack: Setup = {
  name: 'storage-stack',
  about: 'three nodes with LVM over two LUNs, LUKS, XFS, ext4 and a bind mount',
  labs: ['kernel'],
  hasOneGroup: true,
  // Without udev, LVM makes the device nodes.
  environment: { DM_DISABLE_UDEV: '1' },
  machines: () => ({ nodes: 3, luns: 2, needs: { lvm: 'lvm2', cryptsetup: 'cryptsetup-bin' } }),
  async prepare(lab) {
    const key = randomBytes(32).toString('hex');
    await Promise.all(
      lab.nodes.map((node) => node.ok(`(umask 077; echo ${key} > ${KEY}); sync ${KEY}`)),
    );
    return {};
  },
  afterBoot: (node) => node.ok('modprobe -a dm-mod dm-crypt xts ecb'),
  async storage({ lab, group, directory }, options) {
    const volume = (name: string) => ({ disk: 'pool', volume: name, size: VOLUME_SIZE });
    const resources = [
      { name: 'lun0', type: 'disk', ...(await lab.diskParameters(0)) },
      { name: 'lun1', type: 'disk', ...(await lab.diskParameters(1)) },
      { name: 'pool', type: 'volume-group', vgname: 'shop', disks: ['lun0', 'lun1'] },
      { name: 'outer', type: 'filesystem', ...volume('outer'), fstype: 'xfs', directory, options },
      { name: 'vault', type: 'luks', ...volume('vault'), 'key-file': KEY },
      {
        name: 'inner',
        type: 'filesystem',
        disk: 'vault',
        fstype: 'ext4',
        directory: VAULT,
        options,
      },
      {
        name: 'bound',
        type: 'bind',
        filesystem: 'inner',
        subdirectory: 'bound',
        directory: `${directory}/bound`,
      },
    ];
    const first = lab.guest(1);
    writeFileSync(
      join(first.share, 'stack.yaml'),
      JSON.stringify({ groups: [{ name: group, resources }] }),
    );
    await first.ok(
      `set -e; export DM_DISABLE_UDEV=1
       ${await holdfastCommand('disk prepare -f /lab/stack.yaml --yes --force')}
       for l in 0 1; do
         lvcreate -an -Zn -l3 -n stamps$l shop $(readlink /dev/lab/lun$l):${FIRST_EXTENT}-${FIRST_EXTENT + 2}
       done`,
      FORMAT_LIMIT_MS,
    );
    // Both LUNs have the same layout.
    const extentsAt = await first.ok(
      'pvs --noheadings --nosuffix --units b -o pe_start $(readlink /dev/lab/lun0)',
    );
    const at = AREA_AT - Number(extentsAt) - FIRST_EXTENT * EXTENT_BYTES;
    const stamps = { devices: ['/dev/shop/stamps0', '/dev/shop/stamps1'], at, needs: ['pool'] };
    return { resources, luns: [0, 1], directories: [directory, VAULT], stamps };
  },
};
