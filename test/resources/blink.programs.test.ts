/** Repairs in place, on real devices: `blink-runner.ts` in namespaces of its own. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { requireKernel } from '../linux/support/kernel.ts';
import { detachLoops, reportsOf } from './support/namespaced.ts';

const RUNNER = join(import.meta.dirname, '../tools/contract/blink-runner.ts');
const timeout = 200_000;

it('what has vanished is put back', { timeout }, async () => {
  await requireKernel('namespaces', 'nf_tables');
  const directory = mkdtempSync(join(tmpdir(), 'holdfast-blink-'));
  onTestFinished(() => {
    detachLoops(directory);
    rmSync(directory, { recursive: true, force: true });
  });
  const reports = await reportsOf(RUNNER, [directory], timeout);
  expect(reports.filter(({ error }) => error !== null)).toEqual([]);
  expect(reports).toHaveLength(7);
});
