/** `bench clients --replicated`: PostgreSQL with a running standby, in turns with one on a shared disk. */
import { PREVIOUS_COMMIT } from '../../test/e2e/support/releases.ts';
import { bundledProgram, programOfCommit } from '../../test/tools/lab/program.ts';
import { keepResults } from '../results.ts';
import type { Options } from './options.ts';
import { SCENARIOS, type ScenarioName, type SetUp } from './scenarios.ts';
import { postgresql } from './services.ts';
import { againstSharedDisk, type Throughput } from './summary.ts';
import { measureThroughput } from './throughput.ts';
import { type Side, say, sideOf, takeTurn } from './turn.ts';

/** Only the power loss depends on how long the load has run. The caches and the dirty pages level off sooner. */
const OTHER_LOADS_SECONDS = 20;

type Part = { readonly side: Side; readonly setUp: SetUp; readonly names: readonly ScenarioName[] };

export async function besideSharedDisk(options: Options) {
  const program = await bundledProgram();
  const standby = sideOf(postgresql, program, 'replicated');
  const disk = sideOf(postgresql, program, 'shared disk');
  const released = sideOf(postgresql, await programOfCommit(PREVIOUS_COMMIT), PREVIOUS_COMMIT);
  const parts: readonly Part[] = [
    { side: disk, setUp: 'untuned', names: ['loaded-move', 'loaded-power-loss'] },
    {
      side: standby,
      setUp: 'replicated',
      names: ['idle-power-loss', 'loaded-move', 'loaded-power-loss', 'warm-up'],
    },
    { side: released, setUp: 'untuned', names: ['warm-up'] },
  ];
  const throughputs: Throughput[] = [];
  const secondsOf = (name: ScenarioName) =>
    name === 'loaded-power-loss'
      ? options.load.seconds
      : Math.min(options.load.seconds, OTHER_LOADS_SECONDS);
  for (let round = 0; round < options.runs; round += 1) {
    for (const { side, setUp, names } of round % 2 === 0 ? parts : parts.toReversed()) {
      const scenarios = SCENARIOS.filter(
        (scenario) => names.includes(scenario.name) && options.scenarios.includes(scenario),
      ).map((scenario) => ({ ...scenario, setUp, seconds: secondsOf(scenario.name) }));
      if (scenarios.length === 0) continue;
      await takeTurn(side, options, {
        setUp,
        scenarios,
        runs: 1,
        measuresIdle: false,
        async afterwards(cluster) {
          if (side !== standby || !scenarios.some(({ state }) => state === 'loaded')) return;
          throughputs.push(await measureThroughput(cluster));
          say(`${side.title} throughput: ${JSON.stringify(throughputs.at(-1))}`);
        },
      });
    }
  }
  const line = againstSharedDisk({
    standby: standby.result,
    disk: disk.result,
    released: released.result,
    throughputs,
  });
  keepResults(
    'clients-replicated',
    [{ service: 'postgresql', load: options.load, ...line }],
    ['service'],
  );
  return line;
}
