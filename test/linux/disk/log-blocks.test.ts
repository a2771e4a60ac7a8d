import { describe, expect, it } from 'vitest';
import { logOf, showsEnd } from '../../../src/linux/disk/read-ahead.ts';

const BLOCK_BYTES = 1024;
const MAGIC = 0xc03b_3998;
const [DESCRIPTOR, COMMIT, SUPERBLOCK] = [1, 2, 4];

function block(type: number, sequence: number, magic = MAGIC): Buffer {
  const bytes = Buffer.alloc(BLOCK_BYTES, 0xff);
  for (const [i, word] of [magic, type, sequence].entries()) bytes.writeUInt32BE(word, 4 * i);
  return bytes;
}

function superblock(start: number, sequence: number): Buffer {
  const bytes = block(SUPERBLOCK, 0);
  bytes.writeUInt32BE(BLOCK_BYTES, 0x0c);
  bytes.writeUInt32BE(sequence, 0x18);
  bytes.writeUInt32BE(start, 0x1c);
  return bytes;
}

describe('the log of a journal', () => {
  const log = { blockBytes: BLOCK_BYTES, startBytes: 7 * BLOCK_BYTES, sequence: 0xffff_fffe };

  it('begins where the superblock of the journal says', () => {
    expect(logOf(superblock(7, log.sequence))).toEqual(log);
  });

  it('is none where a block of the log, or anything else, lies', () => {
    expect(logOf(block(COMMIT, 7))).toBeNull();
    expect(logOf(Buffer.alloc(BLOCK_BYTES))).toBeNull();
  });

  const data = block(DESCRIPTOR, 1, 0);
  it.each([
    ['goes on with its own transactions', false, [block(DESCRIPTOR, log.sequence), data]],
    ['goes on when the numbers begin anew', false, [block(COMMIT, 0xffff_ffff), block(COMMIT, 1)]],
    ['does not end at the superblock', false, [superblock(7, 1), data]],
    [
      'goes on behind a block of zeros',
      false,
      [block(DESCRIPTOR, log.sequence), data, Buffer.alloc(BLOCK_BYTES)],
    ],
    ['has ended where nothing was ever written', true, [Buffer.alloc(BLOCK_BYTES)]],
    ['has ended before a block of an earlier round', true, [data, block(COMMIT, 0xffff_fffd)]],
  ])('%s', (_, ended, blocks) => {
    expect(showsEnd(Buffer.concat(blocks), log)).toBe(ended);
  });
});
