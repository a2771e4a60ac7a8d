/** `wrong-mtu-runner.ts` in namespaces of its own. */
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { requireKernel } from '../linux/support/kernel.ts';
import { reportsOf } from '../resources/support/namespaced.ts';
import { suiteScratch } from '../tools/scratch.ts';

const RUNNER = join(import.meta.dirname, 'support/wrong-mtu-runner.ts');
const timeout = 600_000;
const place = suiteScratch('holdfast-e2e-mtu-');

it('an interconnect with a wrong MTU is named, and costs nothing', { timeout }, async () => {
  await requireKernel('namespaces');
  const reports = await reportsOf(RUNNER, [place], timeout);
  expect(reports.map(({ error }) => error)).toEqual(Array(6).fill(null));
});
