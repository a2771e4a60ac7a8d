/** Measures one release with one number of groups, on three nodes. All questions go to the leader. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { stringify } from 'yaml';
import { DEFAULT_TIMEOUTS } from '../../src/cluster/timing.ts';
import { DAEMON_PATTERN } from '../../test/tools/lab/daemon-command.ts';
import { FailoverLab } from '../../test/tools/lab/failover-lab.ts';
import { until } from '../../test/tools/lab/kernel/index.ts';
import { addressGroups, GROUP } from '../../test/tools/lab/lab-config.ts';
import { openLab } from '../../test/tools/lab/open-lab.ts';
import { BROWSER } from '../../test/tools/sandbox/needs.ts';
import { idleCost, rssOf } from '../node-cost.ts';
import type { Costs, Task } from './on-node.ts';

export type Size = { readonly groups: number; readonly processes: number };
export type ClusterCosts = Costs & {
  readonly idle: { readonly cpuPercent: number; readonly memoryMb: number };
  /** Elections and new epochs during the measurement. */
  readonly disturbances: number;
};

type Options = Size &
  Pick<Task, 'program' | 'runs' | 'seconds'> & { readonly say: (line: string) => void };

const LIMIT_MS = 900_000;
/** The daemons compile their code and collect the garbage of the starts meanwhile. */
const WARM_UP_SECONDS = 10;

/** Each has a floating IP and processes. The planner spreads them over the nodes. */
export function realGroups({ groups, processes }: Size): readonly object[] {
  const applications = () =>
    Array.from({ length: processes }, (_, i) => ({
      name: `app${i}`,
      type: 'application',
      command: ['/bin/sleep', 'infinity'],
    }));
  return addressGroups(groups).map(({ name, resources }) => ({
    name,
    resources: [...resources, ...applications()],
  }));
}

export async function clusterCosts(options: Options): Promise<ClusterCosts> {
  const { program, runs, seconds, say } = options;
  const groups = realGroups(options);
  const lab = await openLab('native', { nodes: 3, luns: 1, needs: BROWSER, say });
  try {
    const timeouts = DEFAULT_TIMEOUTS;
    const all = await FailoverLab.start({ lab, say, timeouts, clients: false, program, groups });
    const before = await allServed(all, groups.length);
    await idleCost(lab.nodes, WARM_UP_SECONDS);
    // The mean, because the number of groups that each node has got differs from run to run.
    const { meanCpuPercent: cpuPercent, memories } = await idleCost(lab.nodes, seconds);

    const leader = lab.guest(Number(before.leader?.replace('node', '')));
    writeFileSync(join(leader.share, 'groups.yaml'), stringify({ groups }));
    const daemon = Number(await leader.ok(`pgrep -of '${DAEMON_PATTERN}'`));
    const task: Task = { program, daemon, group: GROUP, file: '/lab/groups.yaml', runs, seconds };
    const script = join(import.meta.dirname, 'on-node.ts');
    const output = await leader.ok(`node ${script} '${JSON.stringify(task)}'`, LIMIT_MS);

    const after = await allServed(all, groups.length);
    const restarted = after.groups.filter(({ epoch }, i) => epoch !== before.groups[i]?.epoch);
    return {
      idle: { cpuPercent, memoryMb: Math.max(...memories.map(rssOf)) },
      ...(JSON.parse(output.trimEnd().split('\n').at(-1) ?? '') as Costs),
      disturbances: after.term - before.term + restarted.length,
    };
  } finally {
    await lab.down();
  }
}

function allServed(all: FailoverLab, groups: number) {
  let served = 0;
  return until(
    async () => {
      const status = await all.status(1);
      served = status?.groups.filter(({ phase }) => phase === 'serving').length ?? 0;
      return served === groups && status?.leader ? status : undefined;
    },
    { what: 'all groups are served', limitMs: LIMIT_MS, intervalMs: 1_000 },
    () => `${served} of ${groups}`,
  );
}
