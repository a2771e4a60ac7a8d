/** The command line of the benchmark. */
import { parseArgs } from 'node:util';
import { readDuration } from '../../src/lib/duration.ts';
import { messageOf } from '../../src/lib/error.ts';
import { LabError } from '../../test/tools/lab/kernel/index.ts';
import { endWith } from '../help.ts';
import { COMPARED, SCENARIOS } from './scenarios.ts';
import { postgresql, SERVICES } from './services.ts';

const USAGE = `usage: npm run bench -- clients [--service NAME[,NAME…]] [--scenario NAME[,NAME…]] [--runs N]
    [--load-seconds 60] [--scale 30] [--recovery-time DURATION] [--against COMMIT | --replicated] [--json]

  --service        ${SERVICES.map(({ workload }) => workload.name).join(', ')}
  --scenario       ${SCENARIOS.map(({ name }) => name).join(', ')}
  --runs           of each scenario; default: 3, or 5 with --against or --replicated
  --load-seconds   how long the load runs before each fault of a loaded scenario
  --scale          the size of the loaded database, as pgbench counts it
  --recovery-time  replaces the target that the recipe prints, to show its price
  --against        compares the work tree with this commit, in turns; for one service, by default PostgreSQL
  --replicated     compares PostgreSQL with a running standby and on a shared disk, in turns`;

/** `bench peers` has them too. */
export const LOAD_OPTIONS = {
  'load-seconds': { type: 'string', default: '60' },
  scale: { type: 'string', default: '30' },
} as const;

const DEFAULTS_AGAINST = {
  service: postgresql.workload.name,
  scenario: Object.values(COMPARED)
    .map(({ scenario }) => scenario)
    .join(),
  runs: '5',
};

const DEFAULTS_REPLICATED = { service: postgresql.workload.name, runs: '5' };

const refusal = (cause: string) => new LabError('USAGE', `${cause}\n${USAGE}`);

/** @throws LabError USAGE */
export function readOptions(args: readonly string[]) {
  const values = valuesOf(args);
  if (values.help) endWith(0, USAGE);
  const recoveryTime = values['recovery-time'];
  if (recoveryTime !== undefined && !readDuration(recoveryTime))
    throw refusal(`--recovery-time ${recoveryTime} is no duration with a unit`);
  const { against: commit, replicated: isReplicated } = values;
  const usual = commit === undefined ? { runs: '3' } : DEFAULTS_AGAINST;
  const defaults = isReplicated ? DEFAULTS_REPLICATED : usual;
  const { service, scenario, runs } = { ...defaults, ...values };
  const services = chosen(SERVICES, ({ workload }) => workload.name, service);
  const [only = postgresql, ...others] = services;
  if (commit !== undefined && others.length > 0) throw refusal('--against takes one service');
  if (isReplicated && (commit !== undefined || only !== postgresql || others.length > 0))
    throw refusal('--replicated takes only PostgreSQL, and no other commit');
  return {
    isReplicated,
    services,
    scenarios: chosen(SCENARIOS, ({ name }) => name, scenario),
    runs: count('runs', runs),
    against: commit === undefined ? null : { commit, service: only },
    load: loadFrom(values),
    recoveryTime,
  };
}

export type Options = ReturnType<typeof readOptions>;

/** @throws LabError USAGE */
export function loadFrom(values: Readonly<Record<keyof typeof LOAD_OPTIONS, string>>) {
  return {
    seconds: count('load-seconds', values['load-seconds']),
    scale: count('scale', values.scale),
  };
}

function valuesOf(args: readonly string[]) {
  const options = {
    service: { type: 'string' },
    scenario: { type: 'string' },
    runs: { type: 'string' },
    ...LOAD_OPTIONS,
    'recovery-time': { type: 'string' },
    against: { type: 'string' },
    replicated: { type: 'boolean', default: false },
    json: { type: 'boolean', default: false },
    help: { type: 'boolean', default: false },
  } as const;
  try {
    return parseArgs({ args: [...args], options }).values;
  } catch (error) {
    throw refusal(messageOf(error));
  }
}

/** In the order of `all`. Without a list, all are chosen. */
function chosen<T>(all: readonly T[], nameOf: (item: T) => string, list?: string): readonly T[] {
  const known = all.map(nameOf);
  const names = list?.split(',') ?? known;
  const unknown = names.find((name) => !known.includes(name));
  if (unknown !== undefined) throw refusal(`"${unknown}" is none of ${known.join(', ')}`);
  return all.filter((item) => names.includes(nameOf(item)));
}

/** @throws LabError USAGE */
export function count(option: string, text: string): number {
  if (/^[1-9]\d{0,5}$/.test(text)) return Number(text);
  throw new LabError(
    'USAGE',
    `--${option} needs a whole number from 1 to 999999, and not "${text}"`,
  );
}
