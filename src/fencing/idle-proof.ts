/**
 * Proves that this node does not use a disk. The node needs this proof before it registers a key.
 *
 * A registration gives the whole machine the right to write. An old mount would use that right to write its dirty
 * pages over newer data. The proof has three parts:
 * - The kernel grants an exclusive claim on every path. The claim lasts until the takeover has dropped stale pages.
 * - No loop device or upper layer lies on the disk.
 * - No process had the disk open for writing at the last scan. That scan is at most half a second old, or the kernel
 *   has reported no open since it began (`linux/disk/writer-watch.ts`).
 *
 * It does not unmount or kill anything. Reference: src/fencing/README.md, "Outside a takeover".
 */
import { HoldfastError } from '../lib/error.ts';
import { failure, type Result, success } from '../lib/result.ts';
import {
  type BlockDevice,
  claim,
  type ExclusiveClaim,
  findBlockDevice,
  holdersOf,
  multipathMembers,
} from '../linux/disk/block-device.ts';
import { describeHolders, mountsEverywhere } from '../linux/disk/device-users.ts';
import { rawWriters } from '../linux/disk/raw-writers.ts';
import type { WriterWatch } from '../linux/disk/writer-watch.ts';

type WriterSearch = Pick<WriterWatch, 'writersOf'>;

const BY_SCAN: WriterSearch = { writersOf: rawWriters };

export type NotIdle = {
  readonly code: 'DISK_MOUNTED' | 'DISK_HAS_HOLDERS' | 'DISK_IN_USE';
  readonly device: string;
  /** Directories, devices or processes: what an operator has to end. */
  readonly users: readonly string[];
};

export class IdleProof {
  readonly #claims: readonly ExclusiveClaim[];

  constructor(claims: readonly ExclusiveClaim[]) {
    this.#claims = claims;
  }

  /** Drops cached pages, since a stale page corrupts the next mount. @throws HoldfastError DISK_IN_USE */
  async dropPages(): Promise<void> {
    for (const held of this.#claims) await held.dropPages();
  }

  /** Gives up the claims, so that the disk can be mounted. */
  async release(): Promise<void> {
    await Promise.all(this.#claims.map((held) => held.release()));
  }
}

/** `disks` lists every path, or is null for an emulated disk. @throws HoldfastError DISK_PATHS_LOST */
export async function proveIdle(
  disks: readonly BlockDevice[] | null,
  search: WriterSearch = BY_SCAN,
): Promise<Result<IdleProof, NotIdle>> {
  const claims: ExclusiveClaim[] = [];
  const refuse = async (problem: NotIdle) => {
    await new IdleProof(claims).release();
    return failure(problem);
  };
  for (const disk of disks ?? []) {
    try {
      const held = await claim(disk);
      if (held === null) return await refuse(await whoClaimed(disk));
      claims.push(held);
      const problem = await whoUses(disk, search);
      if (problem !== null) return await refuse(problem);
    } catch (error) {
      await new IdleProof(claims).release();
      throw error;
    }
  }
  return success(new IdleProof(claims));
}

/**
 * Finds a user that still claims the disk after a stop. Null means that every page is written. It does not scan for
 * raw writers, since a move would have to wait for that scan.
 *
 * It ignores a lost path while another one answers. The kernel reports a claim before it asks the device, and a
 * removed device writes nothing.
 *
 * @throws HoldfastError DISK_PATHS_LOST when no path answers, DISK_IN_USE
 */
export async function whoHoldsStill(disks: readonly BlockDevice[]): Promise<NotIdle | null> {
  const lost: HoldfastError[] = [];
  for (const disk of disks) {
    try {
      const held = await claim(disk);
      if (held === null) return await whoClaimed(disk);
      await held.dropPages().finally(() => held.release());
    } catch (error) {
      if (!(error instanceof HoldfastError) || error.code !== 'DISK_PATHS_LOST') throw error;
      lost.push(error);
    }
  }
  if (lost[0] !== undefined && lost.length === disks.length) throw lost[0];
  return null;
}

/** Explains a refused claim. */
async function whoClaimed(disk: BlockDevice): Promise<NotIdle> {
  const device = disk.path;
  const mounts = await mountsEverywhere(disk);
  if (mounts.length > 0) return { code: 'DISK_MOUNTED', device, users: mounts };
  const holders = await describeHolders(await holdersOf(disk));
  if (holders.length > 0) return { code: 'DISK_HAS_HOLDERS', device, users: holders };
  return { code: 'DISK_IN_USE', device, users: await rawWriters(disk) };
}

/** Finds the users that an exclusive claim does not keep out. Only the `map` may use its paths. */
async function whoUses(
  disk: BlockDevice,
  search: WriterSearch,
  map?: BlockDevice,
): Promise<NotIdle | null> {
  const device = disk.path;
  const holders = (await holdersOf(disk)).filter((holder) => holder !== map?.name);
  if (holders.length > 0) return { code: 'DISK_HAS_HOLDERS', device, users: holders };
  const writers = await search.writersOf(disk);
  if (writers.length > 0) return { code: 'DISK_IN_USE', device, users: writers };
  for (const path of (await multipathMembers(disk)) ?? []) {
    const problem = await whoUses(await findBlockDevice(path), search, disk);
    if (problem !== null) return problem;
  }
  return null;
}
