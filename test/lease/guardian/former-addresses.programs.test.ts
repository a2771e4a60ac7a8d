/**
 * Runs `former-address-runner.ts` in namespaces of its own, and makes a test of each line of its report: the
 * rules that silence an address go when the address has gone.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, expect, it } from 'vitest';
import { requireKernel } from '../../linux/support/kernel.ts';
import { reportsOf } from '../../resources/support/namespaced.ts';

const RUNNER = fileURLToPath(
  new URL('../../tools/contract/former-address-runner.ts', import.meta.url),
);
const TIMEOUT_MS = 180_000;

await requireKernel('namespaces', 'nf_tables');
const directory = mkdtempSync(join(tmpdir(), 'holdfast-former-'));
const reports = await reportsOf(RUNNER, [directory], TIMEOUT_MS);

afterAll(() => rmSync(directory, { recursive: true, force: true }));

it('all ways were tried', () => {
  expect(reports).toHaveLength(4);
});

it.each(reports)('$name', ({ error }) => {
  expect(error).toBeNull();
});
