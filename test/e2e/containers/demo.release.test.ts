/** The demo in the image, as docs/install/packages.md runs it. */
import { execFileSync } from 'node:child_process';
import { test } from 'vitest';
import { DEMO_LIMIT_MS, expectGoodReport } from '../../tools/demo/check-demo.ts';
import { IMAGE } from './engine/images.ts';

test('the image runs the demo without a network', { timeout: DEMO_LIMIT_MS }, () => {
  const run = [
    'run',
    '--rm',
    '--network',
    'none',
    IMAGE,
    'holdfast',
    'demo',
    '--json',
    '--patient',
  ];
  expectGoodReport(execFileSync('docker', run, { encoding: 'utf8', timeout: DEMO_LIMIT_MS }));
});
