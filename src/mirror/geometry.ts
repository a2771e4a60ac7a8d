/**
 * Where the parts of a mirror lie on each leg. It follows from one number in the label, so it must never change.
 *
 *     | label, 1 MiB | data | era metadata, 2 MiB | unused |
 *
 * The data begin at an offset, so that udev and LVM find nothing on a leg.
 */
export const MIB = 1_048_576;
export const LABEL_BYTES = MIB;
export const METADATA_BYTES = 2 * MIB;
export const SMALLEST_LEG_BYTES = 32 * MIB;

/** The first write to a chunk in an era costs a commit of the metadata, so there are few chunks. */
const MOST_CHUNKS = 4_096;
/** During a copy, the kernel often writes a bitmap of all regions. */
const MOST_REGIONS = 262_144;

/** All sizes are multiples of 1 MiB. */
export type Geometry = {
  /** What the group can use. */
  readonly dataBytes: number;
  /** The data and the era metadata. */
  readonly mirroredBytes: number;
  /** dm-era notes changes in this unit. */
  readonly chunkBytes: number;
  /** dm-mirror copies in this unit, one at a time. It divides `chunkBytes`. */
  readonly regionBytes: number;
};

export function geometryOf(legBytes: number): Geometry {
  const mirroredBytes = Math.floor(legBytes / MIB) * MIB - LABEL_BYTES;
  const unitFor = (most: number): number => {
    let bytes = MIB;
    while (bytes * most < mirroredBytes) bytes *= 2;
    return bytes;
  };
  return {
    dataBytes: mirroredBytes - METADATA_BYTES,
    mirroredBytes,
    chunkBytes: unitFor(MOST_CHUNKS),
    regionBytes: unitFor(MOST_REGIONS),
  };
}
