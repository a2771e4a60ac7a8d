/** The scenarios of `full-disk-runner.ts`, each on a small file system that only it sees. */
import { realpathSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { describe, expect, test } from 'vitest';
import { requireKernel } from '../../../linux/support/kernel.ts';
import { reportsOf, testEach } from '../../../resources/support/namespaced.ts';
import { STRACE } from '../../../tools/sandbox/needs.ts';
import { provide } from '../../../tools/sandbox/packages.ts';
import { suiteScratch } from '../../../tools/scratch.ts';

const RUNNER = fileURLToPath(new URL('./full-disk-runner.ts', import.meta.url));
const LIMIT_MS = 300_000;
const STORIES = 9;

provide(STRACE);
await requireKernel('namespaces');

const place = realpathSync(suiteScratch('holdfast-full-disk-'));
const reports = await reportsOf(RUNNER, [place], LIMIT_MS);

describe('a log on a disk that something else fills', () => {
  test('was tried in all stories', () => {
    expect(reports).toHaveLength(STORIES);
  });

  testEach(reports);
});
