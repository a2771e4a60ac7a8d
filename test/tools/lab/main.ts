/**
 * `npm run lab -- SCENARIO`: plays a scripted scenario. See `SYNOPSIS`. The exit status is 0 if all checks of all runs
 * held, 1 if not, and 2 after misuse. A sabotaged scenario is expected to fail: that is its use. With `--json`, the
 * last line of the standard output is one JSON object with `ok`, and the progress goes to the standard error.
 */

import { parseArgs } from 'node:util';
import { enterSandbox, whyNoSandbox } from '../sandbox/sandbox.ts';
import { isSystem, runsOn, SYSTEMS } from '../sandbox/systems.ts';
import { keepTraces } from './keep-traces.ts';
import { LabError } from './kernel/index.ts';
import type { Lab } from './lab.ts';
import { isLabKind, type LabKind, openLab } from './open-lab.ts';
import { runScenario } from './run-scenario.ts';
import { Report, type Scenario, type ScenarioReport } from './scenario.ts';
import { scenarios } from './scripted/index.ts';

type Run = ScenarioReport & {
  readonly run: number;
  readonly trace: string | null;
  readonly error?: string;
};

const SYNOPSIS =
  'usage: npm run lab -- SCENARIO [--lab kernel|native] [--json] [--runs N] [--minutes N] [--fault WHICH] ' +
  `[--system ${Object.keys(SYSTEMS).join('|')}] ` +
  '[--only PART,…] [--sabotage WHAT] [--keep]';

function usage(): string {
  const lines = scenarios.map(({ name, about, sabotages, faults, parts }) => {
    const broken = sabotages === undefined ? '' : ` [--sabotage ${sabotages.join('|')}]`;
    const chosen = faults === undefined ? '' : ` [--fault ${faults.join('|')}]`;
    const some = parts === undefined ? '' : ` [--only ${parts.join(',')}]`;
    return `  ${name.padEnd(18)} ${about}${chosen}${some}${broken}`;
  });
  return `${SYNOPSIS}\n${lines.join('\n')}\nAll other faults are cases of the fault loop: npm run chaos -- --list\n`;
}

async function runOnce(scenario: Scenario, run: number, options: Options): Promise<Run> {
  const say = (line: string): void =>
    void (options.json ? process.stderr : process.stdout).write(`${line}\n`);
  const report = new Report(say);
  const wanted = { nodes: 3, luns: 1, ...scenario.lab, transport: options.transport };
  let lab: Lab | undefined;
  const keepTrace = (): string | null => {
    if (lab === undefined) return null;
    const directory = keepTraces(lab, scenario.name);
    report.say(`to play it again: holdfast debug replay ${directory}`);
    return directory;
  };
  try {
    lab = await report.time('up', () =>
      openLab(options.lab, { ...wanted, keep: options.keep, say: (text) => report.say(text) }),
    );
    report.say(`${wanted.nodes} nodes and a target are up in ${lab.directory}`);
    const { sabotage, fault, endAfterMs } = options;
    const runs = scenario.repeatsItself === true ? options.runs : 1;
    const done = await runScenario(scenario, {
      lab,
      options: wanted,
      report,
      sabotage,
      fault,
      only: options.only,
      runs,
      endAfterMs,
    });
    return { run, trace: keepTrace(), ...done };
  } catch (error) {
    report.check('the scenario came to its end', false, String(error));
    return { run, trace: keepTrace(), ...report.done(), error: String(error) };
  } finally {
    await lab?.down();
  }
}

type Options = {
  readonly json: boolean;
  readonly keep: boolean;
  readonly lab: LabKind;
  readonly transport: 'iscsi' | 'nvme';
  readonly sabotage: string | undefined;
  readonly fault: string | undefined;
  readonly only: readonly string[] | undefined;
  readonly runs: number;
  readonly endAfterMs: number;
};

async function main(): Promise<number> {
  const { values, positionals } = parseArgs({
    allowPositionals: true,
    options: {
      json: { type: 'boolean', default: false },
      keep: { type: 'boolean', default: false },
      lab: { type: 'string', default: 'kernel' },
      system: { type: 'string' },
      runs: { type: 'string' },
      rounds: { type: 'string' },
      minutes: { type: 'string', default: 'Infinity' },
      sabotage: { type: 'string' },
      fault: { type: 'string' },
      only: { type: 'string' },
      help: { type: 'boolean', default: false },
    },
  });
  if (values.help) {
    process.stdout.write(usage());
    return 0;
  }
  const scenario = scenarios.find(({ name }) => name === positionals[0]);
  const runs = Number(values.runs ?? values.rounds ?? scenario?.usualRuns ?? 1);
  const endAfterMs = Number(values.minutes) * 60_000;
  const counts = Number.isSafeInteger(runs) && runs >= 1 && endAfterMs > 0;
  if (scenario === undefined || !counts || !isLabKind(values.lab))
    throw new LabError('USAGE', usage());
  const { json, keep, lab, sabotage, fault } = values;
  if (sabotage !== undefined && !scenario.sabotages?.includes(sabotage)) {
    throw new LabError('USAGE', `${scenario.name} knows no sabotage ${sabotage}\n${usage()}`);
  }
  if (fault !== undefined && !scenario.faults?.includes(fault)) {
    throw new LabError('USAGE', `${scenario.name} knows no fault ${fault}\n${usage()}`);
  }
  const only = values.only?.split(',');
  const unknown = only?.find((part) => !scenario.parts?.includes(part));
  if (unknown !== undefined) {
    throw new LabError('USAGE', `${scenario.name} has no part ${unknown}\n${usage()}`);
  }
  const transport = scenario.lab?.transport ?? 'iscsi';
  if (transport === 'nvme') {
    values.system ??= 'debian-testing';
    if (lab !== 'kernel' || values.system !== 'debian-testing')
      throw new LabError('USAGE', 'NVMe needs the kernel laboratory and debian-testing');
  }
  // The native laboratory has this machine's kernel, and so by default its programs too.
  const system = values.system ?? (lab === 'kernel' ? 'debian-13' : undefined);
  if (system !== undefined && !isSystem(system))
    throw new LabError('USAGE', `there is no system ${system}\n${usage()}`);
  enterSandbox([], system);
  if (system !== undefined && !runsOn(system))
    throw new LabError('USAGE', `${system} needs the sandbox, but ${whyNoSandbox()}`);
  const options: Options = { json, keep, lab, transport, sabotage, fault, only, runs, endAfterMs };
  const all: Run[] = [];
  const labs = scenario.repeatsItself === true ? 1 : runs;
  for (let run = 1; run <= labs; run += 1) all.push(await runOnce(scenario, run, options));
  const ok = all.every((run) => run.ok);
  if (values.json) {
    for (const line of all.flatMap(({ lines = [] }) => lines)) console.log(JSON.stringify(line));
    const facts = {
      ok,
      scenario: scenario.name,
      system: system ?? null,
      transport,
      sabotage: sabotage ?? null,
      trace: all.at(-1)?.trace,
    };
    const [{ summary, checks, measures, error } = {}] = all as readonly Partial<Run>[];
    const told =
      scenario.repeatsItself === true
        ? { ...summary, ...facts, checks, measures, ...(error === undefined ? {} : { error }) }
        : { ...summary, ...facts, runs: all };
    console.log(JSON.stringify(told));
  } else console.log(ok ? 'every check held' : 'NOT every check held');
  return ok ? 0 : 1;
}

try {
  process.exitCode = await main();
} catch (error) {
  const misused = error instanceof TypeError && 'code' in error; // what `parseArgs` does not know
  process.stderr.write(
    `${error instanceof Error ? error.message : error}\n${misused ? usage() : ''}`,
  );
  process.exitCode = 2;
}
