/** Answers to MODE SENSE (10) as disks give them. */
import { describe, expect, it } from 'vitest';
import { KERNEL_TIMEOUT_MS } from '../../../src/linux/disk/command-queue.ts';
import type { ScsiResult } from '../../../src/linux/disk/sg-io.ts';
import { hasCache, isWriteBack } from '../../../src/linux/disk/write-cache.ts';
import { VirtualClock } from '../../tools/simulation/virtual-clock.ts';

const HEADER = [0, 26, 0, 0x10, 0, 0, 0, 0];
const page = (flags: number) => [0x08, 0x12, flags, ...Array<number>(17).fill(0)];

describe('the caching page', () => {
  it.each([
    ['write cache on', Buffer.from([...HEADER, ...page(0x04)]), true],
    ['write cache off', Buffer.from([...HEADER, ...page(0x00)]), false],
    ['only the read cache off', Buffer.from([...HEADER, ...page(0x01)]), false],
    ['saveable', Buffer.from([...HEADER, 0x88, ...page(0x04).slice(1)]), true],
    [
      'behind a block descriptor',
      Buffer.from([0, 34, 0, 0, 0, 0, 0, 8, ...Array<number>(8).fill(4), ...page(0x04)]),
      true,
    ],
    ['another page', Buffer.from([...HEADER, 0x0a, 0x0a, 0x04]), false],
    ['cut short', Buffer.from([0, 26]), false],
  ])('%s', (_, answer, expected) => {
    expect(isWriteBack(answer)).toBe(expected);
  });
});

describe('the question about the cache', () => {
  const completed = (status: number, key?: number): ScsiResult => {
    const sense = key === undefined ? null : { key, asc: 0, ascq: 0 };
    return { kind: 'completed', status, sense, data: Buffer.from([...HEADER, ...page(0x04)]) };
  };

  /** The disk answers `first` so many times, and then that it has a cache. */
  async function ask(first: ScsiResult, times: number): Promise<unknown> {
    const clock = new VirtualClock();
    let asked = 0;
    const disk = {
      path: '/dev/sg1',
      execute: async () => (asked++ < times ? first : completed(0)),
    };
    const answer = hasCache(disk, new AbortController().signal, clock).catch(({ code }) => code);
    await clock.advance(KERNEL_TIMEOUT_MS + 1_000);
    return await answer;
  }

  it.each([
    ['a timeout', { kind: 'transport', timedOut: true, hostStatus: 3 }],
    ['BUSY', completed(8)],
    ['NOT READY', completed(2, 2)],
    ['UNIT ATTENTION', completed(2, 6)],
  ] as const)('is repeated after %s, which rules no cache out', async (_name, first) => {
    expect(await ask(first, 50)).toBe(true);
  });

  it('fails if the disk never answers, or if its path has failed', async () => {
    expect(await ask(completed(8), Infinity)).toBe('DISK_SLOW');
    expect(await ask({ kind: 'transport', timedOut: false, hostStatus: 1 }, 1)).toBe(
      'DISK_PATHS_LOST',
    );
  });

  it('finds none if the disk knows no caching page', async () => {
    expect(await ask(completed(2, 5), 1)).toBe(false);
  });
});
