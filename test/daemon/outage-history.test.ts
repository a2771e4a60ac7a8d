/** The recorded outages, against the pauses that the client of a simulated cluster has seen. */
import { expect, it } from 'vitest';
import { recordOf } from '../../src/cluster/outages/records.ts';
import { emptyState } from '../../src/cluster/state.ts';
import { type Reach, ROUND_MS, SILENT_ROUNDS } from '../../src/detector/client-network.ts';
import { assertDefined } from '../../src/lib/assert.ts';
import { outagesIn, summaryOf } from '../../src/operator/status/outages.ts';
import { clusterStatus } from '../../src/operator/status/status.ts';
import { INTERCONNECTS } from '../tools/simulation/cluster.ts';
import { startChecked } from '../tools/simulation/expect-promises.ts';
import {
  ScenarioCluster,
  type ScenarioClusterOptions,
} from '../tools/simulation/scenario-cluster.ts';

const DOWN_MS = 5_000;
/** The client pauses between two writes, and repeats a write only after a while. */
const CLIENT_LAG_MS = 900;

/** node1 serves. */
async function serving(options: ScenarioClusterOptions = { nodes: 3 }) {
  const cluster = new ScenarioCluster(options);
  let [committed, committedIndex] = [emptyState, 0];
  cluster.watched = (_, news) => {
    if (news.kind === 'applied' && news.index > committedIndex)
      [committed, committedIndex] = [news.after, news.index];
  };
  startChecked(cluster);
  const client = assertDefined(cluster.clients[0], 'a client');
  const until = async (holds: () => boolean) =>
    expect(await cluster.clock.until(holds, 60_000), cluster.story()).toBe(true);
  const untilServed = () => {
    const fromMs = cluster.clock.now();
    return until(() => client.servedMs > fromMs);
  };
  await untilServed();
  await cluster.clock.advance(3_000);
  const outages = () => {
    // The first one is the group's first start.
    return outagesIn(recordOf(committed, 'g'), 0).slice(1).map(summaryOf);
  };
  /** Returns how long the client has waited, and the outages since the start. */
  async function suffer(begin: () => void, end: () => void) {
    begin();
    await cluster.clock.advance(DOWN_MS);
    const lastServedMs = client.servedMs;
    end();
    await untilServed();
    const waitedMs = client.servedMs - lastServedMs;
    await cluster.clock.advance(1_000);
    return { waitedMs, outages: outages() };
  }
  const each = (verb: 'powerOff' | 'powerOn' | 'start', ...nodes: readonly string[]) => {
    for (const node of nodes) cluster.machine(node)[verb]();
  };
  const boot = (...nodes: readonly string[]) => {
    each('powerOn', ...nodes);
    each('start', ...nodes);
  };
  return { cluster, until, untilServed, outages, suffer, each, boot };
}

it.each([
  ['the owner is left alone', ['node2', 'node3'], ['node2']],
  ['the owner and the majority are lost, and the owner returns', ['node1', 'node2'], ['node1']],
  ['the owner and the majority are lost, and another node returns', ['node1', 'node2'], ['node2']],
])('the record has the whole outage if %s', async (_, lost, back) => {
  const { suffer, each, boot } = await serving();
  const { waitedMs, outages } = await suffer(
    () => each('powerOff', ...lost),
    () => boot(...back),
  );
  expect(outages).toMatchObject([{ isPlanned: false, unknownMs: 0 }]);
  expect(Math.abs(waitedMs - (outages[0]?.knownMs ?? 0))).toBeLessThan(CLIENT_LAG_MS);
});

it('the stale report of a daemon that wakes from a hang does not shorten the outage', async () => {
  const { cluster, suffer, each } = await serving();
  const { waitedMs, outages } = await suffer(
    () => {
      cluster.machine('node1').stopDaemon();
      each('powerOff', 'node2');
    },
    () => cluster.machine('node1').continueDaemon(),
  );
  expect(outages[0]?.knownMs).toBeGreaterThan(waitedMs - CLIENT_LAG_MS);
});

it('after all nodes were off, the beginning of the outage is unknown', async () => {
  const { suffer, each, boot } = await serving();
  const all = ['node1', 'node2', 'node3'];
  const { waitedMs, outages } = await suffer(
    () => each('powerOff', ...all),
    () => boot(...all),
  );
  expect(outages).toHaveLength(1);
  expect(outages[0]?.unknownMs).toBeGreaterThan(waitedMs);
});

it('a node without a majority says since when it has not seen the group served', async () => {
  const { cluster, each } = await serving();
  each('powerOff', 'node1', 'node2');
  await cluster.clock.advance(DOWN_MS);
  const [group] = clusterStatus(cluster.machine('node3').runtime, '').groups;
  expect(group?.unservedMs).toBeGreaterThanOrEqual(DOWN_MS);
  expect(group?.unservedMs).toBeLessThan(DOWN_MS + cluster.timeouts.leaseMs);
});

/** Cuts the interconnects of all nodes, or heals them. */
function cutAll(cluster: ScenarioCluster, isCut: boolean): void {
  for (const { name } of cluster.machines)
    for (const over of INTERCONNECTS) cluster.cut(name, over, isCut);
}

it('a lapse that begins no epoch is an outage', async () => {
  const { cluster, suffer } = await serving();
  const { waitedMs, outages } = await suffer(
    () => cutAll(cluster, true),
    () => cutAll(cluster, false),
  );
  expect(cluster.history.at(-1)).toMatchObject({ event: 'resumed', epoch: 1 });
  expect(Math.abs(waitedMs - (outages[0]?.knownMs ?? 0))).toBeLessThan(CLIENT_LAG_MS);
});

it("so is a cut from the clients' network that ends before a move", async () => {
  const { cluster, outages } = await serving();
  const report = (node: string, reach: Reach) =>
    cluster.machine(node).runtime.post({ kind: 'reach-changed', changes: [{ group: 'g', reach }] });
  const silenceMs = SILENT_ROUNDS * ROUND_MS;
  report('node2', 'linked');
  await cluster.clock.advance(silenceMs);
  report('node1', 'lost');
  await cluster.clock.advance(2_000);
  report('node1', 'linked');
  await cluster.clock.advance(2_000);
  expect(cluster.history.at(-1)).toMatchObject({ event: 'resumed', epoch: 1 });
  expect(outages()[0]?.knownMs).toBeGreaterThan(silenceMs + 1_000);
});

it('so is the time for which a group stays frozen while its daemon is replaced', async () => {
  const { cluster, suffer } = await serving({ nodes: 3, leaseMs: 1_200, comebackMs: 100 });
  const owner = cluster.machine('node1');
  const { waitedMs, outages } = await suffer(
    () => {
      cutAll(cluster, true);
      cluster.clock.schedule(2_500, () => owner.killDaemon());
      cluster.clock.schedule(2_600, () => owner.start());
    },
    () => cutAll(cluster, false),
  );
  expect(cluster.history.at(-1)).toMatchObject({ event: 'resumed', epoch: 1 });
  expect(outages[0]?.knownMs).toBeGreaterThan(DOWN_MS - cluster.timeouts.leaseMs);
  expect(outages[0]?.knownMs).toBeLessThan(waitedMs + CLIENT_LAG_MS);
});

it('a server that goes on with the witness reports an interruption only when its peer is back', async () => {
  const { cluster, until, untilServed, outages } = await serving({ nodes: 2, witness: true });
  const peer = cluster.machine('node2');
  const { runtime } = cluster.machine('node1');
  await until(() => runtime.driver.witness.isVoter);
  peer.powerOff();
  await cluster.clock.advance(DOWN_MS);
  const before = outages().length;
  const { commitIndex } = runtime.driver.raft;
  // A lease that is void comes back with the next renewal, in the same term.
  runtime.post({ kind: 'woke-late', byMs: cluster.timeouts.leaseMs });
  await untilServed();
  await cluster.clock.advance(1_000);
  expect([runtime.driver.raft.commitIndex, outages().length]).toEqual([commitIndex, before]);
  peer.powerOn();
  peer.start();
  await until(() => outages().length > before);
});

it('it does not wait if it has committed another entry without its peer', async () => {
  const { cluster, until, outages } = await serving({ nodes: 2, witness: true });
  const { runtime } = cluster.machine('node1');
  await until(() => runtime.driver.witness.isVoter);
  cluster.machine('node2').powerOff();
  await cluster.clock.advance(DOWN_MS);
  const subject = { kind: 'node', node: 'node2' } as const;
  void runtime.submit({ kind: 'set-mode', subject, mode: 'standby', by: 'test' }, DOWN_MS);
  await until(() => cluster.history.at(-1)?.event === 'mode');
  const before = outages().length;
  runtime.post({ kind: 'woke-late', byMs: cluster.timeouts.leaseMs });
  await until(() => outages().length > before);
});

/** node1 hears nobody on the clients' network, and no other node knows better. */
async function unheard() {
  const scene = await serving();
  const { cluster } = scene;
  const { runtime } = cluster.machine('node1');
  const report = (reach: Reach) =>
    runtime.post({ kind: 'reach-changed', changes: [{ group: 'g', reach }] });
  await cluster.clock.advance(20_000);
  report('lost');
  await cluster.clock.advance(DOWN_MS);
  return { ...scene, runtime, report, silentMs: SILENT_ROUNDS * ROUND_MS + DOWN_MS };
}

it("the time in which the clients' switch may have failed is unknown", async () => {
  const { cluster, outages, report, silentMs } = await unheard();
  report('linked');
  await cluster.clock.advance(1_000);
  expect(outages()).toMatchObject([{ knownMs: 0, cause: { kind: 'network', node: 'node1' } }]);
  expect(outages()[0]?.unknownMs).toBeGreaterThanOrEqual(silentMs);
});

it('it stays unknown, and is no part of the move that ends it', async () => {
  const { runtime, until, outages, silentMs } = await unheard();
  const order = { kind: 'release', group: 'g', expectedEpoch: 1, reason: 'move' } as const;
  void runtime.submit({ ...order, to: 'node2', by: 'test' }, DOWN_MS);
  await until(() => outages().at(-1)?.to === 'node2');
  expect(outages()).toMatchObject([
    { knownMs: 0, cause: { kind: 'network' } },
    { isPlanned: true, unknownMs: 0 },
  ]);
  expect(outages()[0]?.unknownMs).toBeGreaterThanOrEqual(silentMs);
});

it('without a pulse, the silence before the end of a lease is unknown', async () => {
  const { cluster, suffer } = await serving({ nodes: 3, leaseMs: 3_000 });
  for (const machine of cluster.machines) machine.illness.pings = 'dropped';
  await cluster.clock.advance(20_000);
  const { outages } = await suffer(
    () => cutAll(cluster, true),
    () => cutAll(cluster, false),
  );
  const { knownMs = 0, unknownMs = 0 } = outages.at(-1) ?? {};
  expect(knownMs).toBeLessThan(DOWN_MS);
  expect(knownMs + unknownMs).toBeGreaterThanOrEqual(DOWN_MS);
});
