/** The demo is also a test: all its checks must pass, and its report must say so. */
import { execFileSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { expect } from 'vitest';
import type { DemoReport } from '../../../src/demo/scenario.ts';

const MAIN = fileURLToPath(new URL('main.ts', import.meta.url));
export const DEMO_LIMIT_MS = 400_000;

/** `output` is what the demo has printed with `--json`. */
export function expectGoodReport(output: string, mode: DemoReport['mode'] = 'embedded'): void {
  const report = JSON.parse(output.trim().split('\n').at(-1) ?? '') as DemoReport;
  const faults = mode === 'embedded' ? ['daemon-kill', 'pause'] : ['power-loss', 'freeze'];
  expect(report).toMatchObject({ ok: true, mode, lost: 0 });
  expect(report.acknowledged).toBeGreaterThan(0);
  expect(report.failovers).toEqual(report.takeovers.slice(0, 2));
  expect(report.takeovers.map(({ cause }) => cause)).toEqual([...faults, 'switchover']);
  for (const { from, to, acked, lost } of report.takeovers) {
    expect(to.epoch).toBeGreaterThan(from.epoch);
    expect(to.node).not.toBe(from.node);
    expect(acked).toBeGreaterThan(0);
    expect(lost).toBe(0);
  }
}

export function checkDemo(mode: 'native' | 'kernel'): void {
  const options = mode === 'kernel' ? ['--kernel'] : [];
  const output = execFileSync(process.execPath, [MAIN, ...options, '--patient', '--json'], {
    encoding: 'utf8',
    stdio: ['ignore', 'pipe', 'inherit'],
    timeout: DEMO_LIMIT_MS,
  });
  expectGoodReport(output, mode);
}
