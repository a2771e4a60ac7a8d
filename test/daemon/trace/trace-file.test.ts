/** The ring stays within its bounds, and no file has a hole in it. */
import { mkdirSync, rmSync, statSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { beforeEach, expect, it } from 'vitest';
import {
  type TraceOptions,
  TraceRing,
  traceFiles,
  traceLines,
} from '../../../src/daemon/trace/trace-file.ts';
import { scratch } from '../../tools/scratch.ts';

let directory = '';
let now = 0;
let warnings: unknown[] = [];
beforeEach(() => {
  directory = scratch('holdfast-trace-');
  warnings = [];
});

async function aRing(options: Partial<TraceOptions> = {}): Promise<TraceRing> {
  const logger = { warn: (_text: string, facts?: object) => void warnings.push(facts) };
  const ring = new TraceRing({ directory, clock: { now: () => now }, logger, ...options });
  await ring.start();
  return ring;
}

/** One text for each file. */
async function contents(): Promise<string[]> {
  const files = (await traceFiles(directory)).map(async (file) => {
    const lines: string[] = [];
    for await (const line of traceLines(file)) lines.push(line);
    return lines.join(' ');
  });
  return await Promise.all(files);
}

it('a full file asks for a checkpoint, and a new daemon continues the ring', async () => {
  for (const name of ['first', 'second']) {
    const ring = await aRing({ limits: { fileBytes: 4 } });
    expect([ring.isOpen, ring.wantsCheckpoint]).toEqual([false, true]);
    ring.begin(name);
    expect([ring.isOpen, ring.wantsCheckpoint]).toEqual([true, false]);
    ring.append('step', true);
    expect(ring.wantsCheckpoint).toBe(true);
    await ring.stop();
  }
  expect(await contents()).toEqual(['first step', 'second step']);
  expect((await traceFiles(directory)).map((file) => statSync(file).mode & 0o777)).toEqual([
    0o600, 0o600,
  ]);
});

it('quiet files do not push an incident out, and other files are left alone', async () => {
  writeFileSync(join(directory, 'notes'), 'mine');
  const ring = await aRing({ limits: { quietBytes: 4_096, notableBytes: 8_192 } });
  for (let n = 0; n < 20; n += 1) {
    ring.begin(`${n}`);
    ring.append(n < 5 ? 'incident' : 'beat', n < 5);
  }
  await ring.stop();
  expect(await contents()).toEqual(['3 incident', '4 incident', '18 beat', '19 beat']);
  expect(statSync(join(directory, 'notes')).size).toBe(4);
});

it('a disk that is too slow ends the file, and the trace begins again later', async () => {
  const ring = await aRing({ limits: { waitingBytes: 6 } });
  ring.begin('checkpoint');
  for (let n = 0; n < 100; n += 1, now += 1_000) ring.append(`${n}`, true);
  expect([ring.isOpen, ring.wantsCheckpoint]).toEqual([false, false]);
  await ring.stop();
  expect(await contents()).toEqual(['checkpoint 0 1 2 3']);
  expect(warnings).toEqual([{ why: 'the disk is too slow' }]);
  now += 10_000;
  expect(ring.wantsCheckpoint).toBe(true);
});

it('a failed write costs one file and one warning', async () => {
  const ring = await aRing();
  rmSync(directory, { recursive: true });
  for (const name of ['lost', 'kept']) {
    ring.begin(name);
    ring.append('step', true);
    await ring.stop();
    mkdirSync(directory, { recursive: true });
  }
  expect(await contents()).toEqual(['kept step']);
  expect(warnings).toEqual([{ why: expect.stringContaining('ENOENT') }]);
});

it('a torn file is read up to its last complete line', async () => {
  const ring = await aRing();
  ring.begin('checkpoint');
  ring.append('the last step', true);
  await ring.stop();
  const [file = ''] = await traceFiles(directory);
  truncateSync(file, statSync(file).size - 14);
  expect(await contents()).toEqual(['checkpoint']);
});

it('a directory that cannot be made is refused with its name', async () => {
  await expect(aRing({ directory: '/proc/none/trace' })).rejects.toMatchObject({
    code: 'LOG_UNWRITABLE',
    context: { file: '/proc/none/trace' },
  });
});

it('a line without an end is not read beyond its bound', async () => {
  const file = join(directory, 'bomb.gz');
  writeFileSync(file, Buffer.concat(Array(2_000).fill(gzipSync(Buffer.alloc(2 ** 20, 'a')))));
  await expect(traceLines(file).next()).rejects.toThrow('longer than 64 MiB');
});
