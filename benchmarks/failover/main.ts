/**
 * `npm run bench -- failover`: how long clients wait. One cluster in a laboratory, one fault after
 * the other; a client opens a connection every 5 ms. The last line of the output is the result. When
 * its time is up, or it is told to end, what it has seen is the result.
 */
import { readFileSync } from 'node:fs';
import { cpus } from 'node:os';
import { parseArgs } from 'node:util';
import type { Timeouts } from '../../src/cluster/timing.ts';
import { networkWitness, witnessOn } from '../../test/tools/lab/failover-lab.ts';
import { LabError } from '../../test/tools/lab/kernel/index.ts';
import { isLabKind, openLab } from '../../test/tools/lab/open-lab.ts';
import { endWith } from '../help.ts';
import { timeoutOptions, timeoutsFrom } from '../timeouts.ts';
import { Campaign, type Seen } from './campaign.ts';
import { FAULTS } from './faults.ts';
import type { Floor } from './floor.ts';
import { keep } from './pieces.ts';

const USAGE = `usage: npm run bench -- failover [--fault NAME[,NAME…]] [--lab native|kernel] [--runs N]
    [--detection 100ms] [--lease 6s] [--start-ms N] [--prestart] [--label TEXT] [--json]
    [--add] [--seconds N] [--slow MS] [--servers 2…16] [--witness network|disk] [--groups N]
${FAULTS.map(({ name, about }) => `  ${name.padEnd(18)} ${about}`).join('\n')}

  --servers 2  two servers and a witness; without isolate, which an owner that leads survives
  --witness    of two servers; a disk needs --lab kernel, whose target has COMPARE AND WRITE
  --groups N   so many in all; only the first has resources
  --add        adds to the earlier runs of the same name; with --save, to those in results/
  --seconds N  begins no run after this, and takes the floor then
  --slow MS    keeps the logs and traces of runs that take longer
`;

type Options = {
  readonly lab: string;
  readonly timeouts: Timeouts;
  readonly runs: number;
  readonly servers: number;
  readonly groups: number;
  readonly startMs: number;
  readonly prestart: boolean;
  readonly witness: string;
  readonly label: string;
  readonly faults: readonly string[];
  readonly add: boolean;
  readonly seconds: number;
  readonly slowMs: number;
};

function read(): Options {
  const { values } = parseArgs({
    options: {
      fault: { type: 'string', default: 'power-loss' },
      lab: { type: 'string', default: 'native' },
      runs: { type: 'string', default: '20' },
      servers: { type: 'string', default: '3' },
      groups: { type: 'string', default: '1' },
      ...timeoutOptions(),
      'start-ms': { type: 'string', default: '20' },
      prestart: { type: 'boolean', default: false },
      witness: { type: 'string', default: 'network' },
      label: { type: 'string', default: '' },
      json: { type: 'boolean', default: false },
      add: { type: 'boolean', default: false },
      seconds: { type: 'string', default: '36000' },
      slow: { type: 'string', default: '700' },
      help: { type: 'boolean', default: false },
    },
  });
  if (values.help) endWith(0, USAGE);
  const runs = Number(values.runs);
  const startMs = Number(values['start-ms']);
  const servers = Number(values.servers);
  const groups = Number(values.groups);
  const all = FAULTS.map(({ name }) => name).filter((name) => servers > 2 || name !== 'isolate');
  const faults = values.fault === 'all' ? all : values.fault.split(',');
  const { lab, witness, prestart, add } = values;
  const hasWitness = witness === 'network' || (witness === 'disk' && lab === 'kernel');
  const known =
    hasWitness &&
    Number.isInteger(servers) &&
    servers >= 2 &&
    servers <= 16 &&
    groups >= 1 &&
    faults.every((name) => all.includes(name));
  if (!known || !Number.isSafeInteger(runs) || runs < 1 || !(startMs >= 0)) {
    throw new LabError('USAGE', USAGE);
  }
  const size = servers === 2 ? `${witness}-witness` : `${servers}-servers`;
  const label = [servers === 3 ? '' : size, groups > 1 && `${groups}-groups`, values.label]
    .filter(Boolean)
    .join('-');
  const timeouts = timeoutsFrom(values);
  const times = { seconds: Number(values.seconds), slowMs: Number(values.slow) };
  return {
    lab,
    timeouts,
    runs,
    servers,
    groups,
    startMs,
    prestart,
    witness,
    label,
    faults,
    add,
    ...times,
  };
}

function machine(): string {
  const release = readFileSync('/proc/sys/kernel/osrelease', 'utf8').trim();
  return `${cpus().length} × ${cpus()[0]?.model.trim()}, Linux ${release}`;
}

function loadAverage(): string {
  return readFileSync('/proc/loadavg', 'utf8').trim();
}

/** The end of the time that was given, or a signal; the second one is not ours. */
function ending(seconds: number): { readonly time: AbortSignal; readonly told: AbortSignal } {
  const told = new AbortController();
  for (const name of ['SIGTERM', 'SIGINT'] as const) process.once(name, () => told.abort());
  return { time: AbortSignal.timeout(seconds * 1_000), told: told.signal };
}

type Measured = Seen & { readonly fault: string; readonly load: { before: string; after: string } };

async function main(): Promise<void> {
  const options = read();
  const { lab: kind } = options;
  if (!isLabKind(kind)) {
    throw new LabError('USAGE', USAGE);
  }
  const { time, told } = ending(options.seconds);
  const say = (line: string): void => void process.stderr.write(`${line}\n`);
  const lab = await openLab(kind, {
    nodes: options.servers,
    luns: options.servers === 2 ? 2 : 1,
    say,
  });
  const measured: Measured[] = [];
  const floors = new Map<boolean, Floor>();
  try {
    const end = AbortSignal.any([time, told]);
    const startWitness = options.witness === 'disk' ? witnessOn : networkWitness;
    const witness = options.servers === 2 ? await startWitness(lab, 1) : undefined;
    const campaign = await Campaign.start({ ...options, lab, witness, end, now: told, say });
    for (const fault of FAULTS.filter((candidate) => options.faults.includes(candidate.name))) {
      if (end.aborted) break;
      const before = loadAverage();
      const seen = await campaign.run(fault, options.runs);
      measured.push({ ...seen, fault: fault.name, load: { before, after: loadAverage() } });
      if (seen.failed !== null) break;
    }
    for (const orderly of [false, ...(options.faults.some(isGraceful) ? [true] : [])]) {
      if (told.aborted) break;
      const floor = await campaign.floor(orderly).catch((error: unknown) => failure(error));
      if (floor !== null) floors.set(orderly, floor);
    }
  } finally {
    conclude(measured, floors, options);
    await lab.down();
  }
}

/** What was seen before is worth more than the floor. */
function failure(error: unknown): null {
  process.stderr.write(`no floor: ${String(error).split('\n')[0]}\n`);
  return null;
}

function isGraceful(name: string): boolean {
  return FAULTS.find((fault) => fault.name === name)?.orderly === true;
}

function conclude(
  measured: readonly Measured[],
  floors: ReadonlyMap<boolean, Floor>,
  options: Options,
): void {
  for (const { fault, ...seen } of measured) {
    if (seen.runs.length === 0 && seen.failed === null) continue;
    const { lab, timeouts, startMs, prestart } = options;
    const floor = floors.get(false) ?? null;
    const moved = isGraceful(fault) ? { moved: floors.get(true) ?? null } : {};
    const piece = { machine: machine(), floor, ...moved, ...seen };
    const result = keep({ lab, ...timeouts, fault, startMs, prestart }, piece, options);
    console.log(JSON.stringify(result));
    if (seen.failed !== null) process.exitCode = 1;
  }
}

try {
  await main();
} catch (error) {
  process.stderr.write(`${error instanceof Error ? error.message : error}\n`);
  process.exitCode = error instanceof LabError && error.code === 'USAGE' ? 2 : 1;
}
