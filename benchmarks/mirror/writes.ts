/** How long a synced write takes on the mirror, and on DRBD. Both have the same file system, disks and network. */
import { join } from 'node:path';
import { formatCommand } from '../../src/linux/disk/format.ts';
import { MIB } from '../../src/mirror/geometry.ts';
import { installProgram } from '../../test/tools/lab/c-program.ts';
import { guestAddress } from '../../test/tools/lab/kernel/index.ts';
import type { Lab, Machine } from '../../test/tools/lab/lab.ts';
import { MOUNT_POINT } from '../../test/tools/lab/lab-config.ts';
import { localDevice } from '../../test/tools/lab/local-disks.ts';
import { quantile } from '../quantile.ts';

export const DRBD_NEEDS = { drbdsetup: 'drbd-utils' } as const;
/** Small, because the mirror's first copy is a full one. */
export const DISK_MB = 64;

const DRBD = { disk: localDevice(1), port: 7789, directory: '/srv/drbd' } as const;
const FILES = { mirror: `${MOUNT_POINT}/written`, drbd: `${DRBD.directory}/written` } as const;
/** The two take turns, because the machine's speed changes. */
const TURNS = 10;
const WRITES_IN_A_TURN = 50;

type Comparison = { readonly mirrorUs: number; readonly drbdUs: number; readonly ratio: number };
export type Writes = { readonly fdatasync: Comparison; readonly dsync: Comparison };

export const ratio = (ours: number, theirs: number): number =>
  Math.round((ours / theirs) * 100) / 100;

/** Medians. `owner` has the redundant mirror mounted, and nothing else writes. */
export async function compareWrites(lab: Lab, owner: Machine): Promise<Writes> {
  const { onNode: writer } = await installProgram(lab, join(import.meta.dirname, 'writer.c'));
  await startDrbd(lab, owner);
  // Like a segment of a database's log, the file has its blocks already.
  for (const file of Object.values(FILES))
    await owner.ok(`dd if=/dev/zero of=${file} bs=4k count=${WRITES_IN_A_TURN} conv=fsync`);

  async function compare(method: keyof Writes): Promise<Comparison> {
    const timesUs = { mirror: [] as number[], drbd: [] as number[] };
    for (let turn = 0; turn < TURNS; turn++) {
      for (const name of ['mirror', 'drbd'] as const) {
        const output = await owner.ok(`${writer} ${method} ${FILES[name]} ${WRITES_IN_A_TURN}`);
        timesUs[name].push(...output.trim().split('\n').map(Number));
      }
    }
    const mirrorUs = quantile(timesUs.mirror, 0.5);
    const drbdUs = quantile(timesUs.drbd, 0.5);
    return { mirrorUs, drbdUs, ratio: ratio(mirrorUs, drbdUs) };
  }

  const result = { fdatasync: await compare('fdatasync'), dsync: await compare('dsync') };
  // Without its peer, DRBD would have written to one disk only.
  await owner.ok(`grep 'cs:Connected.*UpToDate/UpToDate C' /proc/drbd && umount ${DRBD.directory}`);
  for (const node of lab.nodes) await node.ok('drbdsetup down peer');
  return result;
}

/** Protocol C with its defaults, on the spare disks. Both are blank, so they need no first copy. */
async function startDrbd(lab: Lab, primary: Machine): Promise<void> {
  const endOf = (id: number) => `ipv4:${guestAddress(id, 1)}:${DRBD.port}`;
  for (const node of lab.nodes) {
    await node.ok(`set -e; modprobe drbd usermode_helper=/bin/true
      drbdmeta --force 0 v08 ${DRBD.disk} internal create-md
      drbdsetup new-resource peer; drbdsetup new-minor peer 0 0
      drbdsetup attach 0 ${DRBD.disk} ${DRBD.disk} internal
      drbdsetup connect peer ${endOf(node.id)} ${endOf(node.id === 1 ? 2 : 1)} --protocol=C`);
  }
  // The same file system as `holdfast mirror create` makes.
  const format = formatCommand({
    device: '/dev/drbd0',
    type: 'ext4',
    label: null,
    bytes: DISK_MB * MIB,
  });
  await primary.ok(`set -e; until grep -q cs:Connected /proc/drbd; do sleep 0.3; done
    drbdsetup new-current-uuid 0 --clear-bitmap; drbdsetup primary 0
    ${format.join(' ')}
    mkdir -p ${DRBD.directory}; mount /dev/drbd0 ${DRBD.directory}`);
}
