/** Timeouts and interconnects change while a cluster on a virtual clock serves. */
import { afterEach, beforeEach, expect, test } from 'vitest';
import { DEFAULT_TIMEOUTS, deriveTimeouts, nextStep } from '../../src/cluster/timing.ts';
import type { WantedSettings } from '../../src/cluster/wanted/settings.ts';
import { assertDefined } from '../../src/lib/assert.ts';
import { createOperatorView, type OperatorViewOptions } from '../../src/operator/operator-view.ts';
import { memberOf } from '../tools/simulation/cluster.ts';
import { CONFIGURED } from './a-node.ts';
import { MembershipCluster } from './membership-cluster.ts';

let cluster: MembershipCluster;
let term: number | undefined;
let told: { readonly node: string; readonly kind: string }[];

beforeEach(async () => {
  cluster = new MembershipCluster({ nodes: 3, trusting: true });
  cluster.start();
  await cluster.clock.advance(3_000);
  term = cluster.leader()?.driver.raft.term;
  told = [];
  cluster.watched = (node, { kind }) => told.push({ node, kind });
});

afterEach(() => {
  cluster.end();
  expect(cluster.violations).toEqual([]);
});

const timing = () => assertDefined(cluster.state.timing, 'timing');

/** Returns `done`, or the code of the refusal. */
async function apply(settings: WantedSettings, flags = {}): Promise<string> {
  const view = createOperatorView(cluster.machine('node1').runtime, {} as OperatorViewOptions);
  const request = { groups: [], gone: [], capacities: {}, prune: false, dryRun: false, yes: false };
  const results: string[] = [];
  view.apply({ ...request, ...settings, ...flags }, 'ada').then(
    () => results.push('done'),
    ({ code }) => results.push(code),
  );
  await cluster.clock.until(() => results.length > 0 && nextStep(timing()) === null, 30_000);
  return results.join();
}

function expectUndisturbed(): void {
  expect(cluster.serving()).toBe('node1');
  expect(cluster.leader()?.driver.raft.term).toBe(term);
  expect(told.filter(({ node, kind }) => node === 'node1' && kind === 'local')).toEqual([]);
}

test('longer and shorter timeouts cause no suspicion, even on a node that learns of them late', async () => {
  for (const timeouts of [DEFAULT_TIMEOUTS, CONFIGURED]) {
    cluster.machine('node3').stopDaemon();
    cluster.clock.schedule(60, () => cluster.machine('node3').continueDaemon());
    expect(await apply({ timeouts })).toBe('done');
    await cluster.clock.advance(1_000);
    for (const { driver } of cluster.machines)
      expect(driver.config.timeouts).toEqual(deriveTimeouts(timeouts));
    expect(timing().longestLeaseMs).toBe(timeouts.leaseMs);
  }
  expect(told.filter(({ kind }) => kind === 'link-changed')).toEqual([]);
  expectUndisturbed();
});

async function slowDownOwner(): Promise<void> {
  for (const pauseMs of [90, 720]) {
    cluster.machine('node1').stopDaemon();
    await cluster.clock.advance(pauseMs);
    cluster.machine('node1').continueDaemon();
    await cluster.clock.advance(2_000);
  }
}

test('a slow owner keeps its group under a long lease', async () => {
  await apply({ timeouts: DEFAULT_TIMEOUTS });
  await slowDownOwner();
  expectUndisturbed();
});

test('control: with a short lease, the same owner loses its group', async () => {
  await slowDownOwner();
  expect(cluster.state.lastEpoch).toBeGreaterThan(1);
});

test('a lease that is too short for any leader can still be corrected', async () => {
  cluster.end();
  cluster = new MembershipCluster({ nodes: 3, trusting: true, leaseMs: 6_000 });
  cluster.start();
  await cluster.clock.until(() => cluster.serving() !== null, 20_000);
  expect(await apply({ timeouts: CONFIGURED })).toBe('done');
  const slow = { lossPerMille: 0, jitterMs: 0, delayMs: 95 };
  for (const from of cluster.machines)
    for (const to of cluster.machines)
      for (const over of ['ic1', 'ic2']) cluster.network.setWeather(from.name, to.name, over, slow);
  expect(await cluster.clock.until(() => !cluster.leader(), 3_000)).toBe(true);
  await cluster.clock.advance(10_000);
  expect(await apply({ timeouts: DEFAULT_TIMEOUTS })).toBe('done');
  expect(await cluster.clock.until(() => cluster.serving() !== null, 60_000)).toBe(true);
});

const RENEWED = {
  interconnects: ['ic1', 'ic3'],
  addresses: Object.fromEntries(
    [1, 2, 3].map((n) => [`node${n}`, { ic1: `10.1.9.${n}:1`, ic3: `10.3.0.${n}:1` }]),
  ),
};

test('every link is replaced, and no lease is lost', async () => {
  expect(await apply(RENEWED)).toBe('done');
  await cluster.clock.advance(1_000);
  for (const { driver } of cluster.machines)
    expect(driver.config.interconnects).toEqual(['ic1', 'ic3']);
  expectUndisturbed();
});

test('a cluster gives up its second interconnect and gets it back, but keeps its last one', async () => {
  expect(await apply({ interconnects: ['ic1'] })).toBe('done');
  await cluster.clock.advance(1_000);
  for (const { driver } of cluster.machines) expect(driver.config.interconnects).toEqual(['ic1']);
  expect(await apply({ interconnects: [] }, { cutOff: true })).toBe('TOO_FEW_INTERCONNECTS');
  const addresses = Object.fromEntries([1, 2, 3].map((n) => [`node${n}`, memberOf(n).addresses]));
  expect(await apply({ interconnects: ['ic1', 'ic2'], addresses })).toBe('done');
  expectUndisturbed();
});

test('a new interconnect that stays silent stops the later steps', async () => {
  cluster.cut('node2', 'ic3', true);
  expect(await apply(RENEWED)).toBe('INTERCONNECT_SILENT');
  expect(cluster.state.members['node2']?.member.addresses).toMatchObject(memberOf(2).addresses);
  expectUndisturbed();
});

test("a member's last working interconnect changes only with --cut-off, and --yes is not enough", async () => {
  cluster.cut('node3', 'ic2', true);
  await cluster.clock.advance(500);
  const addresses = { node3: { ic1: '10.1.9.3:1' } };
  expect(await apply({ addresses })).toBe('WOULD_CUT_OFF');
  expect(await apply({ addresses }, { yes: true })).toBe('WOULD_CUT_OFF');
  expect(await apply({ addresses }, { cutOff: true })).toBe('done');
});

test('impossible settings are refused, and change nothing', async () => {
  const before = cluster.state;
  expect(await apply({ interconnects: ['ic1', 'ic2', 'ic3'] })).toBe('ADDRESS_INVALID');
  expect(await apply({ addresses: { node1: { ic1: 'nowhere' } } })).toBe('ADDRESS_INVALID');
  expect(await apply({ addresses: { node1: { ic1: '10.1.0.2:7100' } } })).toBe('DUPLICATE_ADDRESS');
  expect(await apply({ addresses: { node9: { ic1: '10.1.0.9:1' } } })).toBe('UNKNOWN_NODE');
  const timeouts = { ...CONFIGURED, leaseMs: 50 };
  expect(await apply({ timeouts })).toBe('TIMEOUTS_INVALID');
  expect(cluster.state).toBe(before);
});
