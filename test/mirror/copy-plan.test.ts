import { readFileSync } from 'node:fs';
import { gunzipSync } from 'node:zlib';
import { describe, expect, it } from 'vitest';
import type { Differences } from '../../src/cluster/mirror.ts';
import { chunksToCopy, copiedBytesIn, copyPlan } from '../../src/mirror/copy-plan.ts';
import {
  chunksWrittenSince,
  crc32c,
  ERA_BLOCK_BYTES,
  eraOf,
  isCrowded,
} from '../../src/mirror/era-metadata.ts';
import { geometryOf, MIB } from '../../src/mirror/geometry.ts';
import {
  geometryIn,
  healthOf,
  planDeviceOf,
  TABLES,
  tableOf,
} from '../../src/mirror/kernel/tables.ts';

/** Written by Linux 6.12 below XFS, through several crashes. It has 3068 chunks, and is in era 33. */
const METADATA = gunzipSync(readFileSync(`${import.meta.dirname}/era-metadata.gz`));
const CHUNKS = 3_068;
const CHUNK_BYTES = METADATA.readUInt32LE(172) * 512;

describe('the metadata of dm-era', () => {
  const since = (
    mark: number,
    metadata: Uint8Array = METADATA,
    chunks = CHUNKS,
    chunkBytes = CHUNK_BYTES,
  ) => {
    const geometry = {
      ...geometryOf({ legBytes: 64 * MIB }),
      dataBytes: chunks * chunkBytes,
      chunkBytes,
    };
    const read = chunksWrittenSince(metadata, mark, geometry);
    return read.ok ? read.value : read.error.code;
  };

  it('name the chunks that were written in an era or later', () => {
    expect(eraOf(METADATA)).toBe(33);
    expect([1, 30, 32, 33].map((mark) => since(mark).length)).toEqual([190, 86, 13, 0]);
    expect(since(32).slice(0, 5)).toEqual([0, 1, 13, 34, 39]);
  });

  it('are refused if they are blank, older than the mark, or of another size', () => {
    const blank = new Uint8Array(METADATA.length);
    expect(eraOf(blank)).toBeNull();
    const answers = [
      since(0, blank),
      since(34),
      since(1, METADATA, CHUNKS + 1),
      since(1, METADATA, CHUNKS, 2 * CHUNK_BYTES),
    ];
    expect(new Set(answers)).toEqual(new Set(['MIRROR_METADATA_DAMAGED']));
  });

  it('are crowded when more than five eighths of their blocks are used', () => {
    const withUsed = (blocks: number) => {
      const head = Buffer.from(METADATA.subarray(0, ERA_BLOCK_BYTES));
      head.writeBigUInt64LE(512n, 44);
      head.writeBigUInt64LE(BigInt(blocks), 52);
      head.writeUInt32LE((crc32c(head.subarray(4)) ^ 146_538_381) >>> 0);
      return head;
    };
    expect([METADATA, withUsed(320), withUsed(321)].map(isCrowded)).toEqual([false, false, true]);
  });

  it('are refused if any block that leads to a chunk is damaged', () => {
    const roots = [0, 192, 200, 208].map((at) => (at === 0 ? 0 : METADATA.readUInt32LE(at)));
    for (const block of roots) {
      const damaged = Buffer.from(METADATA);
      const at = block * ERA_BLOCK_BYTES + 100;
      damaged.writeUInt8(damaged.readUInt8(at) ^ 1, at);
      expect(since(30, damaged), `block ${block}`).toBe('MIRROR_METADATA_DAMAGED');
    }
  });
});

describe('the plan of a copy', () => {
  function regionsToCopy(legBytes: number, chunks: readonly number[]): readonly number[] {
    const plan = Buffer.from(copyPlan(geometryOf({ legBytes }), chunks));
    const isInSync = (region: number) =>
      (plan.readUInt8(1_024 + (region >> 3)) >> (region & 7)) & 1;
    const regions = Array.from({ length: plan.readUInt32LE(8) }, (_, region) => region);
    return regions.filter((region) => !isInSync(region));
  }

  it('has each region of the written chunks', () => {
    expect(regionsToCopy(33 * MIB, [0, 9])).toEqual([0, 9]);
    expect(regionsToCopy(10_001 * MIB, [1])).toEqual([4, 5, 6, 7]);
    expect(regionsToCopy(10_001 * MIB, [2_499])).toEqual([9_996, 9_997]);
  });

  it('shows that the copy has come as far as the first region that is not in sync', () => {
    const geometry = geometryOf({ legBytes: (4 * 200_000 + 2) * MIB });
    const copiedBytes = (...chunks: number[]) =>
      copiedBytesIn(geometry, copyPlan(geometry, chunks));
    expect([copiedBytes(0, 7), copiedBytes(3, 7), copiedBytes()]).toEqual([
      0,
      3 * geometry.chunkBytes,
      geometry.dataBytes,
    ]);
  });

  it.each<[string, Differences, readonly number[]]>([
    ['everything without a mark', { mark: null, backlog: null }, [0, 1, 2, 3, 4, 5]],
    ['what was written since the mark', { mark: 7, backlog: null }, [0, 5]],
    ['the rest of a full copy', { mark: 7, backlog: { fromBytes: 12, since: null } }, [0, 3, 4, 5]],
    ['the rest of a short copy', { mark: 7, backlog: { fromBytes: 12, since: 5 } }, [0, 3, 5]],
    ['a chunk that is half copied', { mark: 7, backlog: { fromBytes: 7, since: 5 } }, [0, 1, 3, 5]],
  ])('covers %s', (_, differences, expected) => {
    const geometry = {
      dataBytes: 24,
      mirroredBytes: 26,
      dataAt: 0,
      metadataAt: 0,
      chunkBytes: 4,
      regionBytes: 1,
    };
    const lastEras = [7, 6, 4, 5, 4, 8];
    const writtenSince = (era: number) =>
      lastEras.flatMap((last, chunk) => (last >= era ? chunk : []));
    expect(chunksToCopy(geometry, differences, writtenSince)).toEqual(expected);
  });
});

describe('the tables of a mirror', () => {
  const geometry = geometryOf({ version: 2, legBytes: 64 * MIB });
  const devices = {
    disk: '8:0',
    link: '43:0',
    near: '253:1',
    far: '253:2',
    sink: '253:3',
    flush: '253:4',
    spare: '253:5',
  };
  const tables = {
    alone: TABLES.alone(geometry, devices),
    copying: TABLES.copying(geometry, '7:0', devices),
    paired: TABLES.paired(geometry, devices),
    refusing: TABLES.refusing(geometry, devices.link),
  };

  it('are told apart, and all have one size', () => {
    expect(Object.values(tables).map(tableOf)).toEqual(Object.keys(tables));
    const sizes = Object.values(tables).map((table) =>
      table.reduce((sum, { sectors }) => sum + sectors, 0),
    );
    expect(new Set(sizes).size).toBe(1);
  });

  it('show the geometry to a new daemon, also those of a daemon of feature level 2', () => {
    const first = geometryOf({ legBytes: 64 * MIB });
    for (const each of [geometry, first])
      expect(geometryIn(TABLES.leg(each, '8:0', devices))).toEqual(each);
    const text = '8:0 2048 0 8:0 2048 0 253:3 0 0';
    expect(geometryIn([{ sectors: 63 * 2_048, type: 'delay', text }])).toEqual(first);
  });

  const segment = (text: string) => ({ sectors: 8_192, type: 'mirror', text });
  const legs = (status: string) => segment(`2 253:1 253:2 ${status}`);
  const flushes = (letters: string) => segment(`4 253:3 253:3 8:0 43:0 0/1 1 ${letters} 1 core`);
  const paired = (data: string, letters = 'ASAA') => [legs(`${data} 1 core`), flushes(letters)];
  const copying = (data: string, metadata = '1/1 1 AA', letters = 'ASAA') => [
    legs(data),
    legs(`${metadata} 1 core`),
    flushes(letters),
  ];
  const alone = (letters: string) => [
    { sectors: 8_192, type: 'linear', text: '' },
    flushes(letters),
  ];
  const COPIED = '4/4 1 AA 3 disk 7:0 A';

  it.each([
    [alone('ASA'), {}],
    [alone('ASD'), { hasOwnLegFailed: true }],
    [paired('4/4 1 AA'), {}],
    [paired('3/4 1 AD'), { uncopiedBytes: MIB, hasOtherLegFailed: true }],
    [paired('4/4 1 AA', 'ASAD'), { hasOtherLegFailed: true }],
    [paired('4/4 1 AA', 'ASDA'), { hasOwnLegFailed: true }],
    [paired('4/4 1 RA'), { hasOwnLegFailed: true }],
    [copying('4/4 1 SDA 3 disk 7:0 A'), { isSourceUnreadable: true, hasOtherLegFailed: true }],
    [copying('4/4 1 SA 3 disk 7:0 A'), { isSourceUnreadable: true }],
    [
      copying('4/4 1 SA 3 disk 7:0 A', '1/1 1 DA'),
      { isSourceUnreadable: true, hasOwnLegFailed: true },
    ],
    [copying(COPIED, '0/1 1 AS'), { uncopiedBytes: 4 * MIB, hasOtherLegFailed: true }],
    [copying(COPIED, '1/1 1 AA', 'ASAD'), { hasOtherLegFailed: true }],
    [copying('0/4 1 AA 3 disk 7:0 D'), { uncopiedBytes: 4 * MIB, hasOtherLegFailed: true }],
    [copying('in another format'), { uncopiedBytes: 4 * MIB, hasOtherLegFailed: true }],
  ])('read status %#', (segments, expected) => {
    const healthy = { uncopiedBytes: 0, hasOwnLegFailed: false, hasOtherLegFailed: false };
    expect(healthOf(segments)).toEqual({ ...healthy, ...expected });
  });

  it('name the plan only after the era metadata are copied', () => {
    const statuses = [
      copying(COPIED),
      copying(COPIED, '0/1 1 AA'),
      paired('4/4 1 AA'),
      alone('ASA'),
    ];
    expect(statuses.map(planDeviceOf)).toEqual(['7:0', null, null, null]);
  });
});
