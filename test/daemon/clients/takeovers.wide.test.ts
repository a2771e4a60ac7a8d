/** What TCP clients see of a takeover, in a whole cluster on a virtual clock. No client here repeats its SYN. */
import { describe, expect, it, vi } from 'vitest';
import type { GroupDefinition, Parameter } from '../../../src/cluster/definition.ts';
import { BEGIN_WITHIN_MS } from '../../../src/daemon/clients/io/client-holds.ts';
import { MOST_CHANGES, MOST_RELAYED_SYNS } from '../../../src/mesh/control.ts';
import type { Illness } from '../../tools/simulation/agents.ts';
import { startChecked } from '../../tools/simulation/expect-promises.ts';
import { faultNamed } from '../../tools/simulation/faults.ts';
import { ScenarioCluster } from '../../tools/simulation/scenario-cluster.ts';
import type { TcpClient } from '../../tools/simulation/tcp.ts';
import { groupNamed } from '../a-group.ts';

let cluster: ScenarioCluster;

function groupWith(parameters: Readonly<Record<string, Parameter>>): GroupDefinition {
  const group = groupNamed('g', ['node1', 'node2', 'node3']);
  const resources = group.resources.map((resource) =>
    resource.type === 'floating-ip'
      ? { ...resource, parameters: { address: '10.3.0.1/16', ...parameters } }
      : { ...resource, startTimeoutMs: 30_000, stopTimeoutMs: 10_000 },
  );
  return { ...group, resources };
}

async function start(group = groupWith({}), nodes = 3): Promise<void> {
  const options = { nodes, groups: [group], leaseMs: 1_200, pulse: true };
  cluster = new ScenarioCluster({ ...options, tcp: 'by hand' });
  startChecked(cluster);
  await until(() => runOn('node1')?.phase === 'serving' && state('node1').level > 1);
  await cluster.clock.advance(1_000);
}

async function until(holds: () => boolean): Promise<void> {
  for (let ms = 0; ms < 30_000 && !holds(); ms += 5) await cluster.clock.advance(5);
  expect(holds(), cluster.story()).toBe(true);
}

const state = (node: string) => cluster.machine(node).driver.replica.state;
const runOn = (node: string) => cluster.machine(node).daemon?.driver.groups.owned('g')?.run;
const stateOn = (node: string, name: string) =>
  cluster
    .machine(node)
    .daemon?.driver.groups.owned('g')
    ?.resources.states()
    .find((resource) => resource.name === name)?.state;
const statesOf = (clients: readonly TcpClient[]) => [
  ...new Set(clients.map((client) => client.state)),
];
const connect = (count = 1) => Array.from({ length: count }, () => cluster.tcp.connect('g'));

function afflict(node: string, change: Partial<Illness>): void {
  const machine = cluster.machine(node);
  machine.illness = { ...machine.illness, ...change };
}

function strike(fault: string, node: string, other = 'node2') {
  const machines = { machine: cluster.machine(node), other: cluster.machine(other) };
  return faultNamed(fault).begin({ cluster, ...machines, group: 'g', amount: 0 });
}

/** With node1 as the heir, it is a restart of the group. */
function move(heir: string): void {
  const [to, reason] = heir === 'node1' ? ([null, 'restart'] as const) : ([heir, 'move'] as const);
  const { epoch = 0 } = runOn('node1') ?? {};
  const command = {
    kind: 'release',
    group: 'g',
    expectedEpoch: epoch,
    to,
    reason,
  } as const;
  void cluster.machine('node1').runtime.submit({ ...command, by: 'a test' }, 1_000);
}

/** Clients whose connection is a second old. */
async function settled(count = 1): Promise<readonly TcpClient[]> {
  const clients = connect(count);
  await cluster.clock.advance(1_000);
  expect(statesOf(clients)).toEqual(['open']);
  return clients;
}

/** Counts the messages about clients that a node sends from now on. */
function sentBy(node: string): () => readonly string[] {
  const spy = vi.spyOn(cluster.machine(node).runtime.world.mesh, 'sendControl');
  return () =>
    spy.mock.calls.map(([{ kind }]) => kind).filter((kind) => /connections|syns/.test(kind));
}

describe('a client that waits for a dead owner', () => {
  it('is reset before the application runs, also among thousands', async () => {
    await start();
    const clients = await settled(3 * MOST_CHANGES);
    afflict('node2', { startDelayMs: 200 });
    cluster.machine('node1').powerOff();
    await until(() => stateOn('node2', 'ip') === 'started');
    await cluster.clock.advance(5);
    expect([statesOf(clients), runOn('node2')?.phase]).toEqual([['reset'], 'starting']);
  });

  it('is reset by a daemon that has started after the client connected', async () => {
    await start();
    const clients = await settled();
    const restart = strike('daemon-killed', 'node2');
    await cluster.clock.advance(100);
    restart?.();
    await cluster.clock.advance(3_000);
    cluster.machine('node1').powerOff();
    await until(() => runOn('node2')?.phase === 'serving');
    expect(statesOf(clients)).toEqual(['reset']);
  });

  it('is reset by a later tickle if the first one is lost', async () => {
    await start();
    const clients = await settled();
    afflict('node2', { vlanMissing: true });
    cluster.machine('node1').powerOff();
    await until(() => runOn('node2')?.phase === 'serving');
    expect(statesOf(clients)).toEqual(['open']);
    afflict('node2', { vlanMissing: false });
    await cluster.clock.advance(700);
    expect(statesOf(clients)).toEqual(['reset']);
  });

  it('is reset by the third owner if the second one dies before it reaches the client', async () => {
    await start(groupWith({}), 5);
    const clients = await settled();
    afflict('node2', { vlanMissing: true });
    cluster.machine('node1').powerOff();
    await until(() => runOn('node2')?.phase === 'serving');
    await cluster.clock.advance(6_000);
    cluster.machine('node2').powerOff();
    await until(() => runOn('node3')?.phase === 'serving');
    expect(statesOf(clients)).toEqual(['reset']);
  });

  it('stays in the list while its owner stops behind an address that no client reaches', async () => {
    await start();
    const clients = await settled();
    afflict('node1', { vlanMissing: true, hangStop: 'ip' });
    move('node2');
    await until(() => runOn('node2')?.phase === 'serving');
    expect(statesOf(clients)).toEqual(['reset']);
  });
});

describe('the list of connections', () => {
  it('costs no message while it stays as it is, and no log entry or step of the driver', async () => {
    await start();
    const { appliedIndex } = cluster.machine('node1').driver.replica;
    const kinds = new Set<string>();
    cluster.traced = (_, { event }) => kinds.add(event.kind);
    const sent = sentBy('node1');
    await settled(10);
    expect(sent()).toEqual(['connections', 'connections']);
    await cluster.clock.advance(5_000);
    expect(sent()).toHaveLength(2);
    expect(cluster.machine('node1').driver.replica.appliedIndex).toBe(appliedIndex);
    expect([...kinds].filter((kind) => kind.includes('connections'))).toEqual([]);
  });
});

/** node1 dies. node2 has the address, and its application needs `startMs` more. */
async function takeOverSlowly(startMs: number): Promise<void> {
  cluster.machine('node1').powerOff();
  afflict('node2', { startDelayMs: 50 });
  await until(() => stateOn('node2', 'ip') === 'starting');
  await cluster.clock.advance(10);
  afflict('node2', { startDelayMs: startMs });
  await until(() => stateOn('node2', 'ip') === 'started');
}

describe('a client that connects during a takeover', () => {
  it('waits, and is served when the group is', async () => {
    await start();
    await takeOverSlowly(2_000);
    const clients = connect();
    await until(() => runOn('node2')?.phase === 'serving');
    expect(statesOf(clients)).not.toContain('refused');
    await cluster.clock.advance(5);
    expect(statesOf([...clients, ...connect()])).toEqual(['open']);
  });

  it('is refused when `hold-clients` is over', async () => {
    await start(groupWith({ 'hold-clients': 1_000 }));
    await takeOverSlowly(5_000);
    const clients = connect();
    await cluster.clock.advance(800);
    expect(statesOf(clients)).toEqual(['connecting']);
    await cluster.clock.advance(250);
    expect(statesOf([...clients, ...connect()])).toEqual(['refused']);
  });

  it('is refused at once with `hold-clients: false`', async () => {
    await start(groupWith({ 'hold-clients': false }));
    await takeOverSlowly(2_000);
    expect(statesOf(connect())).toEqual(['refused']);
  });
});

describe('a client that connects during a move', () => {
  async function connectWhileStopping(
    count: number,
    heir = 'node2',
  ): Promise<readonly TcpClient[]> {
    afflict('node1', { stopShare: 0.05 });
    const application = cluster.machine('node1').kernel?.applications.get('g/app') ?? never();
    const clients: TcpClient[] = [];
    const beginStop = application.beginStop.bind(application);
    application.beginStop = () => {
      beginStop();
      clients.push(...connect(count));
    };
    move(heir);
    await until(() => runOn(heir)?.epoch === 2 && runOn(heir)?.phase === 'serving');
    await cluster.clock.advance(5);
    return clients;
  }

  it('is held from before the stop, and is served by the next owner', async () => {
    await start();
    const clients = await connectWhileStopping(1);
    expect(clients.map(({ state, server }) => [state, server?.machine.name])).toEqual([
      ['open', 'node2'],
    ]);
  });

  it('is served at once if the group comes back to the same node', async () => {
    await start();
    const clients = await connectWhileStopping(1, 'node1');
    expect([runOn('node1')?.epoch, statesOf([...clients, ...connect()])]).toEqual([2, ['open']]);
  });

  it('must repeat its SYN if too many others wait', async () => {
    await start();
    const clients = await connectWhileStopping(MOST_RELAYED_SYNS + 1);
    expect(statesOf(clients)).toEqual(['open', 'connecting']);
  });

  it('delays the stop only briefly if the hold hangs', async () => {
    await start();
    afflict('node1', { clientTcp: 'hangs' });
    move('node2');
    await until(() => stateOn('node1', 'app') === 'stopping');
    await cluster.clock.advance(BEGIN_WITHIN_MS + 5);
    expect(stateOn('node1', 'app')).not.toBe('stopping');
  });
});

it('a kill does not wait for the hold of the action that it interrupts', async () => {
  await start();
  afflict('node1', { clientTcp: 'hangs' });
  move('node2');
  await until(() => stateOn('node1', 'app') === 'stopping');
  cluster.machine('node1').runtime.post({ kind: 'torn-down', group: 'g', epoch: 1 });
  await cluster.clock.advance(BEGIN_WITHIN_MS / 2);
  expect(cluster.running('g')).not.toContain(cluster.machine('node1'));
});

describe('no client is held', () => {
  it('while a new daemon adopts the group', async () => {
    await start();
    const before = cluster.machine('node1').daemon;
    void cluster.machine('node1').restartDaemon(100);
    afflict('node1', { startDelayMs: 100 });
    const answers = new Set<string>();
    await until(() => {
      answers.add(cluster.tcp.connect('g').state);
      return cluster.machine('node1').daemon !== before && runOn('node1')?.phase === 'serving';
    });
    expect([[...answers], runOn('node1')?.epoch]).toEqual([['open'], 1]);
  });

  it('after the failed starts of one outage have used up `hold-clients`', async () => {
    await start(groupWith({ 'hold-clients': 1_000 }));
    const firstApp = cluster.machine('node2').runtime.world.agents.get('application') ?? never();
    firstApp.start = async (_, { signal }) => {
      await cluster.clock.after(1_500, signal);
      return { status: 1, code: 'START_FAILED', detail: 'it says no' };
    };
    afflict('node3', { startDelayMs: 200 });
    afflict('node1', { startDelayMs: 200 });
    move('node2');
    const isRetrying = (node: string) =>
      runOn(node)?.epoch === 3 && stateOn(node, 'ip') === 'started';
    await until(() => ['node1', 'node3'].some(isRetrying));
    expect(statesOf(connect())).toEqual(['refused']);
  });
});

describe('a client that connects during a restart in place', () => {
  async function connectInRestart(startMs: number): Promise<readonly TcpClient[]> {
    afflict('node1', { startDelayMs: startMs });
    strike('application-dies', 'node1');
    await until(() => runOn('node1')?.phase === 'starting');
    await cluster.clock.advance(10);
    return connect();
  }

  it('waits, and is then served', async () => {
    await start();
    const clients = await connectInRestart(500);
    expect(statesOf(clients)).toEqual(['connecting']);
    await until(() => runOn('node1')?.phase === 'serving');
    await cluster.clock.advance(5);
    expect([statesOf(clients), runOn('node1')?.epoch]).toEqual([['open'], 1]);
  });

  it('is refused when `hold-clients` is over', async () => {
    await start(groupWith({ 'hold-clients': 300 }));
    const clients = await connectInRestart(500);
    await cluster.clock.advance(350);
    expect(statesOf([...clients, ...connect()])).toEqual(['refused']);
  });
});

function never(): never {
  throw new Error('the simulation has this');
}
