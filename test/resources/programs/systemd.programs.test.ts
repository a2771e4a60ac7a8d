import { fileURLToPath } from 'node:url';
import { describe, expect, it } from 'vitest';
import { requireKernel } from '../../linux/support/kernel.ts';
import { SYSTEMD } from '../../tools/sandbox/needs.ts';
import { provide } from '../../tools/sandbox/packages.ts';
import { suiteScratch } from '../../tools/scratch.ts';
import { reportsOf, testEach } from '../support/namespaced.ts';

const RUNNER = fileURLToPath(new URL('../../tools/contract/systemd-runner.ts', import.meta.url));
const PRIVATE_PROCESSES = ['--pid', '--fork', '--kill-child', '--mount-proc'];

provide(SYSTEMD);
await requireKernel('namespaces', 'control groups v2');
const directory = suiteScratch('holdfast-systemd-');
const reports = await reportsOf(RUNNER, [directory], 240_000, PRIVATE_PROCESSES);

describe('units of systemd', () => {
  it('were all asked', () => {
    expect(reports.length).toBeGreaterThan(22);
  });

  testEach(reports);
});
