import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { requireKernel } from '../../linux/support/kernel.ts';
import { scratch } from '../../tools/scratch.ts';
import { detachLoops, reportsOf } from '../support/namespaced.ts';

const RUNNER = join(import.meta.dirname, '../../tools/contract/blink-runner.ts');
const timeout = 200_000;

it('what has vanished is put back', { timeout }, async () => {
  await requireKernel('namespaces', 'nf_tables');
  const directory = scratch('holdfast-blink-');
  onTestFinished(() => {
    detachLoops(directory);
  });
  const reports = await reportsOf(RUNNER, [directory], timeout);
  expect(reports.filter(({ error }) => error !== null)).toEqual([]);
  expect(reports).toHaveLength(8);
});
