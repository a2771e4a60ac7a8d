/** Runs a scenario inside a test, in a kernel laboratory of its own. A failed test leaves the nodes' traces. */
import { onTestFinished } from 'vitest';
import { keepTraces } from './keep-traces.ts';
import { openLab } from './open-lab.ts';
import { runScenario } from './run-scenario.ts';
import { type Check, Report, type Scenario, type ScenarioContext } from './scenario.ts';

export const say = (line: string): void => void process.stderr.write(`${line}\n`);

export async function play(scenario: Scenario, wishes: Partial<ScenarioContext> = {}) {
  const options = { nodes: 3, luns: 1, ...scenario.lab };
  const lab = await openLab('kernel', { ...options, say });
  onTestFinished(async ({ task }) => {
    try {
      if (task.result?.state === 'fail') say(`the traces: ${keepTraces(lab, scenario.name)}`);
    } finally {
      await lab.down();
    }
  });
  const report = new Report(say);
  const context = { lab, options, report, sabotage: undefined, runs: 1, ...wishes };
  const { checks, summary } = await runScenario(scenario, context);
  return { checks, failed: checks.filter(({ ok }) => !ok), summary };
}

/** The sentences that turned out false, one on each line. */
export function failuresIn({ checks }: { readonly checks: readonly Check[] }): string {
  return checks.flatMap(({ ok, what }) => (ok ? [] : what)).join('\n');
}
