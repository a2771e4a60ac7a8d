import { execFileSync, spawn } from 'node:child_process';
import { expect, it, onTestFinished } from 'vitest';
import { textOf } from '../../../src/linux/kernel-files.ts';
import { runInBackground } from '../../../src/linux/process/background.ts';
import { scratch } from '../../tools/scratch.ts';
import { until } from '../../tools/until.ts';
import { isAlive } from '../support/alive.ts';

const timeoutMs = 60_000;

/** A command with a child that would run for a minute. */
function sleeper() {
  const file = `${scratch('background-')}/pid`;
  const argv = ['sh', '-c', 'sleep 60 & echo $! > "$0"; wait', file];
  return { argv, childPid: () => until(() => Number(textOf(file)) || null) };
}

it('returns the exit status', async () => {
  const { signal } = new AbortController();
  expect(await runInBackground(['sh', '-c', 'exit 7'], { signal, timeoutMs })).toBe(7);
});

it('gives the children of a command a low I/O priority, and kills them at an abort', async () => {
  const { argv, childPid } = sleeper();
  const stop = new AbortController();
  const running = runInBackground(argv, { signal: stop.signal, timeoutMs });
  const pid = await childPid();
  const priority = execFileSync('ionice', ['-p', `${pid}`], { encoding: 'utf8' });
  stop.abort('stopping');
  await expect(running).rejects.toBe('stopping');
  expect(priority).toBe('best-effort: prio 7\n');
  await until(() => !isAlive(pid));
});

it('kills them when their daemon is killed', async () => {
  const { argv, childPid } = sleeper();
  const module = import.meta.resolve('../../../src/linux/process/background.ts');
  const script = `const { runInBackground } = await import('${module}');
    await runInBackground(${JSON.stringify(argv)}, { signal: new AbortController().signal, timeoutMs: ${timeoutMs} })`;
  const daemon = spawn(process.execPath, ['--input-type=module', '-e', script]);
  onTestFinished(() => void daemon.kill('SIGKILL'));
  const pid = await childPid();
  expect(isAlive(pid)).toBe(true);
  daemon.kill('SIGKILL');
  await until(() => !isAlive(pid));
});
