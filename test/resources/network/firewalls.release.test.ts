/** `firewall-programs-runner.ts` in namespaces of its own. */
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { requireKernel } from '../../linux/support/kernel.ts';
import { ENGINES, FIREWALLS } from '../../tools/sandbox/needs.ts';
import { provide } from '../../tools/sandbox/packages.ts';
import { reportsOf } from '../support/namespaced.ts';

const RUNNER = join(import.meta.dirname, '../../tools/contract/firewall-programs-runner.ts');
const OWN_PROCESSES = ['--pid', '--fork', '--kill-child', '--mount-proc'];
const timeout = 600_000;

await requireKernel('namespaces', 'nf_tables');
provide({ ...FIREWALLS, ...ENGINES.docker });

it.for([
  ['firewalld', 8],
  ['ufw', 8],
  ['docker', 3],
] as const)('floating addresses work beside %s', { timeout }, async ([name, clauses]) => {
  const reports = await reportsOf(RUNNER, [name], timeout, OWN_PROCESSES);
  expect(reports.map(({ error }) => error)).toEqual(Array(clauses).fill(null));
});
