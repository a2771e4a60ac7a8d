/** Runs a scenario. If it fails without a sabotage, the report also shows what the target waits for. */
import type { Lab } from './lab.ts';
import type { Scenario, ScenarioContext, ScenarioReport } from './scenario.ts';

const LIMIT_MS = 5_000;
/** The kernel's last words, the stack of each waiting thread, and the open requests of the target's own disks. */
const TARGET_STATE = `dmesg | tail -n 30
  for pid in $(pgrep -r D); do cat /proc/$pid/comm; head -n 16 /proc/$pid/stack; done
  grep . /sys/block/ubd*/inflight`;

export async function runScenario(
  scenario: Scenario,
  context: ScenarioContext,
): Promise<ScenarioReport> {
  const { lab, report, sabotage } = context;
  let done: ScenarioReport | undefined;
  try {
    done = await scenario.run(context);
    return done;
  } finally {
    const isSurprise = done === undefined || (!done.ok && sabotage === undefined);
    if (isSurprise && lab.kind === 'kernel') report.say(await targetState(lab));
  }
}

async function targetState({ storage }: Lab): Promise<string> {
  if (!storage.isOn) return '--- the target is off';
  return `--- the target\n${(await storage.exec(TARGET_STATE, LIMIT_MS)).output}`;
}
