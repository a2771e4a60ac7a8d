import { mkdirSync, readdirSync, utimesSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import { sweepLogs } from '../../../src/linux/process/program-log.ts';
import { scratch } from '../../tools/scratch.ts';

test('the logs of a deleted group go after a day, and those of other groups stay', async () => {
  const directory = scratch('holdfast-output-');
  for (const [group, hours] of Object.entries({ defined: 100, fresh: 20, old: 25 })) {
    const log = join(directory, group, 'app.log');
    const written = new Date(Date.now() - hours * 3_600_000);
    mkdirSync(join(directory, group));
    writeFileSync(log, 'a line\n');
    utimesSync(log, written, written);
  }
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
  const stop = sweepLogs(directory, (group) => group === 'defined');
  vi.advanceTimersToNextTimer();
  stop();
  vi.useRealTimers();
  await expect
    .poll(() => readdirSync(directory), { timeout: 20_000 })
    .toEqual(['defined', 'fresh']);
});
