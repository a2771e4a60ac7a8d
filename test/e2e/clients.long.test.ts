/** `clients-runner.ts` in namespaces of its own. */
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { requireKernel } from '../linux/support/kernel.ts';
import { reportsOf } from '../resources/support/namespaced.ts';
import { suiteScratch } from '../tools/scratch.ts';

const RUNNER = join(import.meta.dirname, 'support/clients-runner.ts');
const timeout = 600_000;
const place = suiteScratch('holdfast-e2e-clients-');

it('clients follow a group without a disk, over IPv4 and IPv6', { timeout }, async () => {
  await requireKernel('namespaces', 'nf_tables');
  const reports = await reportsOf(RUNNER, [place], timeout);
  expect(reports.map(({ error }) => error)).toEqual(Array(3).fill(null));
});
