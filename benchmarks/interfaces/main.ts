/**
 * `npm run bench -- interfaces`: what each question costs, for several numbers of groups. It measures the reading
 * commands, the socket, the metrics and an open dashboard, and compares them with the previous release and with etcd.
 */
import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { bundlePrevious, PREVIOUS_COMMIT } from '../../test/e2e/support/releases.ts';
import { bundledProgram } from '../../test/tools/lab/program.ts';
import { provide } from '../../test/tools/sandbox/packages.ts';
import { endWith } from '../help.ts';
import { DEFAULT_TIMES, EtcdCluster } from '../raft/etcd-cluster.ts';
import { findEtcd } from '../raft/etcd-packages.ts';
import { keepResults } from '../results.ts';
import { type ClusterCosts, clusterCosts } from './cluster.ts';
import { type CommandCost, commandCost } from './commands.ts';
import { ratiosOf } from './ratios.ts';

const { values } = parseArgs({
  options: {
    groups: { type: 'string', default: '1,30,300' },
    /** In each group. */
    processes: { type: 'string', default: '1' },
    runs: { type: 'string', default: '3' },
    seconds: { type: 'string', default: '15' },
    /** Leaves the previous release out. */
    alone: { type: 'boolean', default: false },
    json: { type: 'boolean', default: false },
  },
});
const say = (line: string): void => void process.stderr.write(`${line}\n`);

function count(text: string): number {
  if (!/^[1-9]\d*$/.test(text)) endWith(2, `expected a positive whole number, and not "${text}"`);
  return Number(text);
}

const sizes = values.groups.split(',').map(count);
const most = Math.max(...sizes);
const settings = {
  processes: count(values.processes),
  runs: count(values.runs),
  seconds: count(values.seconds),
};

/** Three digits of each fraction. */
const rounded = <T>(figures: T): T =>
  JSON.parse(JSON.stringify(figures), (_, value) =>
    typeof value === 'number' && !Number.isInteger(value) ? Number(value.toPrecision(3)) : value,
  );

async function measure(program: string, groups: number): Promise<ClusterCosts> {
  const costs = await clusterCosts({ ...settings, program, groups, say });
  say(JSON.stringify({ groups, ...rounded(costs) }));
  return costs;
}

async function memberListOfEtcd(): Promise<(CommandCost & { version: string }) | null> {
  const etcd = findEtcd(say);
  if (etcd === null) return null;
  provide({ etcdctl: 'etcd-client' }, say);
  using directory = mkdtempDisposableSync(join(tmpdir(), 'holdfast-etcd-'));
  const cluster = new EtcdCluster(directory.path, etcd, DEFAULT_TIMES);
  try {
    await cluster.start();
    const argv = ['etcdctl', `--endpoints=${cluster.doors[0]}`, 'member', 'list'];
    return { version: etcd.version, ...commandCost(argv, 5 * settings.runs) };
  } finally {
    await cluster.stop();
  }
}

const etcd = await memberListOfEtcd();
const program = await bundledProgram();
const current = new Map<number, ClusterCosts>();
for (const groups of sizes.toSorted((a, b) => a - b))
  current.set(groups, await measure(program, groups));
const previous = values.alone ? undefined : await measure(await bundlePrevious(), most);

const { processes } = settings;
const interfaces = rounded([
  ...[...current].map(([groups, costs]) => ({ groups, processes, ...costs })),
  ...(previous ? [{ groups: most, processes, commit: PREVIOUS_COMMIT, ...previous }] : []),
]);
const many = current.get(most);
const ratios = many && rounded(ratiosOf({ one: current.get(1), many, previous }));
keepResults('interfaces-native', interfaces, ['groups', 'processes', 'commit']);
console.log(JSON.stringify({ lab: 'native', interfaces, etcd: rounded(etcd), ratios }));
