/** Reading a log across its rotations, on a file system that can cut out a file's beginning, and on one that cannot. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { appendFileSync, mkdtempSync, openSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { monotonicClock as clock } from '../../../src/linux/clock.ts';
import { ProgramLog } from '../../../src/linux/process/program-log.ts';
import { readLog } from '../../../src/linux/process/read-output.ts';

const MIB = 1024 * 1024;
const GAP = 'holdfast: some output is missing here, because its log was rotated or cut\n';
/** Must be ext4 or XFS. */
const DISK = '/var/tmp';
const TMPFS = '/dev/shm';

function aLog(parent: string): ProgramLog {
  const directory = mkdtempSync(join(parent, 'holdfast-output-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  return ProgramLog.at(join(directory, 'app.log'));
}

const numbers = (from: number, to: number): string =>
  Array.from({ length: to - from }, (_, at) => `line ${from + at}\n`).join('');

/** Reads as `logs --follow` does, until nothing more comes. */
async function readOn(log: ProgramLog, cursor: string): Promise<{ text: string; cursor: string }> {
  let read = { text: '', cursor };
  for (;;) {
    const piece = await readLog(log, read.cursor);
    if (piece.text === '') return read;
    read = { text: read.text + piece.text, cursor: piece.cursor };
  }
}

describe.each([DISK, TMPFS])('in %s', (parent) => {
  test('a reader gets each line once across a rotation, also from the next daemon', async () => {
    const log = aLog(parent);
    writeFileSync(log.path, numbers(0, 30_000));
    await log.rotate(MIB);
    const { cursor } = await readLog(log, '');
    appendFileSync(log.path, numbers(30_000, 60_000));
    await log.rotate(MIB);
    expect(statSync(log.path).size).toBeLessThan(100_000);
    appendFileSync(log.path, numbers(60_000, 60_010));
    ProgramLog.forget(log.path);
    expect((await readOn(ProgramLog.at(log.path), cursor)).text).toBe(numbers(30_000, 60_010));
  });

  test('a reader that is two rotations behind is told once that output is missing', async () => {
    const log = aLog(parent);
    const { cursor } = await readLog(log, '');
    for (const from of [0, 30_000]) {
      appendFileSync(log.path, numbers(from, from + 30_000));
      await log.rotate(MIB);
    }
    const [before, after = '', ...more] = (await readOn(log, cursor)).text.split(GAP);
    expect([before, more]).toEqual(['', []]);
    expect(numbers(0, 60_000).endsWith(after)).toBe(true);
    expect(after).toContain('line 30001\n');
  });

  test("a program's last lines survive a rotation, and an earlier program's stay apart", async () => {
    const log = aLog(parent);
    writeFileSync(log.path, numbers(0, 30_000));
    const { start } = await log.prepare(clock);
    appendFileSync(log.path, 'redo 10 %\n');
    await log.rotate(MIB);
    appendFileSync(log.path, 'no such table\n');
    expect(await log.tail(await start, 4_096)).toBe('redo 10 %\nno such table\n');
    expect((await readLog(log, '')).text).toMatch(
      /^line \d+\n.*29999\nredo 10 %\nno such table\n$/s,
    );
  });

  test('a file that its program truncates is read from its start, without the older file', async () => {
    const log = aLog(parent);
    writeFileSync(log.path, numbers(0, 30_000));
    await log.rotate(MIB);
    appendFileSync(log.path, 'of the earlier program\n');
    const { start } = await log.prepare(clock);
    writeFileSync(log.path, 'typo\n');
    expect(await log.tail(await start, 4_096)).toBe('typo\n');
    expect((await readLog(log, '')).text).toBe(`${GAP}typo\n`);
  });
});

/** Rotates as often as it can while a program prints, and returns what a reader has got. */
async function followBusyProgram(parent: string, lines: number): Promise<string> {
  const log = aLog(parent);
  let read = await readOn(log, 'p=0');
  const script = `i=0; while [ $i -lt ${lines} ]; do echo line $i; i=$((i+1)); done`;
  const program = spawn('sh', ['-c', script], { stdio: ['ignore', openSync(log.path, 'a'), 2] });
  const ended = once(program, 'exit');
  const readMore = async () => {
    const { text, cursor } = await readOn(log, read.cursor);
    read = { text: read.text + text, cursor };
  };
  while (program.exitCode === null) {
    await log.rotate(64 * MIB);
    // The older file has all that was cut, so the reader must only pass it before the next rotation.
    const { end } = await log.read(({ end }) => end, 0);
    while (Number(read.cursor.slice(2)) < end) {
      const { text, cursor } = await readLog(log, read.cursor);
      read = { text: read.text + text, cursor };
    }
  }
  await ended;
  await readMore();
  expect(statSync(`${log.path}.1`).size).toBeGreaterThan(0);
  return read.text;
}

test('a program that prints during the rotations loses no line', async () => {
  expect((await followBusyProgram(DISK, 300_000)) === numbers(0, 300_000)).toBe(true);
}, 60_000);

test('where the file must be truncated, a busy program never has a line repeated', async () => {
  const text = await followBusyProgram(TMPFS, 300_000);
  const got = [...text.matchAll(/^line (\d+)$/gm)].map(([, number]) => Number(number));
  expect(got.every((number, at) => at === 0 || number > (got[at - 1] ?? 0))).toBe(true);
  if (got.length < 300_000) expect(text).toContain('holdfast: output may be missing here');
}, 60_000);

test('the files and the cursor of the previous release are read on', async () => {
  const log = aLog(DISK);
  writeFileSync(`${log.path}.1`, 'older\n');
  writeFileSync(log.path, 'read\nunread\n');
  expect((await readLog(log, '')).text).toBe('older\nread\nunread\n');
  expect((await readLog(log, '5')).text).toBe('unread\n');
});
