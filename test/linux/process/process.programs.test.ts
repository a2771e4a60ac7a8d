import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { afterEach, beforeAll, describe, expect, it } from 'vitest';
import { monotonicClock as clock } from '../../../src/linux/clock.ts';
import { isRealTime, setRealTime } from '../../../src/linux/host/scheduling.ts';
import { textOf } from '../../../src/linux/kernel-files.ts';
import { type LongLived, startLongLived } from '../../../src/linux/process/long-lived.ts';
import {
  groupMembers,
  isRunning,
  isStuckInExit,
  killGroup,
  newestFirst,
  processStat,
  signalGroup,
  waitingToRun,
} from '../../../src/linux/process/process.ts';
import { run } from '../../../src/linux/process/run.ts';
import { until } from '../../tools/until.ts';
import { isAlive } from '../support/alive.ts';
import { requireKernel } from '../support/kernel.ts';

const bound = { clock, timeoutMs: 20_000, signal: new AbortController().signal };
const started: LongLived[] = [];

async function start(...argv: readonly string[]): Promise<LongLived> {
  const process = await startLongLived({ argv, output: { kind: 'file', path: '/dev/null' } });
  started.push(process);
  return process;
}

afterEach(async () => {
  for (const { mark } of started.splice(0)) await killGroup(mark, bound);
});

describe('a process', () => {
  it('is marked with its start, in a session of its own', async () => {
    const { mark } = await start('sleep', '600');
    const stat = processStat(mark.pid);
    expect(stat).toMatchObject({ group: mark.pid, session: mark.pid, startTicks: mark.startTicks });
    expect(isRunning(mark)).toBe(true);
    expect(isRunning({ ...mark, startTicks: mark.startTicks + 1 })).toBe(false);
  });

  it('with brackets and blanks in its name is read all the same', async () => {
    const script = 'printf "a) Z 1 (" > /proc/self/comm; cat /proc/$$/comm; sleep 600';
    const { mark } = await start('sh', '-c', script);
    expect(processStat(mark.pid)).toMatchObject({ group: mark.pid, startTicks: mark.startTicks });
  });

  it('is stuck while its only thread cannot end its exit, and a zombie is not', async () => {
    // The first process of a PID namespace waits in its exit until the other one is reaped, and `sleep` reaps nothing.
    const script = 'sleep 600 & sleep 600 & exec sleep 600';
    const { mark } = await start('unshare', '--pid', 'sh', '-c', script);
    const children = () =>
      textOf(`/proc/${mark.pid}/task/${mark.pid}/children`).match(/\d+/g) ?? [];
    await until(
      () => children().length === 2 && textOf(`/proc/${mark.pid}/comm`).includes('sleep'),
    );
    const [first = 0, other = 0] = children().map(Number);
    expect(isStuckInExit(first)).toBe(false);
    process.kill(first, 'SIGKILL');
    await until(() => processStat(other)?.state === 'Z');
    expect([first, other].map(isStuckInExit)).toEqual([true, false]);
  });

  it('that is missing says so', async () => {
    await expect(start('/no/such/program')).rejects.toMatchObject({ code: 'COMMAND_NOT_FOUND' });
  });
});

describe('a group of processes', () => {
  it('dies with all its members, stopped or not, also when its leader went first', async () => {
    const { mark, ended } = await start('sh', '-c', 'sleep 600 & sleep 600 & exit 0');
    await ended;
    const members = groupMembers(mark);
    expect(members).toHaveLength(2);
    signalGroup(mark, 'SIGSTOP');
    await killGroup(mark, bound);
    for (const { pid } of members) expect(isAlive(pid)).toBe(false);
  });

  it('is signalled but for those who have been told', async () => {
    const { mark } = await start('sh', '-c', 'sleep 600 & sleep 600 & wait');
    await until(() => groupMembers(mark).length === 3, { what: 'all are there' });
    const others = groupMembers(mark).filter(({ pid }) => pid !== mark.pid);
    expect(signalGroup(mark, 'SIGKILL', [mark.pid])).toBe(2);
    await until(() => others.every(({ pid }) => !isAlive(pid)), { what: 'they end' });
    expect(signalGroup(mark, 'SIGKILL', [mark.pid])).toBe(0);
  });

  it('is spared when its number belongs to somebody else now', async () => {
    const { mark } = await start('sleep', '600');
    await killGroup({ ...mark, startTicks: mark.startTicks - 1 }, bound);
    expect(isRunning(mark)).toBe(true);
  });

  it('can never be the group 0 or 1, which is everybody', async () => {
    for (const pid of [0, 1, -1, Number.NaN]) {
      await expect(killGroup({ pid, startTicks: 0 }, bound)).rejects.toThrow('cannot be led');
    }
  });

  it('that is gone is killed', async () => {
    const { mark, ended } = await start('true');
    await ended;
    await until(() => processStat(mark.pid) === null, { what: 'it is gone' });
    await killGroup(mark, bound);
  });
});

describe('a process that wants to run', () => {
  it('shows whether it was let; one that sleeps does not want to', async () => {
    const busy = await start('sh', '-c', 'while :; do :; done');
    const seen = new Set<string | null>();
    await until(
      () => {
        seen.add(waitingToRun(busy.mark.pid));
        return [...seen].filter((value) => value !== null).length > 2;
      },
      { what: 'it computes, and comes further' },
    );
    await killGroup(busy.mark, bound);
    expect(waitingToRun(busy.mark.pid)).toBeNull();
    const sleeping = await start('sleep', '60');
    await until(() => waitingToRun(sleeping.mark.pid) === null, { what: 'it sleeps' });
    await killGroup(sleeping.mark, bound);
  });
});

describe('the first place in the ordinary class', () => {
  it('is not inherited by what is started from it', async () => {
    const module = new URL('../../../src/linux/host/scheduling.ts', import.meta.url).href;
    const source = `import('${module}').then(({ comeFirst, isRealTime }) => {
      const { getPriority } = require('os');
      const { allowed, reason } = comeFirst(-20);
      const child = require('child_process').spawnSync('cat', ['/proc/self/stat']).stdout;
      const nice = Number(String(child).split(' ')[18]);
      console.log(JSON.stringify({ allowed, reason, own: getPriority(), nice, realTime: isRealTime() }));
    })`;
    const { stdout } = await run([process.execPath, '-e', source], bound);
    const { allowed, reason, own, nice, realTime } = JSON.parse(stdout);
    expect({ nice, realTime }).toEqual({ nice: 0, realTime: false });
    expect(own).toBe(allowed ? -20 : 0);
    if (!allowed) expect(reason).toMatch(/E[A-Z]+/);
  });
});

describe('the first place among sessions', () => {
  beforeAll(() => requireKernel('autogroups'));
  const module = new URL('../../../src/linux/host/scheduling.ts', import.meta.url).href;
  const source = `import('${module}').then(({ comeFirst }) => {
    const { allowed } = comeFirst(-20);
    const group = require('fs').readFileSync('/proc/self/autogroup', 'utf8');
    console.log(JSON.stringify({ allowed, nice: Number(group.split(' ').at(-1)) }));
  })`;

  it('is taken by a process with a session of its own', async () => {
    const { allowed, nice } = JSON.parse(
      (await run([process.execPath, '-e', source], bound)).stdout,
    );
    expect(nice).toBe(allowed ? -20 : 0);
  });

  it('is not given to those who happen to be in the same session: a shell, other tests', () => {
    const ours = readFileSync('/proc/self/autogroup', 'utf8');
    execFileSync(process.execPath, ['-e', source]);
    expect(readFileSync('/proc/self/autogroup', 'utf8')).toBe(ours);
  });
});

describe('the real-time class', () => {
  it('is left and entered again by whom another process sends there', async () => {
    const { mark } = await start('sleep', '60');
    // Without the right to it nothing changes, and that is what is answered.
    const allowed = setRealTime(mark.pid, true);
    expect(isRealTime(mark.pid)).toBe(allowed);
    expect(setRealTime(mark.pid, false)).toBe(true);
    expect(isRealTime(mark.pid)).toBe(false);
    await killGroup(mark, bound);
    await until(() => processStat(mark.pid) === null, { what: 'it is gone' });
    expect(setRealTime(mark.pid, false)).toBe(false);
  });

  it('is left again by everything that is started from it', async () => {
    const module = new URL('../../../src/linux/host/scheduling.ts', import.meta.url).href;
    const source = `import('${module}').then(async ({ enterRealTime, isRealTime }) => {
      const fs = require('fs');
      await fs.promises.stat('/'); // libuv makes its pool
      const { allowed, reason } = enterRealTime();
      const field = (thread, n) => {
        const stat = fs.readFileSync('/proc/self/task/' + thread + '/stat', 'utf8');
        return Number(stat.slice(stat.lastIndexOf(')') + 2).split(' ')[n - 3]);
      };
      const others = fs.readdirSync('/proc/self/task').filter((task) => task !== String(process.pid));
      const level = others.every((task) => field(task, 40) === field(process.pid, 40));
      const along = others.every((task) => field(task, 41) === 2);
      const child = require('child_process').spawnSync('cat', ['/proc/self/stat']).stdout;
      const policy = Number(String(child).split(' ')[40]);
      console.log(JSON.stringify({ allowed, reason, realTime: isRealTime(), policy, level, along }));
    })`;
    const { stdout } = await run([process.execPath, '-e', source], bound);
    const answer = JSON.parse(stdout);
    expect(answer.realTime).toBe(answer.allowed);
    expect(answer.policy).toBe(0);
    if (answer.allowed) expect(answer).toMatchObject({ level: true, along: true });
    if (!answer.allowed) expect(answer.reason).toMatch(/^E[A-Z]+$/);
  });
});

it('the newest process comes first, also after the pids have begun again', () => {
  expect(newestFirst([1, 1_002, 1_010, 999], 1_010)).toEqual([1_010, 1_002, 999, 1]);
  expect(newestFirst([301, 305, 32_000, 32_700], 310)).toEqual([305, 301, 32_700, 32_000]);
});
