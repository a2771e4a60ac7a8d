/** An edit during the short wait, while the old owner hangs and still answers on its address. */
import { expect, it, onTestFinished } from 'vitest';
import { changesFor } from '../../src/cluster/wanted/wanted.ts';
import { assertDefined } from '../../src/lib/assert.ts';
import { changed, resource } from '../owner/a-run.ts';
import { ScenarioCluster } from '../tools/simulation/scenario-cluster.ts';
import { groupNamed } from './a-group.ts';

const GROUP = groupNamed('g', ['node4', 'node2']);
const BROKEN = {
  ...resource('broken', 'application', ['data']),
  parameters: { readiness: 'typo' },
};
const WITHOUT_ADDRESS = [...changed(GROUP.resources, 'app', { needs: ['data'] }), BROKEN].filter(
  ({ name }) => name !== 'ip',
);

it('the probes go on for an address that the edit removes, because a rollback brings it back', async () => {
  const options = { nodes: 5, pulse: true, leaseMs: 6_000, groups: [GROUP], trusting: true };
  const cluster = new ScenarioCluster(options);
  onTestFinished(() => cluster.end());
  cluster.start();
  await cluster.clock.advance(2_500);
  const { driver, runtime } = assertDefined(cluster.machine('node5').daemon, 'a daemon');
  const group = () => assertDefined(driver.replica.state.groups['g'], 'g');
  const edit = async () => {
    const { revision } = group();
    const groups = [{ ...GROUP, resources: WITHOUT_ADDRESS }];
    const wanted = { groups, gone: [], capacities: {}, prune: false };
    for (const { command } of changesFor(driver.replica.state, wanted, 'test'))
      void runtime.submit(command, 1_000);
    await cluster.clock.until(() => group().revision > revision, 1_000);
  };

  // The failover rolls the first edit back, and the operator repeats it.
  cluster.machine('node4').stopDaemon();
  await edit();
  for (const over of ['ic1', 'ic2']) cluster.cut('node4', over, true);
  await cluster.clock.advance(1_000);
  await edit();
  await cluster.clock.advance(8_000);

  expect(group().failedEdit).toMatchObject({ isRolledBack: true });
  expect(cluster.answering('g').map(({ name }) => name)).toEqual(['node2']);
  expect(cluster.violations, cluster.story()).toEqual([]);
});
