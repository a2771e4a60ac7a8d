/**
 * PostgreSQL on the image of a disk at one moment of pgbench's load, served again by the agents:
 * `crash-runner.ts` in namespaces of its own.
 */
import { chmodSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { afterAll, describe, expect, it } from 'vitest';
import { requireKernel } from '../../linux/support/kernel.ts';
import { POSTGRESQL } from '../../tools/sandbox/needs.ts';
import { provide } from '../../tools/sandbox/packages.ts';
import { suiteScratch } from '../../tools/scratch.ts';
import { detachLoops, reportsOf, testEach } from '../support/namespaced.ts';

const RUNNER = fileURLToPath(new URL('../../tools/contract/crash-runner.ts', import.meta.url));
const TIMEOUT_MS = 300_000;

provide(POSTGRESQL);
await requireKernel('namespaces', 'Btrfs');
const directory = suiteScratch('holdfast-crash-');
chmodSync(directory, 0o755);
const reports = await reportsOf(RUNNER, [directory], TIMEOUT_MS);

afterAll(() => detachLoops(directory));

describe('on the image of a disk as a power loss leaves it', () => {
  it('something was tried', () => {
    expect(reports.length).toBeGreaterThan(0);
  });

  testEach(reports);
});
