import { readFileSync } from 'node:fs';
import { gunzipSync } from 'node:zlib';
import { describe, expect, it } from 'vitest';
import { copyPlan } from '../../src/mirror/copy-plan.ts';
import { chunksWrittenSince, ERA_BLOCK_BYTES, eraOf } from '../../src/mirror/era-metadata.ts';
import { geometryOf, MIB } from '../../src/mirror/geometry.ts';
import { healthOf, TABLES, tableOf } from '../../src/mirror/kernel/tables.ts';

/** Written by Linux 6.12 below XFS, through several crashes. It has 3068 chunks, and is in era 33. */
const METADATA = gunzipSync(readFileSync(`${import.meta.dirname}/era-metadata.gz`));
const CHUNKS = 3_068;

describe('the metadata of dm-era', () => {
  const since = (mark: number, metadata: Uint8Array = METADATA, chunks = CHUNKS) => {
    const read = chunksWrittenSince(metadata, mark, chunks);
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
    const answers = [since(0, blank), since(34), since(1, METADATA, CHUNKS + 1)];
    expect(new Set(answers)).toEqual(new Set(['MIRROR_METADATA_DAMAGED']));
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
  function regionsToCopy(legBytes: number, chunks: readonly number[] | 'all'): readonly number[] {
    const plan = Buffer.from(copyPlan(geometryOf(legBytes), chunks));
    const isInSync = (region: number) =>
      (plan.readUInt8(1_024 + (region >> 3)) >> (region & 7)) & 1;
    const regions = Array.from({ length: plan.readUInt32LE(8) }, (_, region) => region);
    return regions.filter((region) => !isInSync(region));
  }

  it('has the written chunks and the era metadata', () => {
    expect(regionsToCopy(33 * MIB, [0, 9])).toEqual([0, 9, 30, 31]);
    expect(regionsToCopy(33 * MIB, 'all')).toHaveLength(32);
  });

  it('has each region of a large chunk', () => {
    expect(regionsToCopy(10_001 * MIB, [1])).toEqual([4, 5, 6, 7, 9_998, 9_999]);
  });

  it('has a region that holds both data and metadata', () => {
    const legBytes = (4 * 200_000 + 2) * MIB;
    expect(geometryOf(legBytes).regionBytes).toBe(4 * MIB);
    expect(regionsToCopy(legBytes, [])).toEqual([199_999, 200_000]);
  });
});

describe('the tables of a mirror', () => {
  const geometry = geometryOf(64 * MIB);
  const devices = { disk: '8:0', link: '43:0', near: '253:1', far: '253:2', sink: '253:3' };
  const tables = {
    alone: TABLES.alone(geometry, devices),
    copying: TABLES.copying(geometry, '7:0', devices),
    paired: TABLES.paired(geometry, devices),
    refusing: TABLES.refusing(geometry, devices),
  };

  it('are told apart, and all have one size', () => {
    expect(Object.values(tables).map(tableOf)).toEqual(Object.keys(tables));
    const sizes = Object.values(tables).map((table) =>
      table.reduce((sum, { sectors }) => sum + sectors, 0),
    );
    expect(new Set(sizes).size).toBe(1);
  });

  const FLUSHES = '4 253:3 253:3 8:0 43:0 0/1 1';
  const status = (data: string, flushes: string | null) =>
    healthOf([
      { sectors: 8_192, type: 'mirror', text: `2 253:1 253:2 ${data}` },
      {
        sectors: 128,
        type: flushes === null ? 'linear' : 'mirror',
        text: `${FLUSHES} ${flushes} 1 core`,
      },
    ]);

  it.each([
    ['4/4 1 AA 1 core', 'ASAA', {}],
    ['3/4 1 AD 1 core', 'ASAA', { uncopiedBytes: MIB, hasOtherLegFailed: true }],
    ['4/4 1 AA 1 core', 'ASAD', { hasOtherLegFailed: true }],
    ['4/4 1 AA 1 core', 'ASDA', { hasOwnLegFailed: true }],
    ['4/4 1 RA 1 core', 'ASAA', { hasOwnLegFailed: true }],
    ['4/4 1 SA 3 disk 7:0 A', null, { isSourceUnreadable: true }],
    ['4/4 1 DA 3 disk 7:0 A', null, { hasOwnLegFailed: true }],
    ['0/4 1 AA 3 disk 7:0 D', null, { uncopiedBytes: 4 * MIB, hasOtherLegFailed: true }],
    ['in another format', null, { uncopiedBytes: 4 * MIB, hasOtherLegFailed: true }],
  ])('read the status %s, with flushes %s', (data, flushes, expected) => {
    const healthy = { uncopiedBytes: 0, hasOwnLegFailed: false, hasOtherLegFailed: false };
    expect(status(data, flushes)).toEqual({ ...healthy, ...expected });
  });
});
