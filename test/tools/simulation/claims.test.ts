/** A thing belongs to one group. `controls.suite.ts` has the negative control. */
import { expect, it } from 'vitest';
import { assertDefined } from '../../../src/lib/assert.ts';
import { Cluster } from './cluster.ts';
import { expectGuaranteesKept, startChecked } from './expect-promises.ts';
import { rivalDefinition } from './faults/claims.ts';
import { scenarioScript } from './scenarios.ts';

it('each variant of the fault is refused for its claim, and for no other reason', async () => {
  const cluster = new Cluster(scenarioScript('rival groups', 2).setting);
  startChecked(cluster);
  const isServed = () => cluster.clients.every(({ servedBy }) => servedBy !== null);
  expect(await cluster.clock.until(isServed, 10_000)).toBe(true);
  const machine = cluster.machine('node3');
  const refusals: string[] = [];
  for (let amount = 0; amount < 6; amount += 1) {
    const command = rivalDefinition({ cluster, machine, other: machine, group: 'g', amount });
    const answer = machine.runtime.submit(assertDefined(command, 'a definition'), 100);
    await cluster.clock.advance(100);
    const outcome = await answer;
    if (outcome?.ok === false) refusals.push(outcome.detail);
  }
  expect(refusals).toEqual([
    'group rival: disk naa.g is already used by group g',
    'group h: mount point /srv/g is already used by group g',
    'group rival: IP address 10.3.0.1 is already used by group g',
    'group h: disk naa.g is already used by group g',
    'group rival: mount point /srv/g is already used by group g',
    'group h: IP address 10.3.0.1 is already used by group g',
  ]);
});

it('no rival gets a claim while leaders change and nodes fail', async () => {
  const { faults } = await expectGuaranteesKept(scenarioScript('rival groups', 1));
  expect(Object.keys(faults)).toEqual(
    expect.arrayContaining(['claim-taken', 'leadership-transfer']),
  );
});
