/** The parts of the controls that tests share, or that run in a process with a mutant. */
import { createHash } from 'node:crypto';
import { play } from './run.ts';
import type { Sabotage } from './sabotage.ts';
import { type ScenarioName, scenarioScript } from './scenarios.ts';
import { type Script, scriptOf } from './script.ts';
import { shrink } from './shrink.ts';

/** A change to the simulated world may move the harm to a neighbouring seed. */
const WITHIN = 12;

async function rulesBrokenBy(script: Script): Promise<readonly string[]> {
  return (await play({ script })).violations.map(({ rule }) => rule);
}

/** Plays seeds until a broken rule matches `pattern`. Returns all rules that were broken. */
export async function seekHarm(
  scenario: ScenarioName,
  pattern: string,
  sabotage: readonly Sabotage[] = [],
): Promise<string> {
  const rules: string[] = [];
  for (let seed = 1; seed <= WITHIN && !new RegExp(pattern).test(rules.join()); seed += 1) {
    rules.push(...(await rulesBrokenBy({ ...scenarioScript(scenario, seed), sabotage })));
  }
  return rules.join();
}

/** Shrinks a script for the first rule that it breaks, and plays the result. */
export async function shrinkAndPlay(script: Script) {
  const [rule = ''] = await rulesBrokenBy(script);
  const { script: small } = await shrink({ script, rule, maxAttempts: 60 });
  return { rule, strikes: small.strikes.length, stillBroken: await rulesBrokenBy(small) };
}

/** A digest of every event of every node in the history of this seed. */
export async function printOf(seed: number): Promise<{ lines: number; digest: string }> {
  const hash = createHash('sha256');
  let lines = 0;
  const trace = (line: string): void => {
    lines += 1;
    hash.update(line);
  };
  await play({ script: scriptOf({ seed, safetyMs: 6_000 }), trace });
  return { lines, digest: hash.digest('hex') };
}
