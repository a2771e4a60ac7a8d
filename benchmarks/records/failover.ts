/**
 * The loss of the leader among three daemons on loopback. Before each turn the daemons are off, and their stores get a
 * snapshot with the records of that turn.
 */
import { join } from 'node:path';
import { encodeState } from '../../src/cluster/codec.ts';
import type { Command } from '../../src/cluster/command.ts';
import type { OutageRecord } from '../../src/cluster/outages/schema.ts';
import type { ClusterState } from '../../src/cluster/state.ts';
import { LevelLogStore } from '../../src/daemon/raft/io/level-log-store.ts';
import { survey } from '../../src/daemon/raft/io/recovery.ts';
import { assertDefined } from '../../src/lib/assert.ts';
import type { ClusterStatus, OutageReport } from '../../src/operator/api/operator.ts';
import { applyAll } from '../../test/cluster/a-cluster.ts';
import type { EmbeddedCluster } from '../../test/tools/demo/embedded-cluster.ts';
import { NODES } from '../../test/tools/demo/embedded-config.ts';
import { until } from '../../test/tools/lab/kernel/index.ts';
import { processorMs } from '../processor-time.ts';
import { withPast } from './filled.ts';

export type FailoverCosts = {
  /** From the loss until the last group is served. */
  readonly failoverMs: number;
  /** The same from the first assignment, so without the wait for the lease and the election. */
  readonly takeoversMs: number;
  /** Of the two other daemons. */
  readonly failoverCpuMs: number;
  readonly movedGroups: number;
};

const WAIT = { limitMs: 180_000, intervalMs: 500 };

/** All groups but one have no resources, and each has served once. The daemons are off afterwards. */
export async function found(cluster: EmbeddedCluster, groups: number): Promise<void> {
  await cluster.start();
  await allServed(cluster, 1);
  for (const node of NODES) cluster.powerOff(node);
  const definitions = Array.from({ length: groups - 1 }, (_, at): Command => {
    const definition = { group: `group${at}`, resources: [], preferred: [] };
    return { kind: 'define-group', definition, expectedRevision: 0, by: 'bench' };
  });
  await replaceState(cluster, (state) => applyAll(state, ...definitions));
  for (const node of NODES) cluster.startDaemon(node);
  await allServed(cluster, groups);
  for (const node of NODES) cluster.powerOff(node);
}

export async function failoverCosts(
  cluster: EmbeddedCluster,
  record: OutageRecord,
): Promise<FailoverCosts> {
  const { groups, lastEpoch } = await replaceState(cluster, (state) => withPast(state, record));
  for (const node of NODES) cluster.startDaemon(node);
  const before = await allServed(cluster, groups, lastEpoch);
  const leader = assertDefined(before.leader, 'a leader');
  const others = NODES.filter((node) => node !== leader);
  const cpuMs = () => others.reduce((sum, node) => sum + processorMs(cluster.pidOf(node)), 0);
  const [cpuBeforeMs, lostMs] = [cpuMs(), Date.now()];
  cluster.powerOff(leader);
  const { node } = await allServed(cluster, groups);
  const failoverCpuMs = cpuMs() - cpuBeforeMs;
  const reports = await until(
    () => cluster.ask<OutageReport[]>(node, `/v1/outages?sinceMs=${lostMs}&limit=1`),
    { what: 'the outages', ...WAIT },
  );
  for (const other of others) cluster.powerOff(other);
  // The one group with resources also waits for its program.
  const outages = reports.flatMap(({ group, outages }) =>
    group.startsWith('group') ? outages : [],
  );
  const servedMs = Math.max(...outages.map(({ endMs }) => endMs ?? Infinity));
  const assignedMs = Math.min(
    ...outages.flatMap(({ startMs, parts }) =>
      (parts ?? []).flatMap(({ phase, offsetMs }) =>
        phase === 'decide' ? startMs + offsetMs : [],
      ),
    ),
  );
  return {
    failoverMs: servedMs - lostMs,
    takeoversMs: servedMs - assignedMs,
    failoverCpuMs,
    movedGroups: outages.length,
  };
}

/** Waits until running nodes serve all groups, in epochs after `lastEpoch`. */
function allServed(cluster: EmbeddedCluster, count: number, lastEpoch = 0): Promise<ClusterStatus> {
  const look = async () => {
    const { running } = cluster;
    const status = await cluster.status(running[0] ?? '');
    const served = status?.groups.filter(
      ({ served, owner, epoch }) => served && epoch > lastEpoch && running.includes(owner ?? ''),
    );
    return served?.length === count && status;
  };
  return until(look, { what: 'all groups are served', ...WAIT }, () => cluster.logs());
}

/** All stores get the same snapshot, at the end of the newest log. */
async function replaceState(
  cluster: EmbeddedCluster,
  change: (state: ClusterState) => ClusterState,
) {
  const { clusterId, dataOf } = cluster.config;
  const stores = NODES.map((node) => ({ directory: join(dataOf(node), 'log'), clusterId, node }));
  // A daemon that was killed holds its lock for a moment.
  const surveys = await Promise.all(
    stores.map((store) =>
      until(() => survey(store).catch(() => undefined), { what: 'the store is free', ...WAIT }),
    ),
  );
  const [newest] = surveys.toSorted((a, b) => b.lastTerm - a.lastTerm || b.lastIndex - a.lastIndex);
  const { state, lastIndex: index, lastTerm, configuration } = assertDefined(newest, 'a log');
  const meta = { index, term: lastTerm, configuration };
  const snapshot = { meta, state: encodeState(change(state)) };
  const term = 1 + Math.max(...surveys.map((known) => known.term));
  const hardState = { term, votedFor: null, commitIndex: index };
  for (const options of stores) {
    const store = await LevelLogStore.open(options);
    await store.append({ mark: 1, hardState, entries: [], snapshot }).finally(() => store.close());
  }
  return { groups: Object.keys(state.groups).length, lastEpoch: state.lastEpoch };
}
