/** The search for holders must end before the deadline of an unmount, also if some of its calls are slow. */
import { closeSync } from 'node:fs';
import koffi from 'koffi';
import { expect, it, onTestFinished, vi } from 'vitest';
import { FilesystemHolders } from '../../../src/linux/disk/filesystem-holders.ts';
import { cachedStat, mountIdBehind } from '../../../src/linux/disk/held-files.ts';
import { open } from '../../../src/linux/files.ts';
import { until } from '../../tools/until.ts';

vi.mock('../../../src/linux/files.ts', async (original) => {
  const files = await original<typeof import('../../../src/linux/files.ts')>();
  return { ...files, open: vi.fn(files.open) };
});
vi.mock('../../../src/linux/disk/held-files.ts', async (original) => {
  const files = await original<typeof import('../../../src/linux/disk/held-files.ts')>();
  return { ...files, cachedStat: vi.fn(files.cachedStat) };
});

const look = () =>
  new FilesystemHolders({ source: '', number: '511:511', directory: '/nowhere' }).look();

/** `answer` stands in for the opening of each list of mappings. If it returns null, the real list is opened. */
async function openListsWith(answer: () => Promise<never> | null): Promise<void> {
  const real = await vi.importActual<{ open: typeof open }>('../../../src/linux/files.ts');
  vi.mocked(open).mockImplementation(
    (path, ...rest) => (String(path).endsWith('/maps') && answer()) || real.open(path, ...rest),
  );
  onTestFinished(() => void vi.mocked(open).mockReset());
}

it('the search for holders goes on while a list of mappings is being read', async () => {
  const lists = Promise.withResolvers<never>();
  const answer = vi.fn(() => lists.promise);
  await openListsWith(answer);
  const search = look();
  await until(() => answer.mock.calls.length > 1, { what: 'a second list is asked for' });
  lists.reject(new Error('the process has ended'));
  expect((await search).users).toEqual([]);
});

it('a list of mappings that never comes does not block the search', async () => {
  const never = [new Promise<never>(() => {})];
  await openListsWith(() => never.pop() ?? null);
  expect((await look()).users).toEqual([]);
  expect(never).toEqual([]);
});

it('a detached mount that never answers blocks one thread, and no search', async () => {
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
