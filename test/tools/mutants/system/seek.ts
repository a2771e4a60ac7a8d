/**
 * A process of its own that plays a scenario, with or without a mutant, until a promise is broken:
 * `node seek.ts SCENARIO SEEDS`. Prints one line of JSON, `{"seed":…,"rule":…,"words":…}` or
 * `{"seed":null}`. `../hook.ts` loads the mutant.
 */
import type { ScriptName } from '../../owner/named-scripts.ts';
import { readRegression } from '../../simulation/regression.ts';
import type { ScenarioName } from '../../simulation/scenarios.ts';
import { EXPLORATION, LONE_OWNER } from './system-mutant.ts';

type Found = {
  readonly seed: number | null;
  readonly rule?: string;
  readonly words?: string;
};

const MOST_STATES = 4_000_000;
const [scenario = 'mixed', seeds = '1'] = process.argv.slice(2);

process.stdout.write(`${JSON.stringify(await found())}\n`);

async function found(): Promise<Found> {
  if (scenario.startsWith(EXPLORATION)) return await explored(scenario.slice(EXPLORATION.length));
  if (scenario.startsWith(LONE_OWNER))
    return await playedAlone(scenario.slice(LONE_OWNER.length) as ScriptName);
  const { play } = await import('../../simulation/run.ts');
  const { scenarioScript } = await import('../../simulation/scenarios.ts');
  for (let seed = 1; seed <= Number(seeds); seed += 1) {
    const script = scenario.endsWith('.json')
      ? readRegression(scenario)
      : scenarioScript(scenario as ScenarioName, seed);
    const [first] = (await play({ script })).violations;
    if (first === undefined) continue;
    return { seed, rule: first.rule, words: `${first.node}: ${first.words}` };
  }
  return { seed: null };
}

/** A script of the owner's random test. */
async function playedAlone(name: ScriptName): Promise<Found> {
  const { play } = await import('../../owner/play.ts');
  const { SCRIPTS } = await import('../../owner/named-scripts.ts');
  const { violation } = await play(SCRIPTS[name]);
  if (violation === null) return { seed: null };
  return { seed: 1, rule: violation.rule, words: violation.words };
}

/** Every history of a scope, instead of seeds. */
async function explored(scope: string): Promise<Found> {
  const { Explorer } = await import('../../../fencing/exploration/explorer.ts');
  const { REAL } = await import('../../../fencing/exploration/protocol.ts');
  const { scopeOf } = await import('../../../fencing/exploration/scope.ts');
  const explorer = new Explorer(scopeOf(scope), REAL, null, { maxStates: MOST_STATES });
  const { finding } = explorer.run();
  if (finding === null) return { seed: null };
  return { seed: 1, rule: finding.harm, words: `after ${finding.path.length} steps` };
}
