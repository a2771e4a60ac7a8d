/** Real firewalls against a real client: `firewall-runner.ts` in namespaces of its own. */
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { requireKernel } from '../../linux/support/kernel.ts';
import { reportsOf } from '../support/namespaced.ts';

const RUNNER = join(import.meta.dirname, '../../tools/contract/firewall-runner.ts');
const timeout = 200_000;

it('a firewall is named if it keeps the client out, and only then', { timeout }, async () => {
  await requireKernel('namespaces', 'nf_tables');
  const reports = await reportsOf(RUNNER, [], timeout);
  expect(reports.filter(({ error }) => error !== null)).toEqual([]);
  expect(reports).toHaveLength(16);
});
