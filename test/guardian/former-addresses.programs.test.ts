/**
 * Runs `former-address-runner.ts` in namespaces of its own, and makes a test of each line of its report: the
 * rules that silence an address go when the address has gone.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, expect, it } from 'vitest';
import { reportsOf } from '../resources/support/namespaced.ts';
import { noNetworks } from '../system/support/privilege.ts';

const RUNNER = fileURLToPath(new URL('../contract/former-address-runner.ts', import.meta.url));
const TIMEOUT_MS = 180_000;

const directory = mkdtempSync(join(tmpdir(), 'holdfast-former-'));
const reports = noNetworks === null ? await reportsOf(RUNNER, [directory], TIMEOUT_MS) : [];

afterAll(() => rmSync(directory, { recursive: true, force: true }));

it.skipIf(noNetworks !== null)('all ways were tried', () => {
  expect(reports).toHaveLength(4);
});

it.skipIf(noNetworks !== null).each(reports)('$name', ({ error }) => {
  expect(error).toBeNull();
});
