import { describe, expect, it } from 'vitest';
import { SMALLEST_LEG_BYTES } from '../../src/mirror/geometry.ts';
import {
  decodeGeneration,
  decodeLabel,
  encodeGeneration,
  encodeLabel,
  LABEL_BLOCK_BYTES,
  type Label,
  labelOf,
  whyOtherLeg,
} from '../../src/mirror/label.ts';
import { refusalOfLabel } from '../../src/mirror/labelling.ts';
import type { Disk } from '../../src/mirror/port.ts';
import { generationOf, paired, SIZES, shopMirror } from './mirrored-cluster.ts';

const { id, ...sizes } = SIZES;
const label: Label = { cluster: 'lab', mirror: id, node: 'n2', leg: 'leg-n2', ...sizes };
const mirror = shopMirror(paired);
const bytesOf = (text: string) => new TextEncoder().encode(text);

describe('a label', () => {
  it('follows from the log', () => {
    expect(labelOf('lab', mirror, 'n2')).toEqual(label);
    expect(labelOf('lab', mirror, 'n3')).toBeNull();
    expect(labelOf('lab', mirror, 'constructor')).toBeNull();
  });

  it('of version 1 is still read, and is written again with the signature of a DOS table', () => {
    const line =
      'Holdfast mirror 1 {"cluster":"lab","mirror":"mirror-1","node":"n2","leg":"leg-n2",' +
      '"legBytes":36700160,"blockBytes":512}\n';
    const block = bytesOf(line.padEnd(LABEL_BLOCK_BYTES, '\0'));
    expect(decodeLabel(block)).toEqual(label);
    block.set([0x55, 0xaa], 510);
    expect(encodeLabel(label)).toEqual(block);
  });

  it('of version 2 leaves the DOS table empty with names of 64 characters, and any size', () => {
    const name = 'x'.repeat(64);
    const names = { cluster: name, mirror: name, node: name, leg: name };
    const longest = { ...names, version: 2, legBytes: 2 ** 52, blockBytes: 4_096 } as const;
    const block = encodeLabel(longest);
    expect(new TextDecoder().decode(block)).toMatch(/^Holdfast mirror 2 /);
    expect([...block.subarray(440, 512)]).toEqual([...Array(70).fill(0), 0x55, 0xaa]);
    expect(decodeLabel(block)).toEqual(longest);
  });

  it('of version 2 names the same leg after a growth', () => {
    const grown = { ...label, version: 2, legBytes: 2 * label.legBytes } as const;
    expect(whyOtherLeg({ ...label, version: 2 }, grown)).toBeNull();
    expect(whyOtherLeg(label, { ...label, version: 2 })).toBe('is a leg that was replaced');
  });

  it('is followed by a generation, which a blank block lacks', () => {
    expect(decodeGeneration(encodeGeneration(generationOf(3, 7)))).toEqual(generationOf(3, 7));
    expect(decodeGeneration(new Uint8Array(LABEL_BLOCK_BYTES))).toBeNull();
  });

  it('fits its block with the longest names', () => {
    const name = '€'.repeat(255);
    const longest = { ...label, cluster: name, mirror: name, node: name, leg: name };
    expect(decodeLabel(encodeLabel(longest))).toEqual(longest);
  });

  it.each([
    ['zeros', new Uint8Array(LABEL_BLOCK_BYTES)],
    ['bytes that are no text', new Uint8Array(LABEL_BLOCK_BYTES).fill(0xff)],
    ['half a label', encodeLabel(label).subarray(0, 60)],
    ['another format', bytesOf(`Holdfast mirror 2 ${JSON.stringify(label)}\n`)],
    ['a missing field', bytesOf('Holdfast mirror 1 {"cluster":"lab"}\n')],
  ])('is not found in %s', (_, block) => {
    expect(decodeLabel(block)).toBeNull();
  });

  it.each([
    [label, null],
    [null, 'has no label'],
    [{ ...label, cluster: 'other' }, 'belongs to cluster other'],
    [{ ...label, mirror: 'other' }, 'belongs to another mirror'],
    [{ ...label, node: 'n1' }, 'is the leg of n1'],
    [{ ...label, leg: 'old' }, 'is a leg that was replaced'],
    [{ ...label, legBytes: 1 }, 'is a leg that was replaced'],
  ])('tells why a disk is not the expected leg (%#)', (found, why) => {
    expect(whyOtherLeg(found, label)).toBe(why);
  });
});

describe('a new label', () => {
  const next = { ...label, leg: 'new-leg' };
  const blank: Disk = {
    bytes: SIZES.legBytes,
    blockBytes: 512,
    label: null,
    isBlank: true,
    generation: null,
    era: null,
  };
  const used = (found: Partial<Label>) => ({ label: { ...label, ...found }, isBlank: false });
  const refusal = (disk: Partial<Disk>, wanted = next, known = mirror) => {
    const state = { mirrors: { 'shop/mirror': known } };
    const problem = refusalOfLabel('/dev/x', { ...blank, ...disk }, wanted, state);
    return problem && `${problem.code}: ${problem.detail}`;
  };

  it.each<[string, Partial<Disk>]>([
    ['a blank disk', {}],
    ['a larger disk', { bytes: 2 * SIZES.legBytes }],
    [
      'a disk that an interrupted attempt has labelled',
      { label: { ...label, mirror: 'x', leg: 'x' } },
    ],
    ['a disk that this mirror has replaced', used({ leg: 'old' })],
  ])('is written to %s', (_, disk) => {
    expect(refusal(disk)).toBeNull();
  });

  it.each<[Partial<Disk>, string]>([
    [{ bytes: 1_024 }, 'MIRROR_DISK_UNFIT: /dev/x has 1024 bytes, and a leg needs 36700160'],
    [
      { blockBytes: 4_096 },
      'MIRROR_DISK_UNFIT: /dev/x has blocks of 4096 bytes, and the other leg of 512',
    ],
    [{ isBlank: false }, 'MIRROR_DISK_HAS_DATA: /dev/x is not empty'],
    [{ label }, 'MIRROR_DISK_IS_LEG: /dev/x is the leg of shop/mirror on n2'],
    [
      { label: { ...label, cluster: 'other', leg: 'x' } },
      'MIRROR_DISK_HAS_DATA: /dev/x is a leg in cluster other',
    ],
    [used({ mirror: 'other', leg: 'x' }), 'MIRROR_DISK_HAS_DATA: /dev/x has the data of a mirror'],
  ])('is refused (%#)', (disk, why) => {
    expect(refusal(disk)).toBe(why);
  });

  it('is refused for a disk that is too small for any mirror', () => {
    const legBytes = SMALLEST_LEG_BYTES - 1;
    expect(refusal({ bytes: legBytes }, { ...next, legBytes })).toMatch(/^MIRROR_DISK_UNFIT/);
  });

  it('spares a replaced disk while the other leg is not current', () => {
    const legs = { ...mirror.legs, n1: { id: 'leg-n1', state: 'stale' } } as const;
    expect(refusal(used({ leg: 'old' }), next, { ...mirror, legs })).toMatch(/data of a mirror/);
  });
});
