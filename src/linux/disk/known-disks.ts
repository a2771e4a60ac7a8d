/**
 * The SCSI and NVMe disks of this machine, by their identities. It reads only what the kernel remembers, and sends no
 * command. So a caller must ask the disk itself before it changes anything.
 */

import { answersTo, type DiskIdentity, isSameDisk } from '../../lib/disk-identity.ts';
import { HoldfastError } from '../../lib/error.ts';
import { sizeText } from '../../lib/size.ts';
import { readdir, readFile } from '../files.ts';
import { textOf } from '../kernel-files.ts';
import { identityOf } from './identity.ts';

export type KnownDisk = DiskIdentity & {
  /** The kernel names of its paths, such as `sda`. */
  readonly devices: readonly string[];
};

const SYS_BLOCK = '/sys/block';

async function scan(root: string): Promise<readonly KnownDisk[]> {
  const disks: KnownDisk[] = [];
  for (const name of (await readdir(root).catch(() => [])).toSorted()) {
    const path = await identityBelow(`${root}/${name}`);
    if (path === null) continue;
    const at = disks.findIndex((disk) => isSameDisk(disk, path));
    const { wwid, former, devices } = disks[at] ?? { ...path, devices: [] };
    const disk = { wwid: wwid === path.wwid ? wwid : former, former, devices: [...devices, name] };
    disks[at < 0 ? disks.length : at] = disk;
  }
  return disks;
}

async function identityBelow(folder: string): Promise<DiskIdentity | null> {
  // The kernel's NVMe multipath lists each path, without a device node.
  if (textOf(`${folder}/hidden`) === '1') return null;
  const page = await readFile(`${folder}/device/vpd_pg83`).catch(() => null);
  if (page !== null) return identityOf({ kind: 'scsi', page });
  // Of an NVMe namespace, the kernel keeps only the result.
  const wwid = (await readFile(`${folder}/wwid`, 'utf8').catch(() => '')).trim();
  return wwid === '' ? null : { wwid, former: wwid };
}

/** A name that several disks share is replaced by the other name of the disk. */
async function distinctDisks(root: string): Promise<readonly KnownDisk[]> {
  const disks = await scan(root);
  const byName = Map.groupBy(
    disks.flatMap(({ wwid, former }) => [...new Set([wwid, former])]),
    (name) => name,
  );
  const isShared = (name: string) => byName.get(name)?.length !== 1;
  return disks.map((disk) => {
    if (isShared(disk.wwid)) return { ...disk, wwid: disk.former };
    return isShared(disk.former) ? { ...disk, former: disk.wwid } : disk;
  });
}

function nodesOf(disks: readonly KnownDisk[]): readonly string[] {
  return disks.flatMap(({ devices }) => devices.map((name) => `/dev/${name}`));
}

/**
 * The paths to the one disk with this name. Empty if there is none.
 *
 * @throws HoldfastError DISK_IDENTITY_MISMATCH if different disks have the name
 */
export async function findByIdentity(
  identity: string,
  root = SYS_BLOCK,
): Promise<readonly string[]> {
  const disks = (await scan(root)).filter((disk) => answersTo(disk, identity));
  if (disks.length <= 1) return nodesOf(disks);
  const detail = `different disks have this identity: ${disks.map(({ devices }) => devices.join(' ')).join(', ')}`;
  throw new HoldfastError('DISK_IDENTITY_MISMATCH', { identity, detail });
}

/** The paths to every disk with this name. It is for a search of users, which must miss none. */
export async function findAllByIdentity(
  identity: string,
  root = SYS_BLOCK,
): Promise<readonly string[]> {
  return nodesOf((await scan(root)).filter((disk) => answersTo(disk, identity)));
}

/** The paths to a disk that has confirmed its identity. */
export async function pathsTo(
  identity: DiskIdentity,
  root = SYS_BLOCK,
): Promise<readonly string[]> {
  return nodesOf((await scan(root)).filter((disk) => isSameDisk(disk, identity)));
}

/** The kernel names of the paths to each identity. */
export async function knownDisks(root = SYS_BLOCK): Promise<Map<string, readonly string[]>> {
  return new Map((await distinctDisks(root)).map(({ wwid, devices }) => [wwid, devices]));
}

/** Each disk with its size and the number of its paths. `choose` says under which of its names. */
export async function listDisks(choose = ({ wwid }: DiskIdentity) => wwid, root = SYS_BLOCK) {
  // NVMe's own multipath has one device, nvme0n1, for the paths nvme0c0n1 and nvme0c1n1.
  const hidden = (await readdir(root).catch(() => [])).filter((name) => /^nvme\d+c/.test(name));
  const paths = Map.groupBy(hidden, (name) => name.replace(/c\d+/, ''));
  return (await distinctDisks(root)).map((disk) => {
    const { wwid, former, devices } = disk;
    const identity = choose(disk);
    return {
      identity,
      ...(wwid !== former && { otherIdentity: identity === wwid ? former : wwid }),
      bytes: bytesOf(devices, root),
      devices,
      paths: devices.flatMap((name) => paths.get(name) ?? name).length,
    };
  });
}

/** A path that was down when the kernel found it has the size 0. */
function bytesOf(devices: readonly string[], root: string): number {
  return 512 * Math.max(...devices.map((name) => Number(textOf(`${root}/${name}/size`))));
}

/** The answer to a missing disk: a heading, and one line for each disk that is there. */
export function describeDisks(
  disks: ReadonlyMap<string, readonly string[]>,
  root = SYS_BLOCK,
): string {
  if (disks.size === 0) return 'this machine has no SCSI or NVMe disk with an identity';
  const lines = [...disks].map(
    ([identity, names]) =>
      `    "${identity}"  ${sizeText(bytesOf(names, root))}  ${names.join(', ')}`,
  );
  return ['this machine has these disks:', ...lines].join('\n');
}
