/**
 * Where the parts of a mirror lie on each leg. It follows from the version and the size in the label, so the rules for
 * a version must never change.
 *
 *     version 2:  | label and generation, 1 MiB | era metadata, 2 MiB | data | unused |
 *     version 1:  | label and generation, 1 MiB | data | era metadata, 2 MiB | unused |
 *
 * The data begin at an offset, so that udev and LVM find nothing on a leg. Only version 2 can grow, because nothing
 * follows its data.
 */
import type { MirrorState } from '../cluster/mirror.ts';

export const MIB = 1_048_576;
export const LABEL_BYTES = MIB;
export const METADATA_BYTES = 2 * MIB;
export const SMALLEST_LEG_BYTES = 32 * MIB;

/**
 * The first write to a chunk in an era costs a commit of the metadata, so small chunks slow a database down. Large
 * ones make each copy longer. README.md, "The size of a chunk", explains the choice.
 */
const USUAL_CHUNK_BYTES = 32 * MIB;
/** The chunks of a small leg are smaller than usual, because so few of them cost little. Version 1 never has more. */
const FEW_CHUNKS = 4_096;
/** dm-era keeps 4 bytes for each chunk, and may need a second copy of them. That fills half of its metadata. */
const MOST_CHUNKS = 131_072;
/** During a copy, the kernel often writes a bitmap of all regions. */
const MOST_REGIONS = 262_144;

export type LegFormat = Pick<MirrorState, 'version' | 'legBytes'>;

/** All sizes and offsets are multiples of 1 MiB. */
export type Geometry = {
  /** What the group can use. */
  readonly dataBytes: number;
  /** The data and the era metadata. */
  readonly mirroredBytes: number;
  /** The offset of the data on a leg. */
  readonly dataAt: number;
  /** The offset of the era metadata on a leg. */
  readonly metadataAt: number;
  /** dm-era notes changes in this unit. */
  readonly chunkBytes: number;
  /** dm-mirror copies in this unit, one at a time. It divides `chunkBytes`. */
  readonly regionBytes: number;
};

/** How much of a disk a leg can use. */
export function usableBytes(diskBytes: number): number {
  return Math.floor(diskBytes / MIB) * MIB;
}

export function geometryOf({ version, legBytes }: LegFormat): Geometry {
  const mirroredBytes = usableBytes(legBytes) - LABEL_BYTES;
  const dataBytes = mirroredBytes - METADATA_BYTES;
  const unitFor = (most: number): number => {
    let bytes = MIB;
    while (bytes * most < mirroredBytes) bytes *= 2;
    return bytes;
  };
  const sizes = { dataBytes, mirroredBytes, regionBytes: unitFor(MOST_REGIONS) };
  if (version === undefined) {
    const metadataAt = LABEL_BYTES + dataBytes;
    return { ...sizes, dataAt: LABEL_BYTES, metadataAt, chunkBytes: unitFor(FEW_CHUNKS) };
  }
  const wantedBytes = Math.min(unitFor(FEW_CHUNKS), USUAL_CHUNK_BYTES);
  return {
    ...sizes,
    dataAt: LABEL_BYTES + METADATA_BYTES,
    metadataAt: LABEL_BYTES,
    chunkBytes: Math.max(wantedBytes, unitFor(MOST_CHUNKS)),
  };
}

export function chunkCount({ dataBytes, chunkBytes }: Geometry): number {
  return Math.ceil(dataBytes / chunkBytes);
}
