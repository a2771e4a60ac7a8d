/**
 * What the wait for the standby costs. Two machines would not share their CPUs, so the primary and its clients get one
 * CPU, and the standby gets another.
 */

import { LabError } from '../../test/tools/lab/kernel/index.ts';
import { LEG_NODES } from '../../test/tools/lab/setups/replicated.ts';
import { loginOf } from '../../test/tools/lab/workloads/databases.ts';
import { POSTGRESQL_BIN } from '../../test/tools/sandbox/needs.ts';
import { type Cluster, untilMirrorsAre } from './cluster.ts';
import { psql } from './services.ts';
import type { Throughput } from './summary.ts';
import { LONG_COMMAND_MS } from './trial.ts';

const CLIENTS = 16;
const SECONDS = { warmUp: 6, measured: 10 };

/** A disarmed cluster runs without its standby. It measures before and after that, because the host's speed drifts. */
export async function measureThroughput(cluster: Cluster): Promise<Throughput> {
  const { all } = cluster;
  await untilMirrorsAre(all, 'redundant');
  const { id } = await all.served();
  const before = await rateOf(cluster, id);
  await all.ask(id, '/v1/disarm', { forMs: LONG_COMMAND_MS });
  await untilMirrorsAre(all, 'degraded');
  const alone = await rateOf(cluster, id);
  await all.ask(id, '/v1/arm', {});
  await untilMirrorsAre(all, 'redundant');
  return { paired: Math.round((before + (await rateOf(cluster, id))) / 2), alone };
}

/** Each measurement follows a checkpoint by the same time, because the first change of a page writes all of it. */
async function rateOf({ all: { lab }, login }: Cluster, owner: number): Promise<number> {
  for (const id of LEG_NODES)
    await lab
      .guest(id)
      .ok(
        `for pid in $(pgrep -x postgres); do taskset -pc ${id === owner ? 0 : 1} $pid; done; true`,
      );
  const pgbench = (seconds: number) => [
    'taskset',
    '-c',
    '0',
    `${POSTGRESQL_BIN}/pgbench`,
    '--no-vacuum',
    '--protocol=prepared',
    `--client=${CLIENTS}`,
    `--time=${seconds}`,
    loginOf(login),
  ];
  await lab.client.run(psql(login, 'checkpoint'), LONG_COMMAND_MS);
  await lab.client.run(pgbench(SECONDS.warmUp), LONG_COMMAND_MS);
  const output = await lab.client.run(pgbench(SECONDS.measured), LONG_COMMAND_MS);
  const rate = /^tps = ([\d.]+)/m.exec(output)?.[1];
  if (rate === undefined) throw new LabError('EXPECTATION_FAILED', `pgbench has printed ${output}`);
  return Math.round(Number(rate));
}
