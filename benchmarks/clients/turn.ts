/** One turn of one side of the benchmark: a new cluster, and its scenarios. */
import { keepTraces } from '../../test/tools/lab/keep-traces.ts';
import { LEG_NODES } from '../../test/tools/lab/setups/replicated.ts';
import { idleCost, occupiedBy } from '../node-cost.ts';
import { type Cluster, openServiceLab, runFault, startCluster } from './cluster.ts';
import type { Options } from './options.ts';
import type { Scenario, ScenarioName, SetUp } from './scenarios.ts';
import type { Service } from './services.ts';
import type { IdleCost, ServiceRuns } from './summary.ts';
import { LONG_COMMAND_MS } from './trial.ts';

const IDLE_SECONDS = 60;

/** One version of Holdfast with one service, and what was measured of it so far. */
export type Side = {
  readonly title: string;
  readonly service: Service;
  /** Its `holdfast.js`. */
  readonly program: string;
  result: ServiceRuns;
};

/** What one cluster does. */
type Turn = {
  readonly setUp: SetUp;
  readonly runs: number;
  readonly measuresIdle: boolean;
  /** Those of its set-up are run. `seconds` replaces that of the load. Default: those of the options. */
  readonly scenarios?: readonly (Scenario & {
    readonly name: ScenarioName;
    readonly seconds?: number;
  })[];
  afterwards?(cluster: Cluster): Promise<void>;
};

export const say = (line: string): void => void process.stderr.write(`${line}\n`);

export function sideOf(service: Service, program: string, title = service.workload.name): Side {
  const unmeasured = { recoveryTime: null, idleNode: null, runs: {}, failed: null };
  return { title, service, program, result: { service: service.workload.name, ...unmeasured } };
}

/** Of the node that needs most. */
async function idleNodeOf({ all }: Cluster): Promise<IdleCost> {
  await all.cluster.settled();
  const { cpuPercent, memories } = await idleCost(all.lab.nodes, IDLE_SECONDS);
  return { cpuPercent, occupiedMb: Math.round(Math.max(...memories.map(occupiedBy))) };
}

async function* runScenarios(cluster: Cluster, options: Options, turn: Turn) {
  const { setUp, runs } = turn;
  const scenarios: NonNullable<Turn['scenarios']> = turn.scenarios ?? options.scenarios;
  const { all, service, login } = cluster;
  const prepare = (argv: readonly string[]) => all.lab.client.run(argv, LONG_COMMAND_MS);
  let isFilled = false;
  for (const { name, fault, state, setUp: wanted, seconds = options.load.seconds } of scenarios) {
    const isReadOnly = state === 'read-only';
    if (wanted !== setUp || (isReadOnly && service.readOnly === undefined)) continue;
    const load =
      state === 'loaded' || isReadOnly
        ? { ...options.load, seconds, isReadOnly, comesBack: true }
        : null;
    if (load !== null && !isFilled) {
      await prepare(service.fill(login, load.scale));
      isFilled = true;
    }
    if (state === 'many-files') {
      if (service.addFiles === undefined) continue;
      await prepare(service.addFiles(login));
    }
    // The logins of the other clients would take much of the CPU time that the load needs to come back.
    const clients = isReadOnly ? 'busy' : 'all';
    for (let done = 0; done < runs; done += 1)
      yield { name, run: await runFault(cluster, fault, { clients, load }) };
  }
}

/** Adds the runs of one cluster to the side's result. After a failure, the result has the runs before it. */
export async function takeTurn(side: Side, options: Options, turn: Turn): Promise<void> {
  const { title, service, program } = side;
  const { setUp } = turn;
  const note = (more: Partial<ServiceRuns>) => {
    side.result = { ...side.result, ...more };
  };
  const lab = await openServiceLab(service, setUp === 'replicated' ? LEG_NODES.length : 1, say);
  try {
    const { recoveryTime } = options;
    const cluster = await startCluster(lab, service, { setUp, recoveryTime, daemon: program });
    if (setUp === 'recipe') note({ recoveryTime: cluster.recoveryTime });
    if (turn.measuresIdle) {
      note({ idleNode: await idleNodeOf(cluster) });
      say(`${title}, an idle node: ${JSON.stringify(side.result.idleNode)}`);
    }
    for await (const { name, run } of runScenarios(cluster, options, turn)) {
      const { runs } = side.result;
      note({ runs: { ...runs, [name]: [...(runs[name] ?? []), run] } });
      say(`${title} ${name}: ${JSON.stringify(run)}`);
    }
    await turn.afterwards?.(cluster);
  } catch (error) {
    say(`${title}: ${error}\nkept for a look: ${keepTraces(lab, service.workload.name)}`);
    note({ failed: String(error).split('\n')[0] ?? '' });
  } finally {
    await lab.down();
  }
}
