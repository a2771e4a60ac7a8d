import { fileURLToPath } from 'node:url';
import { describe, expect, test } from 'vitest';
import { requireKernel } from '../linux/support/kernel.ts';
import { reportsOf, testEach } from '../resources/support/namespaced.ts';
import { suiteScratch } from '../tools/scratch.ts';

const RUNNER = fileURLToPath(new URL('./support/full-disk-runner.ts', import.meta.url));
const LIMIT_MS = 400_000;
const CHAPTERS = 4;

await requireKernel('namespaces', 'nf_tables');
const place = suiteScratch('holdfast-e2e-full-');
const reports = await reportsOf(RUNNER, [place], LIMIT_MS);

describe('an owner whose data directory runs full', () => {
  test('was watched to the end', () => {
    expect(reports.map(({ error }) => error)).toEqual(Array(CHAPTERS).fill(null));
  });

  testEach(reports);
});
