/** `start`, `stop`, `restart` and `delete` in a whole cluster. The checkers watch each scenario. */
import { beforeEach, expect, it } from 'vitest';
import { assertDefined } from '../../../src/lib/assert.ts';
import type { OperatorView } from '../../../src/operator/operator-view.ts';
import { Cluster } from './cluster.ts';
import { startChecked } from './expect-promises.ts';
import { operatorOn } from './faults/group-verbs.ts';
import { scenarioScript } from './scenarios.ts';

let cluster: Cluster;

const pass = (ms: number) => cluster.clock.advance(ms);
const answering = () => cluster.answering('g').map(({ name }) => name);
const stateOn = (node: string) =>
  assertDefined(cluster.machine(node).daemon, 'a daemon').driver.replica.state;

/** Returns as soon as the node has answered. */
async function command(node: string, give: (operator: OperatorView) => Promise<unknown>) {
  let isAnswered = false;
  const answer = give(assertDefined(operatorOn(cluster.machine(node)), 'a daemon'));
  const noteAnswer = () => {
    isAnswered = true;
  };
  answer.then(noteAnswer, noteAnswer);
  await cluster.clock.until(() => isAnswered, 20_000);
  return await answer;
}

beforeEach(async () => {
  cluster = new Cluster(scenarioScript('silenced extensions', 2).setting);
  startChecked(cluster);
  await pass(2_500);
  expect(answering()).toEqual(['node1']);
});

it('a group stops, starts, restarts on its node, and is deleted', async () => {
  await command('node2', (operator) => operator.stopGroup({ group: 'g' }, 'ada'));
  await pass(1_500);
  expect(answering()).toEqual([]);
  await command('node2', (operator) => operator.startGroup({ group: 'g' }, 'ada'));
  await pass(2_500);
  const [owner] = answering();
  await command('node2', (operator) => operator.restartGroup({ group: 'g' }, 'ada'));
  await pass(2_500);
  expect(stateOn('node2').groups['g']).toMatchObject({ epoch: 3, reason: 'restart', owner });
  expect(answering()).toEqual([owner]);
  await command('node2', (operator) => operator.deleteGroup({ group: 'g' }, 'ada'));
  expect([stateOn('node2').groups, answering()]).toEqual([{}, []]);
});

it.each(['node1', 'node2', 'node3'])(
  'a restart ends with a served group although %s dies in the middle',
  async (victim) => {
    await command('node2', (operator) => operator.restartGroup({ group: 'g' }, 'ada'));
    cluster.machine(victim).powerOff();
    await pass(5_000);
    const survivor = victim === 'node1' ? 'node2' : 'node1';
    expect(stateOn(survivor).groups['g']?.epoch).toBeGreaterThan(1);
    expect(answering()).toHaveLength(1);
  },
);

it('without a majority, a stop says that it has changed nothing', async () => {
  cluster.machine('node1').powerOff();
  cluster.machine('node3').powerOff();
  await expect(
    command('node2', (operator) => operator.stopGroup({ group: 'g' }, 'ada')),
  ).rejects.toMatchObject({
    code: 'NO_QUORUM',
    context: { detail: 'the command has changed nothing' },
  });
});
