import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { fileMaps, lockFileMaps } from '../../../src/linux/host/locked-maps.ts';

const MAPS = `55d0a0000000-55d0a0002000 r--p 00000000 fe:00 1234                       /usr/bin/node
55d0a0002000-55d0a0003000 r-xp 00002000 fe:00 1234                       /usr/bin/node
55d0a0003000-55d0a0004000 rw-p 00003000 fe:00 1234                       /usr/bin/node
7f0000000000-7f0000001000 rw-p 00000000 00:00 0
7f0000001000-7f0000002000 ---p 00000000 fe:00 99                         /lib/libc.so.6
7ffc00000000-7ffc00001000 r-xp 00000000 00:00 0                          [vdso]
`;

describe('maps of files', () => {
  it('are those that can be read and not written', () => {
    const found = fileMaps(MAPS).map(({ from, length }) => [from.toString(16), length]);
    expect(found).toEqual([
      ['55d0a0000000', 0x2000],
      ['55d0a0002000', 0x1000],
    ]);
  });

  it('are locked, or the reason is said', () => {
    const { allowed, megabytes, reason } = lockFileMaps();
    const locked = Number(/VmLck:\s+(\d+)/.exec(readFileSync('/proc/self/status', 'utf8'))?.[1]);
    expect(allowed).toBe(reason === '');
    if (allowed) expect(locked / 1024).toBeGreaterThanOrEqual(megabytes - 1);
  });
});
