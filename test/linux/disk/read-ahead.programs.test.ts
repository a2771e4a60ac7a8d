import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { monotonicClock } from '../../../src/linux/clock.ts';
import { piecesOf, turned, withJournalInMemory } from '../../../src/linux/disk/read-ahead.ts';
import { readSuperblock } from '../../../src/linux/disk/superblock.ts';
import { until } from '../../tools/until.ts';

const JOURNAL_BYTES = 4 * 1024 * 1024;
/** A piece of it is read whole, although the log ends in it. */
const READ_BYTES = 256 * 1024;
/** Not /tmp, which may lie in memory. */
const directory = mkdtempSync('/var/tmp/holdfast-journal-');
const image = join(directory, 'image');

afterAll(() => rmSync(directory, { recursive: true }));

const extents = [
  { offset: 1_000, length: 100 },
  { offset: 5_000, length: 50 },
];

describe('a ring that lies in several extents', () => {
  it.each([
    ['from its beginning', 0, extents],
    [
      'from within an extent',
      30,
      [
        { offset: 1_030, length: 70 },
        { offset: 5_000, length: 50 },
        { offset: 1_000, length: 30 },
      ],
    ],
    [
      'from the border of two',
      100,
      [
        { offset: 5_000, length: 50 },
        { offset: 1_000, length: 100 },
      ],
    ],
    ['from behind its end', 500, extents],
  ])('is read %s', (_, skipped, expected) => {
    expect(turned(extents, skipped)).toEqual(expected);
  });

  it('is read in pieces, whole', () => {
    const all = piecesOf([{ offset: 0, length: 600_000 }]);
    expect(all.reduce((sum, { length }) => sum + length, 0)).toBe(600_000);
    expect(all.length).toBe(3);
  });
});

/** An ext4 whose journal holds one block that has not reached its place: what a power loss leaves. */
function crashed(): void {
  const block = join(directory, 'block');
  const script = join(directory, 'script');
  writeFileSync(image, '');
  truncateSync(image, 16 * JOURNAL_BYTES);
  execFileSync('mkfs.ext4', ['-q', '-F', '-b', '4096', '-J', 'size=4', image]);
  writeFileSync(block, Buffer.alloc(4096, 'written, and not yet in its place. '));
  writeFileSync(script, `journal_open\njournal_write -b 9000 ${block}\njournal_close\n`);
  execFileSync('debugfs', ['-w', '-f', script, image], { stdio: 'ignore' });
}

/** How much of the image lies in memory. */
function residentBytes(): number {
  return Number(execFileSync('fincore', ['--bytes', '--noheadings', '--output', 'RES', image]));
}

describe('the journal of a crashed file system', () => {
  it('lies in memory while it is mounted, and not afterwards', async () => {
    crashed();
    const forget = [`of=${image}`, 'oflag=nocache', 'conv=notrunc,fdatasync', 'count=0'];
    execFileSync('dd', forget, { stdio: 'ignore' });
    expect(residentBytes(), 'this test needs a file system that can drop its cache').toBeLessThan(
      READ_BYTES,
    );
    const { replay } = await readSuperblock(image);
    expect(replay.length).toBeGreaterThan(0);
    const mounting = () =>
      until(() => residentBytes() >= READ_BYTES, { limitMs: 2_000 }).catch(() => false);
    // The kernel may reclaim clean pages before the test has seen them. So it mounts again.
    await until(() => withJournalInMemory(image, replay, monotonicClock, mounting), {
      what: 'it is there',
    });
    await until(() => residentBytes() < READ_BYTES, { what: 'it is forgotten' });
  });

  it('hinders no mount where the device cannot be read', async () => {
    const extents = [{ offset: 0, length: 4096 }];
    const nowhere = join(directory, 'nowhere');
    const mounting = () => Promise.reject(new Error('refused'));
    await expect(withJournalInMemory(nowhere, extents, monotonicClock, mounting)).rejects.toThrow(
      'refused',
    );
    const mounted = () => Promise.resolve(null);
    expect(await withJournalInMemory(nowhere, extents, monotonicClock, mounted)).toBeNull();
  });
});
