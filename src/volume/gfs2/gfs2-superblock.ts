/**
 * Reads what `mkfs.gfs2` has fixed: the lock protocol, the lock table and the number of journals. It reads three blocks
 * past every cache, and needs no mount.
 *
 * Reference: Linux include/uapi/linux/gfs2_ondisk.h (`gfs2_sb`, `gfs2_dinode`, `gfs2_dirent`).
 */
import { readBlock } from '../../linux/disk/superblock.ts';

export type Gfs2Superblock = {
  readonly protocol: string;
  readonly table: string;
  /** Null if the directory of the journals was not found. */
  readonly journals: number | null;
};

const MAGIC = 0x0116_1970;
const SUPERBLOCK = { at: 65_536, blockBytes: 36, master: 56, protocol: 96, table: 160 };
const INODE = { entries: 148, bytes: 232 };
const ENTRY = { block: 8, name: 40 };
/** `.` and `..` */
const DOTS = 2;

/** Null: the device holds no GFS2. @throws HoldfastError DEVICE_UNREADABLE */
export async function readGfs2Superblock(device: string): Promise<Gfs2Superblock | null> {
  const superblock = await readBlock(device, SUPERBLOCK.at);
  if (superblock.readUInt32BE(0) !== MAGIC) return null;
  const text = (at: number) => superblock.toString('latin1', at, superblock.indexOf(0, at));
  const block = (number: bigint) =>
    readBlock(device, Number(number) * superblock.readUInt32BE(SUPERBLOCK.blockBytes));
  // The master directory is small, so its entries lie in the block of its inode.
  const master = await block(superblock.readBigUInt64BE(SUPERBLOCK.master));
  const nameAt = master.indexOf('jindex', INODE.bytes);
  const index =
    nameAt < 0 ? null : await block(master.readBigUInt64BE(nameAt - ENTRY.name + ENTRY.block));
  return {
    protocol: text(SUPERBLOCK.protocol),
    table: text(SUPERBLOCK.table),
    journals: index && index.readUInt32BE(INODE.entries) - DOTS,
  };
}
