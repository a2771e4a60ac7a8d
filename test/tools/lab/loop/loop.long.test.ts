/** Drawn faults on two servers, and with the services that `.ci/run` leaves out. */
import { expect, it } from 'vitest';
import { chaos, LIMIT } from '../result-of.ts';

it.for([
  '--setup two-servers --workload redis,redis',
  '--setup two-disks --workload mariadb,nginx',
  '--workload samba,opensmtpd',
  '--workload pgbench --hiccup-pairs',
  '--setup mirror',
  '--setup growing --workload pgbench --faults grow,edit,apply,power-loss,daemon-kill,isolate',
])('two minutes of faults find no violation: %s', LIMIT, async (site, { signal }) => {
  const result = await chaos(`${site} --seed 1 --minutes 2`, signal);
  expect(result).toMatchObject({ ok: true, findings: [] });
});
