/** DRBD on the second local disks of both servers: protocol C, with its defaults. */
import { guestAddress } from '../../test/tools/lab/kernel/index.ts';
import type { Lab, Machine } from '../../test/tools/lab/lab.ts';
import { localDevice } from '../../test/tools/lab/local-disks.ts';

export const DRBD_NEEDS = { drbdsetup: 'drbd-utils' } as const;
export const DRBD_DEVICE = '/dev/drbd0';

const [DISK, PORT] = [localDevice(1), 7789];

/** Both disks are blank, so they need no first copy. */
export async function startDrbd(lab: Lab, primary: Machine): Promise<void> {
  const endOf = (id: number) => `ipv4:${guestAddress(id, 1)}:${PORT}`;
  for (const node of lab.nodes) {
    await node.ok(`set -e; modprobe drbd usermode_helper=/bin/true
      drbdmeta --force 0 v08 ${DISK} internal create-md
      drbdsetup new-resource peer; drbdsetup new-minor peer 0 0
      drbdsetup attach 0 ${DISK} ${DISK} internal
      drbdsetup connect peer ${endOf(node.id)} ${endOf(node.id === 1 ? 2 : 1)} --protocol=C`);
  }
  await primary.ok(`set -e; until grep -q cs:Connected /proc/drbd; do sleep 0.3; done
    drbdsetup new-current-uuid 0 --clear-bitmap; drbdsetup primary 0`);
}

/** Fails if DRBD has lost its peer, because it has then written to one disk only. */
export async function checkDrbd(primary: Machine): Promise<void> {
  await primary.ok(`grep 'cs:Connected.*UpToDate/UpToDate C' /proc/drbd`);
}
