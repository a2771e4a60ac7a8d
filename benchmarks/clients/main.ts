/**
 * `npm run bench -- clients`: what the unmodified clients of a database have of a move and of a power loss. The
 * baseline is the toy, which runs first, or with `--against` another commit, which takes turns with the work tree.
 * The last line of the output is the result.
 */
import { messageOf } from '../../src/lib/error.ts';
import { keepTraces } from '../../test/tools/lab/keep-traces.ts';
import { LabError } from '../../test/tools/lab/kernel/index.ts';
import { bundledProgram, programOfCommit } from '../../test/tools/lab/program.ts';
import { idleCost, occupiedBy } from '../node-cost.ts';
import { keepResults } from '../results.ts';
import { type Cluster, openServiceLab, runFault, startCluster } from './cluster.ts';
import { type Options, readOptions } from './options.ts';
import type { SetUp } from './scenarios.ts';
import type { Service } from './services.ts';
import { compared, type IdleCost, lastLine, NO_TOY, type ServiceRuns } from './summary.ts';
import { measureToy } from './toy.ts';
import { LONG_COMMAND_MS } from './trial.ts';

const IDLE_SECONDS = 60;

/** One version of Holdfast with one service, and what was measured of it so far. */
type Side = {
  readonly title: string;
  readonly service: Service;
  /** Its `holdfast.js`. */
  readonly program: string;
  result: ServiceRuns;
};

/** What one cluster does. */
type Turn = { readonly setUp: SetUp; readonly runs: number; readonly measuresIdle: boolean };

const say = (line: string): void => void process.stderr.write(`${line}\n`);

function sideOf(service: Service, program: string, title = service.workload.name): Side {
  const unmeasured = { recoveryTime: null, idleNode: null, runs: {}, failed: null };
  return { title, service, program, result: { service: service.workload.name, ...unmeasured } };
}

/** Of the node that needs most. */
async function idleNodeOf({ all }: Cluster): Promise<IdleCost> {
  await all.cluster.settled();
  const { cpuPercent, memories } = await idleCost(all.lab.nodes, IDLE_SECONDS);
  return { cpuPercent, occupiedMb: Math.round(Math.max(...memories.map(occupiedBy))) };
}

async function* runScenarios(cluster: Cluster, options: Options, { setUp, runs }: Turn) {
  const { all, service, login } = cluster;
  const prepare = (argv: readonly string[]) => all.lab.client.run(argv, LONG_COMMAND_MS);
  let isFilled = false;
  for (const { name, fault, state, setUp: wanted } of options.scenarios) {
    const isReadOnly = state === 'read-only';
    if (wanted !== setUp || (isReadOnly && service.readOnly === undefined)) continue;
    const load =
      state === 'loaded' || isReadOnly ? { ...options.load, isReadOnly, comesBack: true } : null;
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
async function takeTurn(side: Side, options: Options, turn: Turn): Promise<void> {
  const { title, service, program } = side;
  const { setUp } = turn;
  const note = (more: Partial<ServiceRuns>) => {
    side.result = { ...side.result, ...more };
  };
  const lab = await openServiceLab(service, 1, say);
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
  } catch (error) {
    say(`${title}: ${error}\nkept for a look: ${keepTraces(lab, service.workload.name)}`);
    note({ failed: String(error).split('\n')[0] ?? '' });
  } finally {
    await lab.down();
  }
}

const setUpsOf = ({ scenarios }: Options) => new Set(scenarios.map(({ setUp }) => setUp));

async function besideTheToy(options: Options) {
  const { runs, load } = options;
  const toy = await measureToy(runs, say);
  const program = await bundledProgram();
  const sides = options.services.map((service) => sideOf(service, program));
  for (const side of sides) {
    for (const setUp of setUpsOf(options))
      await takeTurn(side, options, { setUp, runs, measuresIdle: setUp === 'recipe' });
  }
  const line = lastLine(
    sides.map(({ result }) => result),
    toy,
  );
  const table = line.services.map((service) => ({ ...service, load, toy: line.toy }));
  keepResults('clients-native', table, ['service', 'recoveryTime']);
  return line;
}

/** The sides take turns in going first, so a host that becomes slower or faster favours neither. */
async function againstCommit(commit: string, service: Service, options: Options) {
  const own = sideOf(service, await bundledProgram(), 'work tree');
  const other = sideOf(service, await programOfCommit(commit), commit);
  for (let round = 0; round < options.runs; round += 1) {
    for (const setUp of setUpsOf(options)) {
      for (const side of round % 2 === 0 ? [other, own] : [own, other])
        await takeTurn(side, options, { setUp, runs: 1, measuresIdle: false });
    }
  }
  const against = { commit, ...compared(own.result, other.result) };
  const line = lastLine([own.result], NO_TOY);
  const table = [{ ...line.services[0], load: options.load, against }];
  keepResults('clients-against', table, ['service', 'recoveryTime']);
  return { ...line, complete: line.complete && other.result.failed === null, against };
}

async function main(): Promise<void> {
  const options = readOptions(process.argv.slice(2));
  const { load, against } = options;
  const line = await (against === null
    ? besideTheToy(options)
    : againstCommit(against.commit, against.service, options));
  console.log(JSON.stringify({ lab: 'native', load, ...line }));
  if (!line.complete) process.exitCode = 1;
}

try {
  await main();
} catch (error) {
  say(messageOf(error));
  process.exitCode = error instanceof LabError && error.code === 'USAGE' ? 2 : 1;
}
