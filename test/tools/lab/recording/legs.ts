/** Compares the two legs of a mirror on the host. No program of Holdfast takes part. */
import { open } from 'node:fs/promises';
import { messageOf } from '../../../../src/lib/error.ts';
import { LABEL_BYTES, MIB } from '../../../../src/mirror/geometry.ts';
import type { Lab, Machine } from '../lab.ts';
import { flushLocalDisks, localImage } from '../local-disks.ts';
import type { LegComparison, WatchedGroup } from './record.ts';

const BLOCK_BYTES = 4_096;

/** Freezes the group's file systems meanwhile. The clients only wait. */
export async function compareLegs(
  lab: Lab,
  { name, directories, legs = [] }: WatchedGroup,
  owner: Machine,
): Promise<LegComparison> {
  const images = legs.map((disk, index) => localImage(lab, index + 1, disk));
  const fsfreeze = (flag: string) => directories.map((path) => `fsfreeze ${flag} ${path}`);
  const look = async () => {
    await Promise.all(lab.nodes.map(flushLocalDisks));
    return await differingBlocks(images);
  };
  try {
    await owner.ok(fsfreeze('--freeze').join(' && '));
    const first = await look();
    // A new era writes its metadata even now. That difference is gone at the second look.
    const second = first.length === 0 ? [] : await look();
    return {
      group: name,
      differing: second.filter((offset) => first.includes(offset)),
      problem: null,
    };
  } catch (error) {
    return { group: name, differing: [], problem: messageOf(error) };
  } finally {
    await owner.exec(fsfreeze('--unfreeze').join('; '));
  }
}

/** The offsets of all blocks after the labels in which two images differ. */
async function differingBlocks([first = '', second = '']: readonly string[]): Promise<
  readonly number[]
> {
  await using left = await open(first);
  await using right = await open(second);
  const [a, b] = [Buffer.alloc(MIB), Buffer.alloc(MIB)];
  const { size } = await left.stat();
  const offsets: number[] = [];
  for (let from = LABEL_BYTES; from < size; from += MIB) {
    await Promise.all([left.read(a, 0, MIB, from), right.read(b, 0, MIB, from)]);
    if (a.equals(b)) continue;
    for (let at = 0; at < MIB; at += BLOCK_BYTES)
      if (a.compare(b, at, at + BLOCK_BYTES, at, at + BLOCK_BYTES) !== 0) offsets.push(from + at);
  }
  return offsets;
}
