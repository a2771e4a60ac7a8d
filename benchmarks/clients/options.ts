/** The command line of the benchmark. */
import { parseArgs } from 'node:util';
import { readDuration } from '../../src/lib/duration.ts';
import { messageOf } from '../../src/lib/error.ts';
import { LabError } from '../../test/tools/lab/kernel/index.ts';
import { SCENARIOS } from './scenarios.ts';
import { SERVICES } from './services.ts';

const USAGE = `usage: npm run bench -- clients [--service NAME[,NAME…]] [--scenario NAME[,NAME…]] [--runs 3]
    [--load-seconds 60] [--scale 30] [--recovery-time recipe|none|DURATION] [--json]

  --service        ${SERVICES.map(({ workload }) => workload.name).join(', ')}
  --scenario       ${SCENARIOS.map(({ name }) => name).join(', ')}
  --load-seconds   how long the load runs before each fault of a loaded scenario
  --scale          the size of the loaded database, as pgbench counts it
  --recovery-time  replaces the target that the recipe prints, to show its price`;

/** `bench peers` has them too. */
export const LOAD_OPTIONS = {
  'load-seconds': { type: 'string', default: '60' },
  scale: { type: 'string', default: '30' },
} as const;

const refusal = (cause: string) => new LabError('USAGE', `${cause}\n${USAGE}`);

/** @throws LabError USAGE */
export function readOptions(args: readonly string[]) {
  const values = valuesOf(args);
  if (values.help) throw new LabError('USAGE', USAGE);
  const recoveryTime = values['recovery-time'];
  if (!['recipe', 'none'].includes(recoveryTime) && !readDuration(recoveryTime))
    throw refusal(`--recovery-time ${recoveryTime} is no duration with a unit`);
  return {
    services: chosen(SERVICES, ({ workload }) => workload.name, values.service),
    scenarios: chosen(SCENARIOS, ({ name }) => name, values.scenario),
    runs: count('runs', values.runs),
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
    runs: { type: 'string', default: '3' },
    ...LOAD_OPTIONS,
    'recovery-time': { type: 'string', default: 'recipe' },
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

function count(option: string, text: string): number {
  if (/^[1-9]\d{0,5}$/.test(text)) return Number(text);
  throw new LabError(
    'USAGE',
    `--${option} needs a whole number from 1 to 999999, and not "${text}"`,
  );
}
