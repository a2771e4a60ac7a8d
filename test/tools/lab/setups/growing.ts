/** Set-ups whose LUNs can be enlarged. The file system fills its LUN, so there is no area for stamps. */
import { multipath } from './multipath.ts';
import { FORMAT_LIMIT_MS, type Setup } from './setup.ts';

const SPARE_MB = 4_096;

const wholeLun =
  (mkfs: string, options: readonly string[], parameters = {}): Setup['storage'] =>
  async ({ lab, index, directory }, more) => {
    const device = `/dev/lab/lun${index}`;
    await lab.guest(1).ok(`${mkfs} ${device} && blockdev --flushbufs ${device}`, FORMAT_LIMIT_MS);
    const disk = `lun${index}`;
    const resources = [
      { name: disk, type: 'disk', ...(await lab.diskParameters(index)), ...parameters },
      { type: 'filesystem', disk, directory, options: [...more, ...options] },
    ];
    return { resources, luns: [index], directories: [directory], stamps: null };
  };

/** Not ext4: its growth needs CAP_SYS_RESOURCE, which many containers lack. Hosts on one kernel need `nouuid`. */
export const growing: Setup = {
  name: 'growing',
  about: 'three nodes, and for each group a LUN with XFS that can be enlarged',
  labs: ['native', 'kernel'],
  machines: (groups) => ({ nodes: 3, luns: groups, spareMb: SPARE_MB }),
  storage: wholeLun('mkfs.xfs -qf', ['nouuid']),
};

export const growingMultipath: Setup = {
  ...multipath,
  machines: (groups, kind) => ({ ...multipath.machines(groups, kind), spareMb: SPARE_MB }),
  storage: wholeLun('mkfs.ext4 -qF -b 4096 -J size=16 -E lazy_itable_init=0', [], {
    'reservation-type': 5,
  }),
};
