/** A mail server on the image of a disk at one moment of its load: `mail-runner.ts` in namespaces of its own. */
import { chmodSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { afterAll, describe, expect, it } from 'vitest';
import { requireKernel } from '../../linux/support/kernel.ts';
import { MAIL_SERVER } from '../../tools/sandbox/needs.ts';
import { provide } from '../../tools/sandbox/packages.ts';
import { suiteScratch } from '../../tools/scratch.ts';
import { detachLoops, reportsOf, testEach } from '../support/namespaced.ts';

const RUNNER = fileURLToPath(new URL('../../tools/contract/mail-runner.ts', import.meta.url));
const TIMEOUT_MS = 120_000;

provide(MAIL_SERVER);
await requireKernel('namespaces', 'Btrfs');
const directory = suiteScratch('holdfast-mail-');
chmodSync(directory, 0o755);
const reports = await reportsOf(RUNNER, [directory], TIMEOUT_MS);

afterAll(() => detachLoops(directory));

describe('a mail server whose owner loses its power', () => {
  it('was tried, and so was the control', () => {
    expect(reports).toHaveLength(2);
  });

  testEach(reports);
});
