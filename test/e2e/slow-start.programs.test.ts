/** On a busy machine, a new daemon must come up before the leases of the previous one run out. */
import { spawn } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { expect, onTestFinished, test } from 'vitest';
import { HOLDFAST } from '../tools/demo/embedded-cluster.ts';
import { writeSoundLog } from './support/spoiled.ts';
import { LIMIT_MS, workspace } from './support/workspace.ts';

test.each([
  ['raises its priority during a slow start', 60, true],
  ['keeps its priority during a quick start', -LIMIT_MS / 1_000, false],
])(
  'a daemon %s',
  async (_, ageSeconds, isRaised) => {
    const place = await workspace();
    onTestFinished(() => place.down());
    await writeSoundLog(place);
    const hook = join(place.directory, 'hook.mjs');
    writeFileSync(hook, `process.uptime = () => ${ageSeconds};`);
    const argv = ['--import', hook, HOLDFAST, ...place.runArguments('node1')];
    const daemon = spawn(process.execPath, argv, { env: place.environment });
    let start = '';
    for await (const line of createInterface(daemon.stderr)) {
      start += line;
      if (line.includes('code locked in memory')) break;
    }
    expect(start).toContain('code locked in memory');
    expect(start.includes('the start is slow')).toBe(isRaised);
  },
  LIMIT_MS,
);
