/**
 * `npm run bench -- groups`: whether a cluster of many groups stays as calm as one of few. Three daemons run on
 * loopback with the default timeouts. One group has a disk and an application. The others have no resources, so the
 * figures show what the cluster itself costs.
 *
 * `cpuPercent` is the share of one CPU that the busiest daemon uses, without its guardian.
 */
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { get } from 'node:http';
import { loadavg } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as pause } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { stringify } from 'yaml';
import { NODES } from '../src/demo/cluster/embedded-config.ts';
import type { ClusterStatus } from '../src/operator/api/operator.ts';
import { dataFrom, workspace } from '../test/e2e/support/workspace.ts';
import { ask } from '../test/operator/server/unix-client.ts';
import type { EmbeddedCluster } from '../test/tools/demo/embedded-cluster.ts';
import { until } from '../test/tools/lab/kernel/index.ts';
import { TICK_MS } from './clock-tick.ts';
import { quantile } from './quantile.ts';
import { keepResults } from './results.ts';
import { timeoutOptions, timeoutsFrom } from './timeouts.ts';

const { values } = parseArgs({
  options: {
    groups: { type: 'string', default: '10,1000' },
    ...timeoutOptions(),
    seconds: { type: 'string', default: '20' },
    limit: { type: 'string', default: '180' },
  },
});
const timeouts = timeoutsFrom(values);
const phaseMs = Number(values.seconds) * 1_000;

function processorMs(pid: number): number {
  const fields = readFileSync(`/proc/${pid}/stat`, 'utf8').replace(/.*\) /, '').split(' ');
  return (Number(fields[11]) + Number(fields[12])) * TICK_MS;
}

/** Moves a group without resources, and returns the time until the history says that it is served. */
async function timedMove(socketPath: string, group: string): Promise<number> {
  const [events] = await once(get({ socketPath, path: '/v1/events' }), 'response');
  try {
    const lines = createInterface({ input: events })[Symbol.asyncIterator]();
    const beganMs = performance.now();
    const reply = await ask(socketPath, 'POST', `/v1/groups/${group}/move`, { body: '{}' });
    if (reply.status >= 300) throw new Error(JSON.stringify(reply.json));
    for await (const line of lines) {
      if (line.includes('"event":"serving"')) return performance.now() - beganMs;
    }
    throw new Error('the daemon has ended during a move');
  } finally {
    events.destroy();
  }
}

async function measure(cluster: EmbeddedCluster, groups: number): Promise<object[]> {
  await cluster.startSan();
  const pids = new Map<string, number>(
    NODES.map((node) => [node, cluster.startDaemon(node).pid ?? 0]),
  );
  let status = await cluster.whole(...NODES);
  const someNode = (): string => [...pids.keys()][0] ?? '';
  const lastEpoch = (clusterStatus: ClusterStatus) =>
    Math.max(...clusterStatus.groups.map(({ epoch }) => epoch));
  const served = () =>
    status.groups.filter((group) => group.served && pids.has(group.owner ?? '')).length;
  const lapses = () =>
    NODES.flatMap((node) => cluster.logOf(node).match(/has lapsed/g) ?? []).length;
  const lines: object[] = [];
  const movesMs: number[] = [];

  /** A phase ends when its work is done and all groups are served. */
  async function phase(name: string, work: () => Promise<unknown>): Promise<void> {
    const before = { status, lapses: lapses(), atMs: performance.now() };
    const usedMs = new Map([...pids.values()].map((pid) => [pid, processorMs(pid)]));
    await work();
    await until(
      async () => {
        status = (await cluster.status(someNode())) ?? status;
        return served() === groups;
      },
      {
        what: `${name}: all groups are served`,
        limitMs: Number(values.limit) * 1_000,
        intervalMs: 500,
      },
      () => `${served()} of ${groups} in term ${status.term}\n${cluster.logs()}`,
    );
    const tookMs = performance.now() - before.atMs;
    const mostMs = Math.max(
      ...[...pids.values()].map((pid) => processorMs(pid) - (usedMs.get(pid) ?? 0)),
    );
    const line = {
      groups,
      phase: name,
      seconds: Math.round(tookMs / 100) / 10,
      elections: status.term - before.status.term,
      assignments: lastEpoch(status) - lastEpoch(before.status),
      lapsedLeases: lapses() - before.lapses,
      cpuPercent: Math.round((1_000 * mostMs) / tookMs) / 10,
      ...timeouts,
      ...(movesMs.length > 0 && { moveMs: Math.round(quantile(movesMs.splice(0), 0.5)) }),
      load: loadavg()[0],
    };
    process.stderr.write(`${JSON.stringify(line)}\n`);
    lines.push(line);
  }

  const file = join(cluster.directory, 'groups.yaml');
  const more = Array.from({ length: groups - 1 }, (_, i) => ({ name: `group${i}`, resources: [] }));
  writeFileSync(file, stringify({ groups: more }));
  await phase('apply', () => dataFrom(cluster, someNode(), 'apply', '-f', file, '--no-wait'));
  await phase('idle', () => pause(phaseMs));
  const leader = status.leader ?? '';
  await phase('one move a second', async () => {
    for (const endMs = performance.now() + phaseMs; performance.now() < endMs;) {
      const move = timedMove(
        cluster.config.socketOf(leader),
        `group${movesMs.length % more.length}`,
      );
      const [moveMs] = await Promise.all([move, pause(1_000)]);
      movesMs.push(moveMs);
    }
  });
  await phase('status and plan', async () => {
    for (const endMs = performance.now() + phaseMs; performance.now() < endMs;) {
      await dataFrom(cluster, leader, 'status');
      await dataFrom(cluster, leader, 'cluster', 'plan', '--if', `${leader} dies`);
    }
  });
  await phase('loss of the leader', async () => {
    pids.delete(leader);
    cluster.powerOff(leader);
  });
  return lines;
}

const table: object[] = [];
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => process.exit(1));
for (const groups of values.groups.split(',').map(Number)) {
  const cluster = await workspace({ growing: true, timeouts });
  process.on('exit', () => cluster.down());
  table.push(...(await measure(cluster, groups)));
  cluster.down();
}
keepResults('groups', table, ['groups', 'detectionMs', 'leaseMs', 'phase']);
console.log(JSON.stringify({ groups: table }));
