/** Runs a scenario inside a test, in a kernel laboratory of its own. */
import { onTestFinished } from 'vitest';
import { openLab } from './open-lab.ts';
import { Report, type Scenario, type ScenarioContext } from './scenario.ts';

export async function play(scenario: Scenario, wishes: Partial<ScenarioContext> = {}) {
  const options = { nodes: 3, luns: 1, ...scenario.lab };
  const lab = await openLab('kernel', options);
  onTestFinished(() => lab.down());
  const report = new Report((line) => void process.stderr.write(`${line}\n`));
  const { checks, summary } = await scenario.run({
    lab,
    options,
    report,
    sabotage: undefined,
    runs: 1,
    ...wishes,
  });
  return { failed: checks.filter(({ ok }) => !ok), summary };
}
