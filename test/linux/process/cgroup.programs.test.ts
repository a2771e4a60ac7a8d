/** Kills real cgroups. */
import { spawn } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { assertDefined } from '../../../src/lib/assert.ts';
import { monotonicClock as clock } from '../../../src/linux/clock.ts';
import {
  askToFreeze,
  cgroupBase,
  createCgroup,
  isPopulated,
  killCgroup,
} from '../../../src/linux/process/cgroup.ts';
import { requireKernel } from '../support/kernel.ts';

await requireKernel('control groups v2');
const base = assertDefined(await cgroupBase(), 'a place for control groups');
const bound = { clock, timeoutMs: 10_000 };

function aCgroup(...names: readonly string[]): string {
  const path = join(base, `holdfast-kill-${process.pid}`, ...names);
  createCgroup(path);
  onTestFinished(() => killCgroup(path, bound));
  return path;
}

function startIn(path: string): void {
  const { pid } = spawn('sleep', ['600'], { stdio: 'ignore' });
  writeFileSync(join(path, 'cgroup.procs'), String(pid));
}

it('a process that enters during the kill is killed too, as in the restart of a unit', async () => {
  const path = aCgroup();
  startIn(path);
  const entries = [() => startIn(path)];
  const after: typeof clock.after = (delayMs) => {
    entries.pop()?.();
    return clock.after(delayMs);
  };
  await killCgroup(path, { ...bound, clock: { now: () => clock.now(), after } });
  expect(isPopulated(path)).toBeNull();
});

it('a frozen control group that outlives its kill is thawed', async () => {
  const path = aCgroup();
  aCgroup('inner');
  askToFreeze(path);
  await killCgroup(path, bound);
  expect(readFileSync(join(path, 'cgroup.freeze'), 'utf8')).toBe('0\n');
});

it('a control group that is gone needs no freeze', () => {
  expect(() => askToFreeze(join(base, 'holdfast-gone'))).not.toThrow();
});
