/**
 * The local disks of a guest, which serve as the legs of mirrors.
 *
 *     /dev/mapper/localN (can fail or hang) -> /dev/loopN (the volatile cache) -> /dev/ubdX (a file of the host)
 *
 * A loop device keeps its writes in the guest's memory until a flush, so a power loss takes all that was not flushed.
 */
import { join } from 'node:path';
import type { Lab, Machine } from './lab.ts';

export type DiskState =
  | 'working'
  | 'failing'
  | 'failing-writes'
  | 'failing-flushes'
  | 'sluggish'
  | 'crawling'
  | 'hanging';

/** Matches the command line of a leg's export. */
export const EXPORT_PATTERN = '^[^ ]*qemu-nbd ';
/** The mirror above must not notice that a table changes. */
const UNNOTICED = '--nolockfs --noflush';

export const localDevice = (disk: number): string => `/dev/mapper/local${disk}`;

/** What has reached the medium. */
export const localImage = (lab: Pick<Lab, 'directory'>, node: number, disk: number): string =>
  join(lab.directory, 'disks', `local${node}-${disk}`);

/** Runs `commands` for each local disk, with `$n` for its number, its `$medium` and its `$sectors`. */
const forEachDisk = (commands: string): string => `set -e; export DM_DISABLE_UDEV=1; n=0
  for medium in /dev/ubd[b-z]; do read -r sectors </sys/block/\${medium##*/}/size; ${commands}; n=$((n + 1)); done`;

/** The target `error` would drop a flush, and report it as done. */
const TARGETS = {
  working: 'linear /dev/loop$n 0',
  failing: 'flakey /dev/loop$n 0 0 1',
  'failing-writes': 'delay /dev/loop$n 0 0 /dev/mapper/broken$n 0 0 /dev/loop$n 0 0',
  sluggish: 'delay /dev/loop$n 0 400',
  crawling: 'delay /dev/loop$n 0 2500',
  'failing-flushes': 'delay /dev/loop$n 0 0 /dev/loop$n 0 0 /dev/mapper/broken$n 0 0',
};

/** Call it after each boot. */
export async function attachLocalDisks(node: Machine): Promise<void> {
  await node.ok(`modprobe -a loop dm-mod dm-delay dm-flakey
    ${forEachDisk(`losetup /dev/loop$n $medium
      dmsetup create broken$n --table "0 $sectors ${TARGETS.failing}"
      dmsetup create local$n --table "0 $sectors ${TARGETS.working}"`)}`);
}

/** Changes all local disks of a node, until its next boot. */
export async function setLocalDisks(node: Machine, state: DiskState): Promise<void> {
  const commands =
    state === 'hanging'
      ? `dmsetup suspend ${UNNOTICED} local$n`
      : changeTable(`0 $sectors ${TARGETS[state]}`);
  await node.ok(forEachDisk(commands));
}

/** Reads or writes of the 4 KiB at this offset fail, until the next `setLocalDisks`. */
export async function spoilBlock(
  node: Machine,
  disk: number,
  offsetBytes: number,
  fails: 'reads' | 'writes',
): Promise<void> {
  const [at, after] = [offsetBytes / 512, offsetBytes / 512 + 8];
  const to = (what: string) => `${what === fails ? '/dev/mapper/broken$n' : '/dev/loop$n'} ${at} 0`;
  const table = [
    `0 ${at} linear /dev/loop$n 0`,
    `${at} 8 delay ${to('reads')} ${to('writes')} ${to('flushes')}`,
    // The kernel refuses a row of no sectors, which would follow the last block.
    `$([ $sectors = ${after} ] || echo ${after} $((sectors - ${after})) linear /dev/loop$n ${after})`,
  ];
  await node.ok(`${onDisk(disk)}; ${changeTable(table.join('\\n'))}`);
}

/** The device fails all requests for good. The result gives its path to a new device with the same medium. */
export async function unplug(node: Machine, disk: number): Promise<() => Promise<unknown>> {
  await node.ok(`${onDisk(disk)}; ${changeTable('0 $sectors error')}`);
  return () =>
    node.ok(`${onDisk(disk)}; dmsetup rename local$n unplugged$n
      dmsetup create local$n --table "0 $sectors ${TARGETS.working}"; dmsetup mknodes`);
}

const onDisk = (disk: number): string =>
  `set -e; export DM_DISABLE_UDEV=1; n=${disk}; sectors=$(blockdev --getsz /dev/loop$n)`;

const changeTable = (table: string): string =>
  `printf "${table}\\n" | dmsetup load local$n; dmsetup resume ${UNNOTICED} local$n`;

/** Writes the volatile caches to the images. */
export async function flushLocalDisks(node: Machine): Promise<void> {
  await node.ok('sync /dev/ubd[b-z]');
}
