/**
 * `npm run chaos`: the fault loop. See `USAGE`, and ../README.md.
 *
 * The exit status is 0 if no checker found a violation, 1 if one did or if most rounds were inconclusive, and 2 after
 * misuse or if the laboratory did not start. With `--json`, the last line of the standard output is the result, and
 * the progress goes to the standard error.
 */
import { parseArgs } from 'node:util';
import { deriveTimeouts } from '../../../../src/cluster/timing.ts';
import { messageOf } from '../../../../src/lib/error.ts';
import { SABOTAGES } from '../../mutants/catalogue.ts';
import { enterSandbox, whyNoSandbox } from '../../sandbox/sandbox.ts';
import { isSystem, runsOn, SYSTEMS } from '../../sandbox/systems.ts';
import { CASES } from '../cases/index.ts';
import { playCases } from '../cases/play.ts';
import { FAULTS } from '../faults/index.ts';
import { hostileUser } from '../faults/user.ts';
import { LabError } from '../kernel/index.ts';
import { labKinds } from '../open-lab.ts';
import { SETUPS } from '../setups/index.ts';
import type { Setup } from '../setups/setup.ts';
import { WORKLOADS } from '../workloads/index.ts';
import { Tally } from './run.ts';
import {
  checkSchedule,
  drawHiccupPair,
  drawSchedule,
  LARGEST_SEED,
  parseSchedule,
  parseSeed,
  withBackground,
} from './schedule.ts';
import { type Result, type Search, search, type Turn } from './search.ts';
import { groupNames, type SiteChoice, timeoutsOf, traitsOf } from './site.ts';

const names = (list: readonly { readonly name: string }[]) =>
  list.map(({ name }) => name).join(', ');

const USAGE = `usage: npm run chaos -- [OPTION…]
  --setup NAME         default three-nodes
  --workload NAME,…    one group for each; default postgresql, unless the set-up has its own
  --seed N             from 0 to ${LARGEST_SEED}; default 1
  --minutes N          begin no round after this time; default 5, unless the set-up has a number of rounds
  --rounds N           or after this many
  --faults NAME,…      draw only these
  --except NAME,…      draw all but these
  --hiccup-pairs       draw only two overlapping hiccups in each round, which must cost nothing
  --hostile-user       a local user attacks the nodes in every round, and not only in some
  --schedule TEXT      draw nothing, and play this: 'power-loss owner for 5000; at assigned freeze it stays'
  --case NAME,…        play these fixed cases, each on its own set-up
  --lab native|kernel  default: the first that set-up and workloads allow
  --system NAME        ${Object.keys(SYSTEMS).join(', ')}; default: this machine's
  --detection MS, --lease MS
  --sabotage WHAT      run the daemons with the mutant no-WHAT, such as fence, lease or self-silencing
  --keep-going         go on after a violation
  --json               print the result as the last line
  --list               name all set-ups, workloads, faults and cases`;

const text = { type: 'string' } as const;
const flag = { type: 'boolean', default: false } as const;
const OPTIONS = {
  setup: { ...text, default: 'three-nodes' },
  workload: text,
  seed: { ...text, default: '1' },
  minutes: text,
  rounds: text,
  faults: text,
  except: text,
  'hiccup-pairs': flag,
  'hostile-user': flag,
  schedule: text,
  case: text,
  lab: text,
  system: text,
  detection: text,
  lease: text,
  sabotage: text,
  'keep-going': flag,
  json: flag,
  list: flag,
  help: flag,
} as const;
const NOT_FOR_CASES = Object.keys(OPTIONS).filter(
  (option) => !['case', 'system', 'json'].includes(option),
);
type Values = ReturnType<typeof parseArgs<{ options: typeof OPTIONS }>>['values'];

function named<T extends { readonly name: string }>(
  what: string,
  list: readonly T[],
  name: string,
): T {
  const found = list.find((entry) => entry.name === name);
  if (found === undefined)
    throw new LabError('USAGE', `there is no ${what} "${name}". Choose from: ${names(list)}`);
  return found;
}

const allNamed = <T extends { readonly name: string }>(
  what: string,
  list: readonly T[],
  words: string,
): T[] => words.split(',').map((name) => named(what, list, name));

function positive(
  values: Values,
  option: 'minutes' | 'rounds' | 'detection' | 'lease',
): number | undefined {
  const given = values[option];
  if (given === undefined) return undefined;
  if (!(Number(given) > 0))
    throw new LabError('USAGE', `--${option} needs a number above 0, and not "${given}"`);
  return Number(given);
}

function choiceOf(values: Values, setup: Setup): SiteChoice {
  const kinds = labKinds.map((name) => ({ name }));
  const sabotages = SABOTAGES.map((name) => ({ name }));
  const choice = {
    setup,
    workloads: allNamed('workload', WORKLOADS, values.workload ?? setup.workloads ?? 'postgresql'),
    lab: values.lab === undefined ? undefined : named('back end', kinds, values.lab).name,
    sabotage:
      values.sabotage === undefined
        ? undefined
        : named('sabotage', sabotages, values.sabotage).name,
  };
  const usual = timeoutsOf(choice);
  const detectionMs = positive(values, 'detection') ?? usual.detectionMs;
  return {
    ...choice,
    timeouts: { detectionMs, leaseMs: positive(values, 'lease') ?? usual.leaseMs },
  };
}

function turnOf(values: Values, setup: Setup): Turn {
  const choice = choiceOf(values, setup);
  const { workloads } = choice;
  const seed = parseSeed(values.seed);
  const traits = traitsOf(choice);
  const usual = FAULTS.map(({ name }) => name).filter((name) => !setup.except?.includes(name));
  const wanted = allNamed('fault', FAULTS, values.faults ?? (setup.faults ?? usual).join());
  const unwanted = values.except === undefined ? [] : allNamed('fault', FAULTS, values.except);
  const faults = wanted.filter(
    (fault) => !unwanted.includes(fault) && (fault.fits?.(traits) ?? true),
  );
  const table = {
    ...traits,
    faults,
    groups: groupNames(workloads),
    timeouts: deriveTimeouts(timeoutsOf(choice)),
  };
  const fixed = values.schedule === undefined ? undefined : parseSchedule(values.schedule, FAULTS);
  const draw = values['hiccup-pairs'] ? drawHiccupPair : drawSchedule;
  const scheduleOf = (round: number) => {
    const schedule = fixed ?? draw(seed, round, table);
    return values['hostile-user'] ? withBackground(hostileUser, schedule) : schedule;
  };
  checkSchedule(scheduleOf(1), table);
  const given = { ...values, setup: setup.name };
  const ofSite = ['setup', 'workload', 'lab', 'system', 'detection', 'lease', 'sabotage'] as const;
  const siteArguments = ofSite
    .flatMap((option) => (given[option] === undefined ? [] : `--${option} ${given[option]}`))
    .join(' ');
  return { choice, scheduleOf, siteArguments };
}

function searchOf(values: Values, setup: Setup, command: string): Search {
  const minutes = positive(values, 'minutes');
  const usual = values.schedule === undefined ? setup.rounds : 1;
  const rounds = positive(values, 'rounds') ?? (minutes === undefined ? usual : undefined);
  return {
    turns: (setup.turns ?? [setup]).map((each) => turnOf(values, each)),
    rounds: rounds ?? Number.POSITIVE_INFINITY,
    durationMs: 60_000 * (minutes ?? (rounds === undefined ? 5 : Number.POSITIVE_INFINITY)),
    keepsGoing: values['keep-going'],
    command,
  };
}

/** Starts this command again inside the sandbox, unless it is there already. */
function enterSystem(system: string | undefined): void {
  if (system !== undefined && !isSystem(system))
    throw new LabError('USAGE', `there is no system "${system}"`);
  enterSandbox([], system);
  if (system !== undefined && !runsOn(system))
    throw new LabError('USAGE', `${system} needs the sandbox, but ${whyNoSandbox()}`);
}

function listing(): string {
  const lines = (list: readonly { name: string; about: string }[]) =>
    list.map(({ name, about }) => `  ${name.padEnd(36)}${about}`);
  return [
    'set-ups:',
    ...lines(SETUPS),
    `workloads: ${names(WORKLOADS)}`,
    `faults: ${names(FAULTS)}`,
    'cases:',
    ...lines(CASES),
  ].join('\n');
}

async function run(values: Values, tally: Tally, say: (line: string) => void): Promise<Result> {
  const quoted = process.argv
    .slice(2)
    .map((word) => (/^[\w,.-]+$/.test(word) ? word : `'${word}'`));
  if (values.case === undefined) {
    const setup = named('set-up', SETUPS, values.setup);
    const wish = searchOf(values, setup, ['npm run chaos --', ...quoted].join(' '));
    enterSystem(values.system ?? setup.system);
    return await search(wish, tally, say);
  }
  const ignored = NOT_FOR_CASES.find((option) =>
    process.argv.some((word) => word.startsWith(`--${option}`)),
  );
  if (ignored !== undefined)
    throw new LabError(
      'USAGE',
      `a case brings its own set-up and faults, so --${ignored} would have no effect`,
    );
  const cases = allNamed('case', CASES, values.case);
  enterSystem(values.system ?? cases.find(({ site }) => site.setup.system)?.site.setup.system);
  return await playCases(cases, tally, say);
}

/** Why a run has judged too little to pass. Null: it has judged enough. */
function shortfallOf({ faults, isMostlyInconclusive }: Tally): string | null {
  if (faults === 0) return 'no fault has had an effect.';
  return isMostlyInconclusive
    ? 'the host has stalled in most rounds. Give it less other work, or raise --detection.'
    : null;
}

async function main(): Promise<number> {
  const { values } = parseArgs({ options: OPTIONS });
  if (values.help || values.list) {
    console.log(values.help ? USAGE : listing());
    return 0;
  }
  const say = (line: string) =>
    void (values.json ? process.stderr : process.stdout).write(
      `${process.uptime().toFixed(1).padStart(6)} s  ${line}\n`,
    );
  const tally = new Tally();
  const { findings, pages } = await run(values, tally, say);
  // Cases have their own rule for stalls: see ../cases/play.ts.
  const shortfall = values.case === undefined ? shortfallOf(tally) : null;
  const ok = findings.length === 0 && shortfall === null;
  const { rounds, inconclusive, faults, acknowledged, lost, unread } = tally;
  say(`${rounds} rounds with ${faults} faults, ${inconclusive} inconclusive`);
  say(
    `${acknowledged} acknowledged writes, ${lost} lost${unread > 0 ? `, ${unread} not read back` : ''}`,
  );
  for (const [checker, why] of Object.entries(tally.unfed))
    say(`${checker} could not judge: ${why}`);
  if (shortfall !== null) say(`FAILED: ${shortfall}`);
  say(findings.length === 0 ? 'no violation' : `FAILED: ${findings.length} violations`);
  for (const page of pages) say(`the page of the failure: ${page}`);
  if (values.json)
    console.log(JSON.stringify({ ok, ...tally, violations: findings.length, findings, pages }));
  return ok ? 0 : 1;
}

try {
  process.exitCode = await main();
} catch (error) {
  const isUnknownOption = error instanceof TypeError && 'code' in error;
  console.error(isUnknownOption ? `${error.message}\n${USAGE}` : messageOf(error));
  process.exitCode = 2;
}
// A fault that a failed round could not end may still have a timer.
process.exit();
