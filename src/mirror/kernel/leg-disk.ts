/** Reads and writes the parts of a leg that belong to Holdfast: the label, the generation, and the era metadata. */
import { HoldfastError, messageOf } from '../../lib/error.ts';
import { type Access, DirectDevice } from '../../linux/disk/direct-io.ts';
import { retryAfterForks } from '../../linux/process/pending-forks.ts';
import { ERA_BLOCK_BYTES, eraOf, lastWrites } from '../era-metadata.ts';
import {
  type Geometry,
  geometryOf,
  LABEL_BYTES,
  METADATA_BYTES,
  MIB,
  usableBytes,
} from '../geometry.ts';
import {
  decodeGeneration,
  decodeLabel,
  encodeLabel,
  GENERATION_AT,
  LABEL_BLOCK_BYTES,
  type Label,
  whyOtherLeg,
} from '../label.ts';
import type { Disk, LegReading } from '../port.ts';

/** @throws HoldfastError MIRROR_LEG_UNREADABLE, DISK_IN_USE, and those of `use` */
export async function withDisk<T>(
  path: string,
  access: Access,
  use: (disk: DirectDevice) => Promise<T>,
): Promise<T> {
  try {
    await using disk = await retryAfterForks(() => openUnlessBusy(path, access));
    if (disk === null) throw new HoldfastError('DISK_IN_USE', { detail: `${path} is busy` });
    return await use(disk);
  } catch (cause) {
    if (!(cause instanceof Error && 'errno' in cause)) throw cause;
    const detail = `${path}: ${messageOf(cause)}`;
    throw new HoldfastError('MIRROR_LEG_UNREADABLE', { detail }, { cause });
  }
}

function openUnlessBusy(path: string, access: Access): Promise<DirectDevice | null> {
  return DirectDevice.open(path, access).catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'EBUSY') return null;
    throw error;
  });
}

async function sizeOf(disk: DirectDevice, path: string) {
  const size = await disk.size();
  if (size !== null) return size;
  throw new HoldfastError('MIRROR_DISK_UNFIT', { detail: `${path} is no block device` });
}

export function readDisk(path: string): Promise<Disk> {
  return withDisk(path, 'read', async (disk) => {
    const size = await sizeOf(disk, path);
    const head = await disk.read(0, LABEL_BYTES + METADATA_BYTES + MIB);
    const label = decodeLabel(head);
    const rest = head.subarray(label === null ? 0 : LABEL_BLOCK_BYTES);
    const superblock = label && (await readMetadata(disk, geometryOf(label), ERA_BLOCK_BYTES));
    return {
      ...size,
      label,
      isBlank: rest.equals(Buffer.alloc(rest.length)),
      generation: decodeGeneration(head.subarray(GENERATION_AT)),
      era: superblock && eraOf(superblock),
    };
  });
}

/** The label comes last, so a labelled disk never has the generation or the metadata of its earlier life. */
export function writeLabel(path: string, label: Label): Promise<void> {
  return withDisk(path, 'claim', async (disk) => {
    await wipeMetadata(disk, geometryOf(label));
    await disk.write(GENERATION_AT, new Uint8Array(LABEL_BLOCK_BYTES));
    await disk.write(0, encodeLabel(label));
  });
}

export function readGenerationBlock(disk: DirectDevice): Promise<Buffer> {
  return disk.read(GENERATION_AT, LABEL_BLOCK_BYTES);
}

/**
 * Tries all blocks of the metadata, because a copy writes all of them, and dm-era uses each one in turn.
 *
 * @throws HoldfastError like `verifiedLeg`
 */
export async function tryWrite(path: string, label: Label): Promise<void> {
  const geometry = geometryOf(label);
  await verifiedLeg(path, label, async (disk) => {
    await disk.write(GENERATION_AT, await readGenerationBlock(disk));
    await disk.write(geometry.metadataAt, await readableMetadata(disk, geometry));
  });
}

/** dm-era formats metadata whose first block is zero. The other blocks are written too, which heals a bad sector. */
export function wipeMetadata(disk: DirectDevice, geometry: Geometry): Promise<void> {
  return disk.write(geometry.metadataAt, new Uint8Array(METADATA_BYTES));
}

export function readMetadata(disk: DirectDevice, { metadataAt }: Geometry, bytes = METADATA_BYTES) {
  return disk.read(metadataAt, bytes);
}

/** Only the superblock, if a later block is unreadable. The leg can still serve, at the price of a full copy. */
function readableMetadata(disk: DirectDevice, geometry: Geometry): Promise<Buffer> {
  return readMetadata(disk, geometry).catch(() => readMetadata(disk, geometry, ERA_BLOCK_BYTES));
}

/** `writtenInEra` is null unless `readsAll`. */
export function readLeg(
  path: string,
  { flushes, readsAll }: { readonly flushes: boolean; readonly readsAll: boolean },
): Promise<LegReading> {
  return withDisk(path, 'read', async (disk) => {
    if (flushes) await disk.flush();
    const { bytes } = await sizeOf(disk, path);
    const head = await disk.read(0, GENERATION_AT + LABEL_BLOCK_BYTES);
    const label = decodeLabel(head);
    const found = { label, bytes, generation: decodeGeneration(head.subarray(GENERATION_AT)) };
    if (label === null) return { ...found, era: null, writtenInEra: null };
    const geometry = geometryOf(label);
    const metadata = readsAll
      ? await readableMetadata(disk, geometry)
      : await readMetadata(disk, geometry, ERA_BLOCK_BYTES);
    const eras = readsAll ? lastWrites(metadata, geometry) : null;
    const writtenInEra = eras?.ok ? eras.value.reduce((last, era) => Math.max(last, era), 0) : null;
    return { ...found, era: eraOf(metadata), writtenInEra };
  });
}

/**
 * Returns the number of the disk, such as `8:16`, after `prepare` has had it. No other disk is ever written.
 * With `prepare`, the label is brought up to date too, because `mirror trust` takes the mirror's size from it.
 *
 * @throws HoldfastError MIRROR_WRONG_DISK, MIRROR_DISK_UNFIT, MIRROR_LEG_UNREADABLE, DISK_IN_USE
 */
export function verifiedLeg(
  path: string,
  label: Label,
  prepare: ((disk: DirectDevice) => Promise<void>) | null = null,
): Promise<string> {
  return withDisk(path, prepare === null ? 'read' : 'claim', async (disk) => {
    const { bytes, blockBytes } = await sizeOf(disk, path);
    const block = await disk.read(0, LABEL_BLOCK_BYTES);
    const other =
      whyOtherLeg(decodeLabel(block), label) ??
      (blockBytes === label.blockBytes ? null : 'has another block size now');
    if (other !== null)
      throw new HoldfastError('MIRROR_WRONG_DISK', { detail: `${path} ${other}` });
    if (bytes < usableBytes(label.legBytes)) {
      const detail = `${path} has ${bytes} bytes, and this leg needs ${label.legBytes}`;
      throw new HoldfastError('MIRROR_DISK_UNFIT', { detail });
    }
    const wanted = encodeLabel(label);
    if (prepare !== null && !block.equals(wanted)) await disk.write(0, wanted);
    await prepare?.(disk);
    return await disk.number();
  });
}
