/** What the nodes of a running cluster tell an operator. */
import { expect, it, onTestFinished, vi } from 'vitest';
import { renderGroupsAlone } from '../../../src/cli/render/status.ts';
import { terminalOf } from '../../../src/cli/render/terminal.ts';
import { assertDefined } from '../../../src/lib/assert.ts';
import { entryText } from '../../../src/operator/explain/entry.ts';
import { whyGroup } from '../../../src/operator/explain/why.ts';
import { clusterStatus } from '../../../src/operator/status/status.ts';
import { whatIf } from '../../../src/operator/what-if/what-if.ts';
import { noProgram } from '../../../src/resources/outcome.ts';
import { snapshotOf } from '../../tools/simulation/checkers/answers.ts';
import { expectGuaranteesKept } from '../../tools/simulation/expect-promises.ts';
import { setMode } from '../../tools/simulation/faults/operators.ts';
import { ScenarioCluster } from '../../tools/simulation/scenario-cluster.ts';
import { scenarioScript } from '../../tools/simulation/scenarios.ts';

let cluster: ScenarioCluster;

const status = (node = 'node3') => clusterStatus(cluster.machine(node).runtime, '1');
const why = () => whyGroup(status(), cluster.history, 'g');
const history = () => cluster.history.map(entryText).join('\n');

async function start(failStart: string | null = null): Promise<void> {
  cluster = new ScenarioCluster({ nodes: 3, trusting: true });
  onTestFinished(() => cluster.end());
  for (const machine of cluster.machines) machine.illness.failStart = failStart;
  cluster.start();
  await cluster.clock.advance(3_000);
}

it('a new owner that serves does not say that the leader waits for it', async () => {
  await start();
  setMode(cluster.machine('node1'), { kind: 'node', node: 'node1' }, 'standby');
  const groups = [];
  for (let step = 0; step < 400; step++) {
    await cluster.clock.advance(5);
    groups.push(...cluster.machines.flatMap(({ name }) => status(name).groups));
  }
  const waits = groups
    .filter(({ local }) => local.state === 'serving')
    .map(({ wait }) => wait?.code);
  expect([...new Set(waits)]).toEqual([undefined]);
});

it('the history tells a reboot from a restart of the daemon', async () => {
  await start();
  cluster.machine('node2').killDaemon();
  cluster.machine('node2').start();
  await cluster.clock.advance(1_000);
  expect(history()).not.toContain('reboot');
  for (const machine of cluster.machines) machine.powerOff();
  for (const machine of cluster.machines) machine.powerOn();
  await cluster.clock.advance(3_000);
  expect(history().match(/is back after a reboot/g)).toHaveLength(3);
  expect(history()).toContain('OWNER_RESTARTED: the machine has rebooted');
  expect(JSON.stringify(why())).toContain('node1 is back after a reboot of its machine');
});

it('a new leader names no lag for a node that it has never reached', async () => {
  await start();
  const old = cluster.leader();
  old?.powerOff();
  await cluster.clock.advance(2_000);
  const unknown = status(cluster.leader()?.name).members.filter(({ lag }) => lag === null);
  expect(unknown.map(({ node }) => node)).toEqual([old?.name]);
});

it('each node says that a group in standby is stopped on purpose', async () => {
  await start();
  setMode(cluster.machine('node1'), { kind: 'group', group: 'g' }, 'standby');
  await cluster.clock.advance(1_000);
  for (const { name } of cluster.machines)
    expect(status(name).groups[0]?.why).toBe('GROUP_STANDBY: stopped on purpose');
  expect(history()).not.toMatch(/\bboot\b/);
});

it('status, why and history call a stopped group stopped, and say how to start it', async () => {
  await start();
  setMode(cluster.machine('node1'), { kind: 'group', group: 'g' }, 'standby');
  await cluster.clock.advance(1_000);
  const table = renderGroupsAlone(terminalOf({}, {}), status()).join('\n');
  expect(table).toMatch(/g is stopped -> holdfast start g$.*^g .* stopped$/ms);
  expect(why()?.answer).toEqual(['g is stopped on purpose; `holdfast start g` starts it.']);
  expect(history()).toMatch(/g was told to stop, by .*\(by a stop of the group\)/s);
  expect(table + JSON.stringify(why()) + history()).not.toMatch(/standby/i);
});

it('neither why nor plan promises a node to a group that fails everywhere', async () => {
  await start('app');
  expect(why()?.answer[0]).toMatch(/^g failed on all 3 nodes: MOUNT_FAILED: .*; next try in/);
  expect(JSON.stringify(why()) + history()).not.toMatch(/could take|\bboot\b/);
  expect(whatIf(snapshotOf(cluster.machine('node3').runtime), [])).toMatchObject({
    value: { steps: [], waiting: [{ code: 'GROUP_RESTS' }] },
  });
});

it('the answers stay true in a standby, a slow restart and an isolation', async () => {
  await expectGuaranteesKept(scenarioScript('tempting answers', 1));
});

it('status calls a second attempt at the first start a retry', async () => {
  await start('app');
  expect(status().groups[0]?.reason).toBe('retry');
});

it('each node names the program that a standby lacks', async () => {
  await start();
  expect(status().groups[0]?.reason).toBe('boot');
  const agent = cluster.machine('node2').runtime.world.agents.get('application');
  vi.spyOn(assertDefined(agent, 'an agent'), 'preflight').mockResolvedValue(noProgram('smbd'));
  await cluster.clock.advance(6_000);
  for (const { name } of cluster.machines) {
    const lines = renderGroupsAlone(terminalOf({}, {}), status(name));
    expect(lines.filter((line) => line.includes('smbd'))).toEqual([
      '  warning: node2 cannot take g: COMMAND_NOT_FOUND (smbd) -> holdfast why g',
    ]);
  }
  expect(JSON.stringify(why())).toContain('node2 cannot take g: COMMAND_NOT_FOUND (smbd)');
});

it('each node says why no other one takes the group of a dead owner', async () => {
  await start();
  const owner = cluster.machine(assertDefined(cluster.serving(), 'an owner'));
  const others = cluster.machines.filter((machine) => machine !== owner);
  for (const { illness } of others) illness.linkDown = true;
  await cluster.clock.advance(5_000);
  owner.powerOff();
  await cluster.clock.advance(5_000);
  for (const { name } of others)
    expect(status(name).groups[0]?.why).toMatch(/NO_ELIGIBLE_NODE: .*LINK_DOWN/);
});
