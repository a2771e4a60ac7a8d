/** The chapters of `support/full-disk-runner.ts`, in namespaces of its own: a data directory that runs full. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, describe, expect, test } from 'vitest';
import { requireKernel } from '../linux/support/kernel.ts';
import { reportsOf } from '../resources/support/namespaced.ts';

const RUNNER = fileURLToPath(new URL('./support/full-disk-runner.ts', import.meta.url));
const LIMIT_MS = 400_000;
const CHAPTERS = 4;

await requireKernel('namespaces', 'nf_tables');
const place = mkdtempSync(join(tmpdir(), 'holdfast-e2e-full-'));
afterAll(() => rmSync(place, { recursive: true, force: true }));
const reports = await reportsOf(RUNNER, [place], LIMIT_MS);

describe('an owner whose data directory runs full', () => {
  test('was watched to the end', () => {
    expect(reports.map(({ error }) => error)).toEqual(Array(CHAPTERS).fill(null));
  });

  test.each(reports)('$name', ({ error }) => {
    expect(error).toBeNull();
  });
});
