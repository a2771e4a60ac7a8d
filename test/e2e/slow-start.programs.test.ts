/** On an overloaded machine, a new daemon must come up before the leases of the previous one run out. */
import { execFileSync, spawnSync } from 'node:child_process';
import { getPriority } from 'node:os';
import { expect, test } from 'vitest';
import { DAEMON_NICE } from '../../src/linux/host/scheduling.ts';
import { HOLDFAST } from '../tools/demo/embedded-cluster.ts';

/** The priorities of the launcher after its restart with the daemon's options, and of a child of it. */
function prioritiesWith(cpuShare: number): unknown {
  const hook = `import { execSync } from 'node:child_process';
    import { getPriority } from 'node:os';
    process.uptime = () => 0.5;
    process.cpuUsage = () => ({ user: ${cpuShare * 500_000}, system: 0 });
    if (process.execArgv.includes('--no-flush-bytecode')) {
      console.log(JSON.stringify({ own: getPriority(), child: Number(execSync('nice')) }));
      process.exit();
    }`;
  const argv = ['--import', `data:text/javascript,${encodeURIComponent(hook)}`, HOLDFAST, 'run'];
  return JSON.parse(execFileSync(process.execPath, argv, { encoding: 'utf8' }));
}

const usual = { own: getPriority(), child: getPriority() };

test('a daemon raises its priority at once if it has had to wait for a CPU, but not that of its children', () => {
  const mayRaise =
    spawnSync('nice', ['-n', String(DAEMON_NICE - usual.own), 'true']).stderr.length === 0;
  expect(prioritiesWith(0.2)).toEqual(mayRaise ? { own: DAEMON_NICE, child: 0 } : usual);
});

test('a daemon keeps its priority during a start on an idle machine', () => {
  expect(prioritiesWith(0.9)).toEqual(usual);
});
