/** A switch port loses the clients' VLAN, or isolates its node, in a whole cluster on a virtual clock. */
import { describe, expect, it } from 'vitest';
import type { GroupDefinition, ResourceDefinition } from '../../src/cluster/definition.ts';
import { DEFAULT_POLICY } from '../../src/cluster/policy.ts';
import { whyGroup } from '../../src/operator/explain/why.ts';
import { clusterStatus } from '../../src/operator/status/status.ts';
import type { Illness } from '../tools/simulation/agents.ts';
import { startChecked } from '../tools/simulation/expect-promises.ts';
import { ScenarioCluster } from '../tools/simulation/scenario-cluster.ts';
import { groupNamed } from './a-group.ts';

const ALL = ['node1', 'node2', 'node3'];
const GROUP = groupNamed('g', ALL);
const FAILS_BACK: GroupDefinition = { ...GROUP, policy: { ...DEFAULT_POLICY, failback: 'now' } };
/** More than twice the time of a move. */
const LONG_MS = 50_000;
const rarelyMonitored = (resource: ResourceDefinition) => ({
  ...resource,
  monitorIntervalMs: 10_000,
});
let cluster: ScenarioCluster;

function create(nodes = 3, groups = [GROUP]): void {
  cluster = new ScenarioCluster({ nodes, groups, leaseMs: 6_000, trusting: true, hellos: true });
}

async function start(): Promise<void> {
  startChecked(cluster);
  await until(() => cluster.serving() === 'node1');
  await cluster.clock.advance(6_000);
}

function strike(nodes: readonly string[], change: Partial<Illness>): void {
  for (const machine of nodes.map((node) => cluster.machine(node)))
    machine.illness = { ...machine.illness, ...change };
}

async function until(holds: () => boolean, limitMs = 30_000): Promise<void> {
  for (let ms = 0; ms < limitMs && !holds(); ms += 250) await cluster.clock.advance(250);
  expect(holds(), cluster.story()).toBe(true);
}

const status = (node = 'node2') => clusterStatus(cluster.machine(node).runtime, '1');
const alerts = () => status().verdict.dangers.map(({ text }) => text);
const state = () => cluster.machine('node2').driver.replica.state;
const why = (node?: string) => JSON.stringify(whyGroup(status(node), state().history, 'g'));

/** Returns every line that `status` has shown meanwhile. */
async function staysOnNode1(): Promise<readonly string[]> {
  const lines = new Set<string>();
  for (let ms = 0; ms < LONG_MS; ms += 500) {
    await cluster.clock.advance(500);
    lines.add(status().verdict.line);
  }
  expect(state().groups['g']).toMatchObject({ owner: 'node1', epoch: 1, phase: 'serving' });
  return [...lines];
}

it.each([
  ['never had', 0],
  ['has lost', 20_000],
])('a slow failover avoids a standby that %s the VLAN', async (_, hadForMs) => {
  create(3, [{ ...GROUP, policy: { ...DEFAULT_POLICY, waitsForLease: true } }]);
  strike(['node2'], { vlanMissing: hadForMs === 0 });
  await start();
  await cluster.clock.advance(hadForMs);
  strike(['node2'], { vlanMissing: true });
  await cluster.clock.advance(20_000);
  cluster.machine('node1').powerOff();
  await until(() => cluster.serving() === 'node3');
  await cluster.clock.advance(LONG_MS);
  expect(state().groups['g']?.epoch).toBe(2);
  expect(alerts()).toContain('g may not work on node2: CLIENT_NETWORK_SILENT');
});

describe('an owner without the VLAN', () => {
  it('is named by every node, loses its group, and gets it back only with the VLAN', async () => {
    create(3, [FAILS_BACK]);
    await start();
    strike(['node1'], { vlanMissing: true });
    await until(() => ALL.every((node) => status(node).groups[0]?.served === false), 11_000);
    for (const node of ALL) {
      expect(status(node).verdict.dangers[0]).toMatchObject({
        level: 'critical',
        text: "g is not served: node1 is cut off from the clients' network",
      });
      expect(why(node)).toContain('the group moves if node2 stays eligible for 10.0 s');
      expect(why(node)).toContain("VLANs of the node's switch port");
    }
    await until(() => cluster.serving() === 'node2');
    await cluster.clock.advance(LONG_MS);
    expect(state().groups['g']).toMatchObject({ owner: 'node2', epoch: 2, reason: 'move' });
    expect(status().verdict.line).toBe('served; g may not work on node1: CLIENT_NETWORK_SILENT');

    cluster.machine('node1').powerOff();
    await cluster.clock.advance(10_000);
    cluster.machine('node1').powerOn();
    await cluster.clock.advance(LONG_MS);
    expect(state().groups['g']?.epoch).toBe(2);

    strike(['node1'], { vlanMissing: false });
    await until(() => cluster.serving() === 'node1');
  });

  it('loses its group also if it never had the VLAN', async () => {
    create();
    strike(['node1'], { vlanMissing: true });
    await start();
    await until(() => cluster.serving() === 'node2');
  });

  it('gives its group only to a node that reaches another one', async () => {
    create(4);
    await start();
    strike(['node1', 'node2'], { vlanMissing: true });
    await until(() => cluster.serving() === 'node3');
    expect(state().groups['g']?.epoch).toBe(2);
  });

  it('keeps its group if no node that reaches another one may take it', async () => {
    create(4, [{ ...GROUP, policy: { ...DEFAULT_POLICY, never: ['node4'] } }]);
    await start();
    const agent = cluster.machine('node3').runtime.world.agents.get('floating-ip');
    if (agent) agent.preflight = async () => ({ status: 1, code: 'RESOURCE_HELD', detail: '' });
    strike(['node1', 'node2'], { vlanMissing: true });
    expect((await staysOnNode1()).at(-1)).toMatch(/^not served/);
  });

  it('loses all of many groups', async () => {
    const names = Array.from({ length: 34 }, (_, at) => (at === 0 ? 'g' : `g${at}`));
    create(
      3,
      names.map((group) => ({
        ...GROUP,
        group,
        resources: groupNamed(group, ALL).resources.map(rarelyMonitored),
      })),
    );
    await start();
    strike(['node1'], { vlanMissing: true });
    await until(() => names.every((name) => cluster.serving(name) === 'node2'));
  });

  it('keeps its group if the VLAN is back after 14 s', async () => {
    create();
    await start();
    strike(['node1'], { vlanMissing: true });
    await cluster.clock.advance(14_000);
    strike(['node1'], { vlanMissing: false });
    expect((await staysOnNode1()).at(-1)).toBe('served');
  });
});

it('a failover passes over a standby without the VLAN', async () => {
  create();
  await start();
  strike(['node2'], { vlanMissing: true });
  await until(() => status().verdict.line.includes('may not work on node2: CLIENT_NETWORK_SILENT'));
  cluster.machine('node1').powerOff();
  await until(() => cluster.serving() === 'node3');
});

describe('nodes that cannot tell who is at fault warn, and move nothing', () => {
  it.each([
    ['two servers', 2, ['node1']],
    ['all ports lose the VLAN', 3, ALL],
    ['both standbys lose it', 3, ['node2', 'node3']],
  ])('%s', async (_, nodes, ports) => {
    create(nodes);
    await start();
    strike(ports, { vlanMissing: true });
    const lines = await staysOnNode1();
    expect(lines.filter((line) => !line.startsWith('served'))).toEqual([]);
    expect(alerts()).toContain('clients may not reach g on node1: CLIENT_NETWORK_SILENT');
    expect(why()).toContain('cannot tell which of them is at fault');
    strike(ports, { vlanMissing: false });
    await until(() => !alerts().join().includes('CLIENT_NETWORK_SILENT'), 5_000);
  });
});

it('an owner that clients still reach keeps its group, although only the others are linked', async () => {
  create();
  await start();
  strike(['node1'], { portIsolated: true });
  const lines = await staysOnNode1();
  expect(lines.filter((line) => !line.startsWith('served'))).toEqual([]);
  expect(alerts()).toEqual(['clients may not reach g on node1: CLIENT_NETWORK_SILENT']);
});

describe('nothing moves and nothing warns', () => {
  it('while a flood hides the hellos and the clients from the owner', async () => {
    create();
    await start();
    strike(['node1'], { isFlooded: true });
    await staysOnNode1();
    expect(alerts()).toContain(
      "node1 cannot check the clients' network of g: CLIENT_NETWORK_FLOODED",
    );
    strike(['node1'], { isFlooded: false });
    await until(() => status().verdict.line === 'served', 5_000);
  });

  it.each([
    ['all ports', ALL],
    ["the owner's port", ['node1']],
  ])('behind a switch that has always isolated %s', async (_, ports) => {
    create();
    strike(ports, { portIsolated: true });
    await start();
    expect(await staysOnNode1()).toEqual(['served']);
  });

  it('if the owner sends no hellos', async () => {
    create();
    startChecked(cluster);
    const agent = cluster.machine('node1').runtime.world.agents.get('floating-ip');
    Object.assign(agent ?? {}, { clientPlace: undefined });
    await until(() => cluster.serving() === 'node1');
    await cluster.clock.advance(6_000);
    expect(await staysOnNode1()).toEqual(['served']);
  });
});
