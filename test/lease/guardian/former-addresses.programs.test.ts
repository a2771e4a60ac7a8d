import { fileURLToPath } from 'node:url';
import { expect, it } from 'vitest';
import { requireKernel } from '../../linux/support/kernel.ts';
import { reportsOf, testEach } from '../../resources/support/namespaced.ts';
import { suiteScratch } from '../../tools/scratch.ts';

const RUNNER = fileURLToPath(
  new URL('../../tools/contract/former-address-runner.ts', import.meta.url),
);
const TIMEOUT_MS = 180_000;

await requireKernel('namespaces', 'nf_tables');
const directory = suiteScratch('holdfast-former-');
const reports = await reportsOf(RUNNER, [directory], TIMEOUT_MS);

it('all ways were tried', () => {
  expect(reports).toHaveLength(4);
});

testEach(reports);
