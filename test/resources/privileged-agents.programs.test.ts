import { fileURLToPath } from 'node:url';
import { afterAll, describe, expect, it } from 'vitest';
import { requireKernel } from '../linux/support/kernel.ts';
import { suiteScratch } from '../tools/scratch.ts';
import { detachLoops, reportsOf, testEach } from './support/namespaced.ts';

const RUNNER = fileURLToPath(
  new URL('../tools/contract/resource-agent-runner.ts', import.meta.url),
);
const TIMEOUT_MS = 300_000;

await requireKernel('namespaces', 'nf_tables', 'XFS', 'Btrfs');
const directory = suiteScratch('holdfast-agents-');
const reports = await reportsOf(RUNNER, [directory], TIMEOUT_MS);

afterAll(() => detachLoops(directory));

describe('agents on real devices', () => {
  it('were all asked', () => {
    expect(reports.length).toBeGreaterThan(80);
  });

  testEach(reports);
});
