/** When the keeper rotates and removes logs. `e2e/output.programs.test.ts` has it in a daemon. */
import {
  closeSync,
  mkdirSync,
  openSync,
  readdirSync,
  statSync,
  utimesSync,
  writeFileSync,
  writeSync,
} from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { monotonicClock as clock } from '../../../src/linux/clock.ts';
import { LogKeeper } from '../../../src/linux/process/log-keeper.ts';
import { ProgramLog } from '../../../src/linux/process/program-log.ts';
import { readLog } from '../../../src/linux/process/read-output.ts';
import { scratch } from '../../tools/scratch.ts';
import { until } from '../../tools/until.ts';

const MIB = 1024 * 1024;

function aLog(directory: string, group: string, text: string): string {
  const path = join(directory, group, 'app.log');
  mkdirSync(join(directory, group));
  writeFileSync(path, text);
  return path;
}

test('the logs of a deleted group go after a day, and those of other groups stay', async () => {
  const directory = scratch('holdfast-output-');
  for (const [group, hours] of Object.entries({ defined: 100, fresh: 20, old: 25 })) {
    const written = new Date(Date.now() - hours * 3_600_000);
    utimesSync(aLog(directory, group, 'a line\n'), written, written);
  }
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
  const keeper = new LogKeeper({ clock, directory, isWanted: (group) => group === 'defined' });
  keeper.start();
  vi.advanceTimersByTime(3_600_000);
  keeper.stop();
  vi.useRealTimers();
  await expect
    .poll(() => readdirSync(directory), { timeout: 20_000 })
    .toEqual(['defined', 'fresh']);
});

test('a log that no resource knows is rotated, and one that floods keeps less', async () => {
  const directory = scratch('holdfast-output-');
  const path = aLog(directory, 'leftover', '');
  const short = aLog(directory, 'quiet', 'a line\n');
  writeFileSync(path, Buffer.alloc(100 * MIB, 'x'));
  // No time passes, so only the drop of the free space can cause the second look.
  const stillClock = { ...clock, now: () => 0 };
  const keeper = new LogKeeper({ clock: stillClock, directory, isWanted: () => true });
  keeper.start();
  onTestFinished(() => keeper.stop());
  const olderBytes = () => statSync(`${path}.1`, { throwIfNoEntry: false })?.size ?? 0;
  await until(() => olderBytes() >= 64 * MIB, { what: 'the first rotation' });
  expect(olderBytes() + statSync(path).size).toBeLessThan(65 * MIB);

  const isFlooded = () => {
    if (olderBytes() > 0 && olderBytes() < 16 * MIB) return true;
    if (statSync(path).size < 512 * MIB) writeFileSync(path, Buffer.alloc(4 * MIB), { flag: 'a' });
    return false;
  };
  await until(isFlooded, { what: 'a rotation that keeps less' });
  expect(readdirSync(join(short, '..'))).toEqual(['app.log']);
});

test('the hole of a program that does not append is neither rotated again nor shown', async () => {
  const directory = scratch('holdfast-output-');
  const path = aLog(directory, 'script', '');
  const stdout = openSync(path, 'w');
  onTestFinished(() => closeSync(stdout));
  writeSync(stdout, 'an old line\n'.repeat(100_000));
  const keeper = new LogKeeper({ clock, directory, isWanted: () => true });
  await ProgramLog.at(path).rotate(MIB / 4);
  writeSync(stdout, 'a new line\n');
  const before = [path, `${path}.1`].map((file) => statSync(file).size);
  expect(before[0]).toBeGreaterThan(MIB);
  await keeper.freeUpSpace(2 * MIB);
  expect([path, `${path}.1`].map((file) => statSync(file).size)).toEqual(before);
  expect((await readLog(ProgramLog.at(path), '')).text).toBe('a new line\n');
});

test("on a full disk a log keeps its last lines, which do not pass for the next program's", async () => {
  const directory = scratch('holdfast-output-');
  const path = aLog(directory, 'db', 'card 4111\n'.repeat(100_000));
  writeFileSync(`${path}.1`, Buffer.alloc(MIB));
  const log = ProgramLog.at(path);
  const { start } = await log.prepare(clock);
  await new LogKeeper({ clock, directory, isWanted: () => true }).freeUpSpace(0);
  writeFileSync(path, 'typo\n', { flag: 'a' });
  const sizes = readdirSync(join(path, '..')).map((name) => statSync(join(path, '..', name)).size);
  expect(sizes.reduce((sum, size) => sum + size)).toBeLessThan(128 * 1024);
  expect(await log.tail(0, 15)).toBe('card 4111\ntypo\n');
  expect(await log.tail(await start, 4_096)).toBe('typo\n');
});
