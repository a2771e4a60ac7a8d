import { truncate, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { beforeEach, describe, expect, it } from 'vitest';
import { contentOf, format, formatCommand } from '../../../src/linux/disk/format.ts';
import { run } from '../../../src/linux/process/run.ts';
import { scratch } from '../../tools/scratch.ts';

const calm = new AbortController().signal;
const MIB = 1024 * 1024;

let directory = '';
let file = '';

beforeEach(async () => {
  directory = scratch('holdfast-format-');
  file = join(directory, 'disk');
  await writeFile(file, '');
  await truncate(file, 400 * MIB);
});

const outputOf = async (...argv: string[]) => {
  return (await run(argv, { signal: calm, timeoutMs: 20_000 })).stdout;
};

describe('what a disk carries', () => {
  it('nothing, some data, a file system', async () => {
    expect(await contentOf(file, calm)).toEqual([]);
    await format({ device: file, type: 'ext4', label: null, bytes: 400 * MIB }, calm);
    expect(await contentOf(file, calm)).toEqual(['ext4']);
    await writeFile(file, 'a database that writes raw');
    expect(await contentOf(file, calm)).toEqual(['data']);
  });

  it('is not known of a device that is not there', async () => {
    await expect(contentOf(join(directory, 'none'), calm)).rejects.toMatchObject({
      code: 'DEVICE_UNREADABLE',
    });
  });
});

describe('a file system for a group', () => {
  it('ext4: a small journal, read-only after an error, no blocks kept back', async () => {
    await format({ device: file, type: 'ext4', label: 'ledger', bytes: 400 * MIB }, calm);
    const facts = await outputOf('dumpe2fs', '-h', file);
    expect(facts).toMatch(/Filesystem volume name: +ledger/);
    expect(facts).toMatch(/Total journal size: +4096k/);
    expect(facts).toMatch(/Errors behavior: +Remount read-only/);
    expect(facts).toMatch(/Reserved block count: +0/);
    expect(facts).toMatch(/metadata_csum/);
  });

  it('XFS: a log of 64 MiB', async () => {
    await format({ device: file, type: 'xfs', label: 'ledger', bytes: 400 * MIB }, calm);
    const facts = await outputOf('xfs_db', '-r', '-c', 'sb 0', '-c', 'p logblocks blocksize', file);
    const [, blocks] = /logblocks = (\d+)/.exec(facts) ?? [];
    const [, bytes] = /blocksize = (\d+)/.exec(facts) ?? [];
    expect(Number(blocks) * Number(bytes)).toBe(64 * MIB);
  });

  it.each([
    [400 * MIB, 'size=4'],
    [2048 * MIB, 'size=16'],
    [1024 * 1024 * MIB, 'size=64'],
  ])('of %i bytes has a journal of %s MiB', (bytes, journal) => {
    expect(formatCommand({ device: '/dev/x', type: 'ext4', label: null, bytes })).toContain(
      journal,
    );
  });

  it('that cannot be made says what the program said', async () => {
    await truncate(file, 1024);
    const what = { device: file, type: 'ext4', label: null, bytes: 1024 } as const;
    await expect(format(what, calm)).rejects.toMatchObject({ code: 'FORMAT_FAILED' });
  });
});
