/** The stories of `full-disk-runner.ts`, each on a small file system that only it sees. */
import { mkdtempSync, realpathSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, describe, expect, test } from 'vitest';
import { reportsOf } from '../resources/support/namespaced.ts';
import { whyNotInstalled } from '../system/support/debian.ts';
import { noNetworks } from '../system/support/privilege.ts';

const RUNNER = fileURLToPath(new URL('./full-disk-runner.ts', import.meta.url));
const LIMIT_MS = 300_000;
const STORIES = 9;

const reason = noNetworks ?? whyNotInstalled({ file: '/usr/bin/strace', packages: ['strace'] });
if (reason !== null) process.stderr.write(`logs on a full disk are skipped: ${reason}\n`);

const place = realpathSync(mkdtempSync(join(tmpdir(), 'holdfast-full-disk-')));
afterAll(() => rmSync(place, { recursive: true, force: true }));
const reports = reason === null ? await reportsOf(RUNNER, [place], LIMIT_MS) : [];

describe.skipIf(reason !== null)('a log on a disk that something else fills', () => {
  test('was tried in all stories', () => {
    expect(reports).toHaveLength(STORIES);
  });

  test.each(reports)('$name', ({ error }) => {
    expect(error).toBeNull();
  });
});
