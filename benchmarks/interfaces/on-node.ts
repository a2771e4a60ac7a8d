/** Runs on a node, where the socket is. It takes a `Task` as its argument, and prints the `Costs`. Both are JSON. */
import { commandCost } from './commands.ts';
import { dashboardCost } from './dashboard.ts';
import { flood, requestCost } from './requests.ts';

export type Task = {
  /** The path of `holdfast.js`. */
  readonly program: string;
  /** The daemon's pid. */
  readonly daemon: number;
  /** One of the groups. */
  readonly group: string;
  /** A file with all groups. */
  readonly file: string;
  readonly runs: number;
  readonly seconds: number;
};
export type Costs = Awaited<ReturnType<typeof measure>>;

const CLIENTS = 50;
/** `status --check` and `doctor` also report the laboratory's shortcomings by their exit status. */
const WITH_FINDINGS = [0, 1];

async function measure(task: Task) {
  const { program, daemon, group, file, runs, seconds } = task;
  const command = (argv: string, times = runs, statuses = [0]) =>
    commandCost([process.execPath, program, ...argv.split(' ')], times, statuses);
  const request = (path: string, turns = runs) => requestCost(daemon, path, turns);
  // The figures of the ratios get more runs.
  return {
    // This comes first, so that V8 has optimised the code of the status for all requests.
    flood: await flood('/v1/status', CLIENTS, seconds * 1_000),
    requests: {
      members: await request('/v1/members', 3 * runs),
      why: await request(`/v1/groups/${group}/why`, 3 * runs),
      status: await request('/v1/status'),
      history: await request('/v1/history'),
      metrics: await request('/metrics'),
    },
    commands: {
      '--help': command('--help'),
      members: command('members', 5 * runs),
      status: command('status'),
      'status --check': command('status --check', runs, WITH_FINDINGS),
      groups: command('groups'),
      volumes: command('volumes'),
      why: command(`why ${group}`),
      history: command('history'),
      timeline: command('timeline'),
      logs: command(`logs ${group}`),
      completion: command('complete-names groups'),
      'cluster plan': command('cluster plan'),
      show: command('show'),
      doctor: command('doctor', 1, WITH_FINDINGS),
      'config check': command(`config check ${file}`, 2 * runs),
      'apply --dry-run': command(`apply --dry-run -f ${file}`, 2 * runs),
    },
    dashboard: await dashboardCost(task),
  };
}

console.log(JSON.stringify(await measure(JSON.parse(process.argv[2] ?? ''))));
