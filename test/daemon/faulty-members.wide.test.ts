/** Members that have lost writes or send nonsense, in whole clusters on a virtual clock. */
import { beforeEach, describe, expect, test } from 'vitest';
import { placeAfter } from '../../src/daemon/members/rollback-guard.ts';
import { assertDefined } from '../../src/lib/assert.ts';
import { clusterStatus } from '../../src/operator/status/status.ts';
import { Cluster } from '../tools/simulation/cluster.ts';
import { startChecked } from '../tools/simulation/expect-promises.ts';
import { setMode } from '../tools/simulation/faults/operators.ts';
import { faultNamed } from '../tools/simulation/faults.ts';
import type { Machine } from '../tools/simulation/machine.ts';
import { scriptOf } from '../tools/simulation/script.ts';

let cluster: Cluster;
/** `a` leads. */
let a: Machine;
let b: Machine;
let c: Machine;

const pass = (ms = 1_000) => cluster.clock.advance(ms);
const daemonOf = ({ daemon, name }: Machine) => assertDefined(daemon, `the daemon of ${name}`);
const terms = () => [a, b, c].map((machine) => daemonOf(machine).driver.raft.term);
const hasEntry = (machine: Machine) =>
  daemonOf(machine).driver.replica.state.members[b.name]?.mode === 'standby';

async function commitEntry(): Promise<void> {
  setMode(a, { kind: 'node', node: b.name }, 'standby');
  await pass();
}

beforeEach(async () => {
  cluster = new Cluster(scriptOf({ seed: 2, family: 'living', nodes: 3, groups: 1 }).setting);
  startChecked(cluster);
  await pass(3_000);
  a = assertDefined(cluster.leader(), 'a leader');
  [b, c] = cluster.machines.filter((machine) => machine !== a) as [Machine, Machine];
});

describe('a member whose disk is put back to yesterday', () => {
  test('ends while the others run, and they say why', async () => {
    const yesterday = c.log.restored();
    await commitEntry();
    c.rollBack(yesterday);
    await pass(2_000);
    expect([c.daemon, c.log.isCondemned]).toEqual([null, true]);
    const { served, dangers } = clusterStatus(daemonOf(a).runtime, '1').verdict;
    expect(served).toBe('served');
    expect(dangers.map(({ command }) => command)).toContain('holdfast problems DATA_OUTDATED');
  });

  test('elects no node that lacks the entry, although that node answers first', async () => {
    const yesterday = c.log.restored();
    b.powerOff();
    await commitEntry();
    a.powerOff();
    c.powerOff();
    b.powerOn();
    await pass();
    c.rollBack(yesterday);
    await pass(200);
    a.powerOn();
    await pass(2_000);
    expect([c.log.isCondemned, hasEntry(a), hasEntry(b)]).toEqual([true, true, true]);
  });

  test('is recognised by a node that has only heard of the entry', async () => {
    const yesterday = c.log.restored();
    b.powerOff();
    await commitEntry();
    c.powerOff();
    b.powerOn();
    await pass();
    a.powerOff();
    c.rollBack(yesterday);
    await pass();
    expect(c.log.isCondemned).toBe(true);
  });

  test('is recognised late if the only node that knows was down', async () => {
    const yesterday = c.log.restored();
    b.powerOff();
    await commitEntry();
    a.powerOff();
    c.rollBack(yesterday);
    b.powerOn();
    await pass(cluster.timeouts.leaseMs + 2_000);
    // The limit of any protocol: to b and c, this looks like an honest restart of a majority.
    expect([cluster.leader() !== null, hasEntry(b)]).toEqual([true, false]);
    a.powerOn();
    await pass();
    expect(c.log.isCondemned).toBe(true);
    expect(cluster.violations.splice(0)).not.toEqual([]);
  });
});

test('a log that a new leader truncates does not fall behind its watermark', () => {
  const log = (term: number, index: number, lastTerm: number) => ({
    hardState: { term, votedFor: null, commitIndex: 0 },
    entries: [{ kind: 'no-op', index, term: lastTerm } as const],
    snapshot: null,
  });
  expect(placeAfter(log(4, 9, 3))).toEqual(placeAfter(log(4, 5, 2)));
});

test('a forged watermark condemns no node', async () => {
  const { driver, mesh, clock } = daemonOf(c);
  const signature = Buffer.from(c.peerId);
  const watermarks = [a, b].map(({ peerId }) => ({
    peerId,
    incarnation: 1,
    term: 99,
    began: { term: 0, index: 0 },
    index: 9,
    signature,
  }));
  const heartbeat = {
    ...driver.detection.signOfLife(clock.now()),
    preflight: [],
    groups: [],
    watermarks,
  };
  for (const { name } of [a, b]) mesh.sendHeartbeat(name, 'ic1', heartbeat);
  await pass(2_000);
  expect(clusterStatus(daemonOf(a).runtime, '1').verdict.line).toBe('served');
});

test.each([
  ['the last of all terms', 'faulty-frame', 0],
  ['an unreadable entry', 'faulty-frame', 1],
  ['an unreadable snapshot', 'faulty-frame', 2],
  ['an old copy beside its original', 'copy-runs', 0],
])('%s changes nothing', async (_what, fault, amount) => {
  const before = terms();
  faultNamed(fault).begin({ cluster, machine: c, other: a, group: '', amount });
  await pass();
  await commitEntry();
  expect(cluster.effects.counts['message-faulty']).toBeGreaterThan(0);
  expect([terms(), [a, b, c].every(hasEntry), cluster.failovers]).toEqual([before, true, 0]);
});

test('a node that has missed large steps of the term still follows', async () => {
  b.powerOff();
  for (let i = 0; i < 5; i += 1) {
    const head = { from: c.name, to: a.name, term: daemonOf(a).driver.raft.term + 60_000 };
    daemonOf(c).mesh.sendFaulty({ ...head, kind: 'transfer-refused' });
    await pass();
  }
  b.powerOn();
  await pass(2_000);
  expect(Math.min(...terms())).toBeGreaterThan(300_000);
});
