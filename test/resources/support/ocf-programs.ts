import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { requireKernel } from '../../linux/support/kernel.ts';
import { NGINX, OCF_AGENTS, POSTGRESQL } from '../../tools/sandbox/needs.ts';
import { provide } from '../../tools/sandbox/packages.ts';
import { suiteScratch } from '../../tools/scratch.ts';
import { detachLoops, reportsOf, testEach } from './namespaced.ts';

const RUNNER = join(import.meta.dirname, '../../tools/contract/ocf-runner.ts');
const TIMEOUT_MS = 400_000;

export async function describeOcfPrograms(form: 'short' | 'rest'): Promise<void> {
  provide({ ...OCF_AGENTS, ...NGINX, ...POSTGRESQL });
  await requireKernel('namespaces');
  const directory = suiteScratch('holdfast-ocf-programs-');
  const reports = await reportsOf(RUNNER, [directory, form], TIMEOUT_MS);

  afterAll(() => detachLoops(directory));

  describe('OCF agents of real programs', () => {
    it('were all asked', () => {
      const names = ['Filesystem', 'IPaddr2', 'pgsql', 'nginx'];
      const absent = names.filter((name) => !reports.some((report) => report.name.includes(name)));
      expect(absent).toEqual([]);
    });

    testEach(reports);
  });
}
