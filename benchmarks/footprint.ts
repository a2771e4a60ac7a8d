/**
 * `npm run bench -- footprint`: what an idle node costs, for several numbers of members and of groups. The nodes run
 * the bundle, as users do. Each figure is that of the node that needs most: CPU time, packets and memory.
 * At the end the first node loses power, and the benchmark times the failover of all its groups.
 *
 * `memoryMb` is the sum of the resident memory (`VmRSS`) of daemon and guardian.
 */
import { readFileSync } from 'node:fs';
import { parseArgs } from 'node:util';
import { DEFAULT_TIMEOUTS } from '../src/cluster/timing.ts';
import type { ClusterStatus } from '../src/operator/api/operator.ts';
import { FailoverLab } from '../test/tools/lab/failover-lab.ts';
import { until } from '../test/tools/lab/kernel/index.ts';
import { addressGroups } from '../test/tools/lab/lab-config.ts';
import { openLab } from '../test/tools/lab/open-lab.ts';
import { programOfCommit } from '../test/tools/lab/program.ts';
import type { MemoryParts } from './memory.ts';
import { idleCost, type Memory, occupiedBy, rssOf } from './node-cost.ts';
import { keepResults } from './results.ts';

const { values } = parseArgs({
  options: {
    members: { type: 'string', default: '3,5,9' },
    groups: { type: 'string', default: '1,10,100,1000' },
    seconds: { type: 'string', default: '10' },
    limit: { type: 'string', default: '120' },
    /** Only the first group has a resource. */
    empty: { type: 'boolean', default: false },
    /** The nodes run the release of this commit. */
    commit: { type: 'string' },
    json: { type: 'boolean', default: false },
  },
});
const say = (line: string): void => void process.stderr.write(`${line}\n`);
/** `--members ''` measures none. */
const numbers = (text: string): number[] => text.split(',').filter(Boolean).map(Number);

const rounded = (value: number): number => Math.round(value * 10) / 10;
const PARTS = [
  ['nodeBinary', "Node's binary (shared)"],
  ['libraries', 'libraries (shared)'],
  ['v8Heap', 'V8 heap'],
  ['otherPrivate', 'other private memory'],
  ['rss', 'resident (VmRSS)'],
] as const;

function sayMemory({ daemon, guardian }: Memory): void {
  const row = (title: string, cells: readonly string[]): void =>
    say(title.padEnd(24) + cells.map((cell) => cell.padStart(10)).join(''));
  row('MB', ['daemon', 'guardian', 'sum']);
  for (const [part, title] of PARTS) {
    const cells = [daemon[part], guardian[part], daemon[part] + guardian[part]];
    row(
      title,
      cells.map((mb) => mb.toFixed(1)),
    );
  }
  row('shared pages only once', ['', '', occupiedBy({ daemon, guardian }).toFixed(1)]);
}

function servedBy(status: ClusterStatus | undefined, not: string | null): number {
  return (status?.groups ?? []).filter(
    ({ phase, owner }) => phase === 'serving' && owner !== null && owner !== not,
  ).length;
}

async function measure(members: number, groups: number): Promise<object> {
  const lab = await openLab('native', { nodes: members, luns: 1, say });
  try {
    const all = await FailoverLab.start({
      lab,
      say,
      timeouts: DEFAULT_TIMEOUTS,
      clients: false,
      bundled: true,
      ...(values.commit && { program: await programOfCommit(values.commit) }),
      groups: addressGroups(groups).map((group, i) =>
        values.empty && i > 0 ? { ...group, resources: [] } : group,
      ),
    });
    let served = 0;
    const wait = (not: string | null, what: string): Promise<unknown> =>
      until(
        async () => {
          served = servedBy(await all.status(2), not);
          return served === groups;
        },
        {
          what,
          limitMs: Number(values.limit) * 1_000,
          intervalMs: Math.max(20, groups),
        },
        () => `${served} of ${groups}`,
      );
    await wait(null, 'all groups are served');
    const { memories, ...most } = await idleCost(lab.nodes, Number(values.seconds));
    const memory = memories.reduce((a, b) => (rssOf(a) >= rssOf(b) ? a : b));
    const inMb = (parts: MemoryParts): object =>
      Object.fromEntries(PARTS.map(([part]) => [part, rounded(parts[part])]));
    sayMemory(memory);
    const began = performance.now();
    await lab.guest(1).powerOff();
    await wait('node1', 'everything is served elsewhere');
    const line = {
      members,
      groups,
      ...(values.empty && { empty: true }),
      ...(values.commit && { commit: values.commit }),
      cpuPercent: most.cpuPercent,
      memoryMb: rounded(rssOf(memory)),
      occupiedMb: rounded(occupiedBy(memory)),
      daemonMb: inMb(memory.daemon),
      guardianMb: inMb(memory.guardian),
      packetsPerSecond: most.packetsPerSecond,
      failoverMs: Math.round(performance.now() - began),
      load: readFileSync('/proc/loadavg', 'utf8').trim(),
    };
    say(JSON.stringify(line));
    return line;
  } finally {
    await lab.down();
  }
}

/** What a size does not reach is a result, too. */
async function measured(members: number, groups: number): Promise<object> {
  try {
    return await measure(members, groups);
  } catch (error) {
    const [failed = ''] = String(error).split('\n--- ');
    const line = { members, groups, failed: failed.slice(0, 500) };
    say(JSON.stringify(line));
    return line;
  }
}

const table: object[] = [];
for (const members of numbers(values.members)) table.push(await measured(members, 1));
for (const groups of numbers(values.groups)) if (groups > 1) table.push(await measured(3, groups));
keepResults('footprint-native', table, ['members', 'groups', 'empty', 'commit']);
console.log(JSON.stringify({ lab: 'native', footprint: table }));
