/**
 * `npm run bench -- clients`: what the unmodified clients of a database have of a move and of a power loss. The toy
 * runs first, and then each service in a laboratory of its own. The last line of the output is the result.
 */
import { messageOf } from '../../src/lib/error.ts';
import { keepTraces } from '../../test/tools/lab/keep-traces.ts';
import { LabError } from '../../test/tools/lab/kernel/index.ts';
import { idleCost, occupiedBy } from '../node-cost.ts';
import { keepResults } from '../results.ts';
import { type Cluster, openServiceLab, runFault, startCluster } from './cluster.ts';
import { type Options, readOptions } from './options.ts';
import type { ScenarioName } from './scenarios.ts';
import type { Service } from './services.ts';
import { type IdleCost, lastLine, type Run, type ServiceRuns } from './summary.ts';
import { measureToy } from './toy.ts';
import { LONG_COMMAND_MS } from './trial.ts';

const IDLE_SECONDS = 20;

const say = (line: string): void => void process.stderr.write(`${line}\n`);

/** Of the node that needs most. */
async function idleNodeOf({ all }: Cluster): Promise<IdleCost> {
  await all.cluster.settled();
  const { cpuPercent, memories } = await idleCost(all.lab.nodes, IDLE_SECONDS);
  return { cpuPercent, occupiedMb: Math.round(Math.max(...memories.map(occupiedBy))) };
}

async function* runScenarios(cluster: Cluster, options: Options) {
  const { all, service, login } = cluster;
  const prepare = (argv: readonly string[]) => all.lab.client.run(argv, LONG_COMMAND_MS);
  let isFilled = false;
  for (const { name, fault, state } of options.scenarios) {
    const load = state === 'loaded' ? options.load : null;
    if (load !== null && !isFilled) {
      await prepare(service.fill(login, load.scale));
      isFilled = true;
    }
    if (state === 'many-files') {
      if (service.addFiles === undefined) continue;
      await prepare(service.addFiles(login));
    }
    for (let done = 0; done < options.runs; done += 1)
      yield { name, run: await runFault(cluster, fault, { clients: 'all', load }) };
  }
}

/** After a failure, the result has the runs before it. */
async function measure(service: Service, options: Options): Promise<ServiceRuns> {
  const { name: title } = service.workload;
  const runs: Partial<Record<ScenarioName, readonly Run[]>> = {};
  let result: ServiceRuns = {
    service: title,
    recoveryTime: null,
    idleNode: null,
    runs,
    failed: null,
  };
  const lab = await openServiceLab(service, 1, say);
  try {
    const cluster = await startCluster(lab, service, options.recoveryTime);
    result = { ...result, recoveryTime: cluster.recoveryTime, idleNode: await idleNodeOf(cluster) };
    say(`${title}, an idle node: ${JSON.stringify(result.idleNode)}`);
    for await (const { name, run } of runScenarios(cluster, options)) {
      runs[name] = [...(runs[name] ?? []), run];
      say(`${title} ${name}: ${JSON.stringify(run)}`);
    }
    return result;
  } catch (error) {
    say(`${title}: ${error}\nkept for a look: ${keepTraces(lab, title)}`);
    return { ...result, failed: String(error).split('\n')[0] ?? '' };
  } finally {
    await lab.down();
  }
}

async function main(): Promise<void> {
  const options = readOptions(process.argv.slice(2));
  const { load } = options;
  const toy = await measureToy(options.runs, say);
  const services: ServiceRuns[] = [];
  for (const service of options.services) services.push(await measure(service, options));
  const line = lastLine(services, toy);
  const table = line.services.map((service) => ({ ...service, load, toy: line.toy }));
  keepResults('clients-native', table, ['service', 'recoveryTime']);
  console.log(JSON.stringify({ lab: 'native', load, ...line }));
  if (!line.complete) process.exitCode = 1;
}

try {
  await main();
} catch (error) {
  say(messageOf(error));
  process.exitCode = error instanceof LabError && error.code === 'USAGE' ? 2 : 1;
}
