/** The demo as root is also a test: all its checks must pass, and its report must say so. */
import { execFileSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { expect } from 'vitest';
import type { DemoReport } from './scenario.ts';

const MAIN = fileURLToPath(new URL('main.ts', import.meta.url));
const LIMIT_MS = 400_000;

export function checkDemo(mode: 'native' | 'kernel'): void {
  const options = mode === 'kernel' ? ['--kernel'] : [];
  const output = execFileSync(process.execPath, [MAIN, ...options, '--patient', '--json'], {
    encoding: 'utf8',
    stdio: ['ignore', 'pipe', 'inherit'],
    timeout: LIMIT_MS,
  });
  const report = JSON.parse(output.trim().split('\n').at(-1) ?? '') as DemoReport;
  expect(report).toMatchObject({ ok: true, mode, lost: 0 });
  expect(report.acknowledged).toBeGreaterThan(0);
  expect(report.takeovers.map(({ cause }) => cause)).toEqual([
    'power-loss',
    'freeze',
    'switchover',
  ]);
  for (const { from, to } of report.takeovers) {
    expect(to.epoch).toBeGreaterThan(from.epoch);
    expect(to.node).not.toBe(from.node);
  }
}
