/**
 * `npm run bench -- records`: what full records of outages cost, as ratios to empty ones. The two take turns, and every
 * second pair runs backwards, so a host that changes its speed affects both alike.
 */
import { mkdtempDisposableSync } from 'node:fs';
import { loadavg, tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { setFlagsFromString } from 'node:v8';
import { bytesOf } from '../../src/cluster/outages/bound.ts';
import { quantile } from '../quantile.ts';
import { keepResults } from '../results.ts';
import { failoverCosts, servingCluster } from './failover.ts';
import { clusterOf, FILLINGS, type Filling, filledRecord, withPast } from './filled.ts';
import { snapshotCosts } from './snapshot.ts';

// As in the daemon. The simulation also has a function that V8 cannot compile a second time.
setFlagsFromString('--no-flush-bytecode');

const { values } = parseArgs({
  options: {
    groups: { type: 'string', default: '1000' },
    snapshots: { type: 'string', default: '40' },
    failovers: { type: 'string', default: '3' },
  },
});
const groups = Number(values.groups);
const forEachFilling = <T>(make: (filling: Filling) => T) => ({
  empty: make('empty'),
  full: make('full'),
});
const records = forEachFilling(filledRecord);

type Costs = Readonly<Record<string, number>>;

/** For each figure: the median of each filling, and the median of the ratios within a pair of turns. */
async function compare(pairs: number, measure: (filling: Filling) => Promise<Costs>) {
  const turns: Record<Filling, Costs[]> = { empty: [], full: [] };
  for (let pair = 0; pair < pairs; pair += 1)
    for (const filling of pair % 2 === 0 ? FILLINGS : FILLINGS.toReversed())
      turns[filling].push(await measure(filling));
  const median = (all: readonly number[]) => Math.round(100 * quantile(all, 0.5)) / 100;
  return Object.keys(turns.empty[0] ?? {}).map((figure) => {
    const { empty, full } = forEachFilling((filling) =>
      turns[filling].map((costs) => costs[figure] ?? NaN),
    );
    const ratio = median(full.map((cost, pair) => cost / (empty[pair] ?? NaN)));
    return { groups, figure, empty: median(empty), full: median(full), ratio, load: loadavg()[0] };
  });
}

async function compareSnapshots(pairs: number) {
  using directory = mkdtempDisposableSync(join(tmpdir(), 'holdfast-records-'));
  const cluster = clusterOf(groups);
  const states = forEachFilling((filling) => withPast(cluster, records[filling]));
  let index = 0;
  return await compare(pairs, (filling) =>
    snapshotCosts(states[filling], { directory: join(directory.path, filling), index: ++index }),
  );
}

async function compareFailovers(pairs: number) {
  if (pairs === 0) return [];
  const clusters = { empty: await servingCluster(groups), full: await servingCluster(groups) };
  const lines = await compare(pairs, async (filling) => {
    const costs = await failoverCosts(clusters[filling], records[filling]);
    process.stderr.write(`${JSON.stringify({ filling, ...costs })}\n`);
    return costs;
  });
  for (const filling of FILLINGS) clusters[filling].end();
  return lines;
}

const table = [
  ...(await compareSnapshots(Number(values.snapshots))),
  ...(await compareFailovers(Number(values.failovers))),
];
keepResults('records', table, ['groups', 'figure']);
const recordBytes = bytesOf(records.full.past);
console.log(JSON.stringify({ recordBytes, records: table }));
