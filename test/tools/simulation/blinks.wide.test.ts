/**
 * All interconnects are silent for a moment, as when a switch stack stumbles. Every node then finds every other one
 * dark, and no group may move for that. Reference: src/daemon/detector/README.md, "The short wait".
 */
import { expect, it } from 'vitest';
import { seededRandom } from '../../../src/lib/random.ts';
import { groupNamed } from '../../daemon/a-group.ts';
import { INTERCONNECTS } from './cluster.ts';
import { startChecked } from './expect-promises.ts';
import { ScenarioCluster } from './scenario-cluster.ts';

const BLINKS = 5;
const RECONNECTS_AFTER_MS = 800;

/** Two nodes have a witness. node1 leads at first. */
async function served(options: {
  nodes: number;
  seed: number;
  owner: string;
  otherOwner?: string;
  leaseMs?: number;
}) {
  const { nodes, seed, owner, otherOwner, leaseMs = 6_000 } = options;
  const groups = [groupNamed('g', [owner]), ...(otherOwner ? [groupNamed('h', [otherOwner])] : [])];
  const settings = { pulse: true, leaseMs, trusting: true };
  const cluster = new ScenarioCluster({ ...settings, nodes, seed, groups, witness: nodes === 2 });
  startChecked(cluster);
  await cluster.clock.advance(nodes === 2 ? leaseMs + 2_000 : 2_500);
  expect(cluster.serving()).toBe(owner);
  return cluster;
}

function cutOff(cluster: ScenarioCluster, node: string): void {
  for (const over of INTERCONNECTS) cluster.cut(node, over, true);
}

async function blink(cluster: ScenarioCluster, forMs: number): Promise<void> {
  for (const { name } of cluster.machines) cutOff(cluster, name);
  await cluster.clock.advance(forMs);
  cluster.healAll();
}

const assignments = ({ history }: ScenarioCluster) =>
  history.filter(({ event }) => event === 'assigned');

// The short blinks are the dangerous ones, because the leader's question survives them.
const CASES = [
  { nodes: 3, longestMs: 280, ownerLateMs: 0, seeds: 12 },
  { nodes: 3, longestMs: 280, ownerLateMs: 50, seeds: 3 },
  { nodes: 3, longestMs: 3_000, ownerLateMs: 0, seeds: 3 },
  { nodes: 5, longestMs: 280, ownerLateMs: 0, seeds: 3 },
  { nodes: 2, longestMs: 1_000, ownerLateMs: 0, seeds: 2 },
].flatMap(({ seeds, ...rest }) =>
  Array.from({ length: seeds }, (_, i) => ({ ...rest, seed: i + 1 })),
);

it.each(CASES)(
  'blinks of up to $longestMs ms move no group: $nodes nodes, the owner $ownerLateMs ms late, seed $seed',
  async ({ nodes, longestMs, ownerLateMs, seed }) => {
    const owner = `node${1 + (seed % nodes)}`;
    const cluster = await served({ nodes, seed, owner });
    const random = seededRandom(seed);
    for (let i = 0; i < BLINKS; i += 1) {
      await cluster.clock.advance(random.below(1_000));
      await blink(cluster, 60 + random.below(longestMs - 60));
      if (ownerLateMs > 0) {
        cutOff(cluster, owner);
        await cluster.clock.advance(ownerLateMs);
        cluster.healAll();
      }
      await cluster.clock.advance(1_500);
      expect([assignments(cluster).length, cluster.serving()], cluster.story()).toEqual([1, owner]);
    }
  },
);

it.each([200, 1_000])(
  'an owner that loses power in a blink of %i ms is replaced when it has had its time to return',
  async (forMs) => {
    const cluster = await served({ nodes: 3, seed: 1, owner: 'node2' });
    cluster.clock.schedule(50, () => cluster.machine('node2').powerOff());
    await blink(cluster, forMs);
    const returnsWithinMs = cluster.timeouts.heartbeatMs + forMs;
    await cluster.clock.advance(returnsWithinMs + 1_000);
    expect(['node1', 'node3'], cluster.story()).toContain(cluster.serving());
  },
);

const twoOwners = (seed: number, leaseMs = 6_000) =>
  served({ nodes: 2, seed, owner: 'node1', otherOwner: 'node2', leaseMs });

/** As over TCP, each request to the witness waits for the end of that time. */
function holdWitness({ clock, witness }: ScenarioCluster, forMs: number): void {
  for (let atMs = 0; atMs <= forMs + 5; atMs += 5)
    clock.schedule(atMs, () => {
      const lateMs = Math.max(0, forMs - atMs);
      Object.assign(witness.trouble, { readsLateMs: lateMs, swapsLateMs: lateMs });
    });
}

/** The way to the witness fails too. It returns `earlyMs` before the rest, but not for the server `last`. */
async function outage(cluster: ScenarioCluster, forMs: number, earlyMs: number, last: string) {
  holdWitness(cluster, forMs - earlyMs);
  cluster.witness.hiddenFrom = last;
  await blink(cluster, forMs);
  cluster.witness.hiddenFrom = null;
}

const OUTAGES = [
  { shortestMs: 100, longestMs: 200, earlyMs: 5 },
  { shortestMs: 300, longestMs: 1_300, earlyMs: 50 },
  { shortestMs: 600, longestMs: 3_000, earlyMs: 200 },
  { shortestMs: 5_000, longestMs: 11_000, earlyMs: 700 },
].flatMap((lengths) => [1, 2, 3, 4].map((seed) => ({ ...lengths, seed })));

it.each(OUTAGES)(
  'two servers keep their groups if one reaches the witness first: up to $longestMs ms, seed $seed',
  async ({ shortestMs, longestMs, earlyMs, seed }) => {
    const cluster = await twoOwners(seed);
    const random = seededRandom(seed);
    for (let i = 0; i < BLINKS; i += 1) {
      await cluster.clock.advance(random.below(1_000));
      const forMs = shortestMs + random.below(longestMs - shortestMs);
      await outage(cluster, forMs, earlyMs, `node${1 + (seed % 2)}`);
      await cluster.clock.advance(3_000 + forMs);
      expect(assignments(cluster), cluster.story()).toHaveLength(2);
      expect([cluster.serving('g'), cluster.serving('h')]).toEqual(['node1', 'node2']);
    }
  },
);

// Between two outages, pings and the witness get through, but no heartbeat does.
const FLAPS = [
  { downMs: 3_000, upMs: 150, times: 4 },
  { downMs: 1_500, upMs: 30, times: 7 },
  { downMs: 700, upMs: 30, times: 14 },
].flatMap((pattern) => [1, 2, 3, 4].map((seed) => ({ ...pattern, seed })));

it.each(FLAPS)(
  'two servers keep their groups if the network is down $times times for $downMs ms: seed $seed',
  async ({ downMs, upMs, times, seed }) => {
    const cluster = await twoOwners(seed);
    await cluster.clock.advance(seededRandom(seed).below(1_000));
    for (let i = 0; i < times; i += 1) {
      holdWitness(cluster, downMs);
      cutOff(cluster, 'node1');
      await cluster.clock.advance(downMs);
      cluster.network.healButForConnections();
      await cluster.clock.advance(upMs);
    }
    await cluster.clock.advance(RECONNECTS_AFTER_MS);
    cluster.healAll();
    await cluster.clock.advance(10_000);
    expect(assignments(cluster), cluster.story()).toHaveLength(2);
    expect([cluster.serving('g'), cluster.serving('h')]).toEqual(['node1', 'node2']);
  },
);

it.each([
  ['node1', 'g', 'node2'],
  ['node2', 'h', 'node1'],
])('a prompt witness delays no takeover from %s', async (owner, group, successor) => {
  const cluster = await twoOwners(1);
  cluster.machine(owner).powerOff();
  await cluster.clock.advance(2.5 * cluster.timeouts.detectionMs);
  expect(cluster.serving(group), cluster.story()).toBe(successor);
});

const LONG_LEASE_MS = 20_000;

function losePowerBesideSlowWitness(cluster: ScenarioCluster, lateMs: number) {
  Object.assign(cluster.witness.trouble, { readsLateMs: lateMs, swapsLateMs: lateMs });
  cluster.machine('node2').powerOff();
}

it('a slow witness does not pass for a network that still flaps', async () => {
  const cluster = await twoOwners(1, LONG_LEASE_MS);
  for (const upMs of [300, 2_000]) {
    holdWitness(cluster, 300);
    await blink(cluster, 300);
    await cluster.clock.advance(upMs);
  }
  expect(cluster.serving('h'), cluster.story()).toBe('node2');
  losePowerBesideSlowWitness(cluster, 300);
  await cluster.clock.advance(LONG_LEASE_MS / 4);
  expect(cluster.serving('h'), cluster.story()).toBe('node1');
});

it.each([3_500, LONG_LEASE_MS / 4 - 500])(
  'the survivor serves both groups with a witness that always needs %i ms',
  async (lateMs) => {
    const cluster = await twoOwners(1, LONG_LEASE_MS);
    losePowerBesideSlowWitness(cluster, lateMs);
    await cluster.clock.advance(3 * LONG_LEASE_MS);
    const owners = [cluster.serving('g'), cluster.serving('h')];
    expect(owners, cluster.story()).toEqual(['node1', 'node1']);
    expect(assignments(cluster), cluster.story()).toHaveLength(3);
  },
);
