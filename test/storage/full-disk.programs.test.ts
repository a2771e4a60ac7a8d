/** The stories of `full-disk-runner.ts`, each on a small file system that only it sees. */
import { mkdtempSync, realpathSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, describe, expect, test } from 'vitest';
import { reportsOf } from '../resources/support/namespaced.ts';
import { STRACE } from '../sandbox/needs.ts';
import { provide } from '../sandbox/packages.ts';
import { requireKernel } from '../system/support/kernel.ts';

const RUNNER = fileURLToPath(new URL('./full-disk-runner.ts', import.meta.url));
const LIMIT_MS = 300_000;
const STORIES = 9;

provide(STRACE);
await requireKernel('namespaces');

const place = realpathSync(mkdtempSync(join(tmpdir(), 'holdfast-full-disk-')));
afterAll(() => rmSync(place, { recursive: true, force: true }));
const reports = await reportsOf(RUNNER, [place], LIMIT_MS);

describe('a log on a disk that something else fills', () => {
  test('was tried in all stories', () => {
    expect(reports).toHaveLength(STORIES);
  });

  test.each(reports)('$name', ({ error }) => {
    expect(error).toBeNull();
  });
});
