import { expect, it } from 'vitest';
import {
  geometryOf,
  LABEL_BYTES,
  METADATA_BYTES,
  MIB,
  SMALLEST_LEG_BYTES,
} from '../../src/mirror/geometry.ts';

const GIB = 1_024 * MIB;

// Existing disks depend on these numbers.
it.each([
  [32, { data: 29, chunk: 1, region: 1 }],
  [4_097, { data: 4_094, chunk: 1, region: 1 }],
  [4_098, { data: 4_095, chunk: 2, region: 1 }],
  [1_048_576, { data: 1_048_573, chunk: 256, region: 4 }],
])('a leg of %i MiB has a fixed layout in version 1', (legMib, { data, chunk, region }) => {
  expect(geometryOf({ legBytes: legMib * MIB })).toEqual({
    dataBytes: data * MIB,
    mirroredBytes: (legMib - 1) * MIB,
    dataAt: MIB,
    metadataAt: (1 + data) * MIB,
    chunkBytes: chunk * MIB,
    regionBytes: region * MIB,
  });
});

it.each([
  [32, { chunk: 1, region: 1 }],
  [16_384, { chunk: 4, region: 1 }],
  [131_072, { chunk: 32, region: 1 }],
  [2_097_152, { chunk: 32, region: 8 }],
  [2_097_154, { chunk: 32, region: 16 }],
  [4_194_306, { chunk: 64, region: 32 }],
])('a leg of %i MiB has a fixed layout in version 2', (legMib, { chunk, region }) => {
  expect(geometryOf({ version: 2, legBytes: legMib * MIB })).toEqual({
    dataBytes: (legMib - 3) * MIB,
    mirroredBytes: (legMib - 1) * MIB,
    dataAt: 3 * MIB,
    metadataAt: MIB,
    chunkBytes: chunk * MIB,
    regionBytes: region * MIB,
  });
});

it.each([SMALLEST_LEG_BYTES + 512, 500_107_862_016, 256 * GIB + MIB + 4_096, 65_536 * GIB])(
  'all parts fit on a leg of %i bytes, and less than 1 MiB is unused',
  (legBytes) => {
    const { dataBytes, chunkBytes, regionBytes } = geometryOf({ version: 2, legBytes });
    expect(legBytes - LABEL_BYTES - dataBytes - METADATA_BYTES).toBe(legBytes % MIB);
    expect(chunkBytes % regionBytes).toBe(0);
    expect(dataBytes / chunkBytes).toBeLessThanOrEqual(131_072);
  },
);
