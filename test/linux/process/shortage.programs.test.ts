/** A daemon that has run out of descriptors must not conclude that its programs have ended. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { run } from '../../../src/linux/process/run.ts';
import { scratch } from '../../tools/scratch.ts';

const source = (file: string) => new URL(`../../../src/linux/process/${file}`, import.meta.url);

it('a process and a cgroup that cannot be read still count as alive', async () => {
  const cgroup = scratch('holdfast-shortage-');
  writeFileSync(join(cgroup, 'cgroup.events'), 'populated 1\nfrozen 0\n');
  const script = `
    import { openSync, writeSync } from 'node:fs';
    import { isPopulated } from '${source('cgroup.ts')}';
    import { isRunning, markOf } from '${source('process.ts')}';
    const mark = markOf(process.pid);
    try { for (;;) openSync('/dev/null'); } catch {}
    const missing = { pid: 2 ** 22 + 1, startTicks: 1 };
    writeSync(1, String([markOf(process.pid), isRunning(mark), isRunning(missing), isPopulated('${cgroup}')]));`;
  const argv = ['prlimit', '--nofile=128', process.execPath, '--input-type=module', '-e', script];
  expect(await run(argv, { timeoutMs: 20_000 })).toMatchObject({ stdout: ',true,false,true' });
});
