/** The search for holders must end before the deadline of an unmount, also if some of its calls are slow. */
import { closeSync } from 'node:fs';
import koffi from 'koffi';
import { expect, it, onTestFinished, vi } from 'vitest';
import { FilesystemHolders } from '../../../src/linux/disk/filesystem-holders.ts';
import { cachedStat, mountIdBehind } from '../../../src/linux/disk/held-files.ts';
import { cLibrary } from '../../../src/linux/native.ts';

vi.mock('../../../src/linux/disk/held-files.ts', async (original) => {
  const files = await original<typeof import('../../../src/linux/disk/held-files.ts')>();
  return { ...files, cachedStat: vi.fn(files.cachedStat) };
});

const look = () =>
  new FilesystemHolders({ source: '', number: '511:511', directory: '/nowhere' }).look();

it('a detached mount that never answers blocks one thread, and no search', async () => {
  cLibrary(); // It configures koffi, which must come before the first library.
  // No table lists the mount of such a file.
  const fd = koffi.load('libc.so.6').func('int memfd_create(const char *, int)')('dead', 0);
  onTestFinished(() => closeSync(fd));
  let blocked = 0;
  // The search sees the whole machine. A call that hung for another test's mount would keep that mount alive.
  vi.mocked(cachedStat).mockImplementation(async (link) => {
    if (mountIdBehind(link) !== mountIdBehind(`/proc/self/fd/${fd}`)) return null;
    blocked += 1;
    return await new Promise<never>(() => {});
  });
  expect((await look()).users).toEqual([]);
  expect((await look()).users).toEqual([]);
  expect(blocked).toBe(1);
});
