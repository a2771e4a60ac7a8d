/** Runs units, and sees to it that each one leaves a result in the record. A failure does not end the run. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { ROOT, TIERS, type TierName } from '../tiers.ts';
import { bin } from './checks.ts';
import { ORDER_VARIABLE, type Order } from './order.ts';
import { appendToRecord, readRecord } from './record.ts';
import type { Run } from './result.ts';
import { releaseShardOf } from './shards.ts';
import type { Unit } from './units.ts';

type Check = Extract<Unit, { kind: 'check' }>;
type Test = Exclude<Unit, Check>;

export type Execution = {
  readonly run: Run;
  /** The seed with which a unit of drawn rounds has failed, if it has. */
  readonly failedSeedOf: (unit: Unit) => number | undefined;
  /** Ends the running processes, and begins no further unit. */
  readonly signal: AbortSignal;
};

/** The files of these tiers run side by side. Any other file may have a laboratory, which needs the whole machine. */
const SIDE_BY_SIDE: readonly TierName[] = ['fast', 'wide', 'programs'];
/** These tests need the engine and the images that `main.ts` of this folder makes. */
const CONTAINERS = 'test/e2e/containers/';
/** A command after these words is ended even if this process is killed. */
const TIED = ['setpriv', '--pdeathsig', 'TERM'];
/** Biome and vitest would otherwise leave files in the user's home directory. */
const TOOL_DIRECTORIES = {
  XDG_CACHE_HOME: join(ROOT, 'node_modules/.cache/xdg-cache'),
  XDG_DATA_HOME: join(ROOT, 'node_modules/.cache/xdg-data'),
};

/** The units of one batch share a vitest. Each laboratory has its own, so that its leftovers cannot harm the next. */
function batchOf(unit: Test): string {
  if (SIDE_BY_SIDE.includes(unit.tier)) return unit.tier;
  return unit.file.startsWith(CONTAINERS) ? CONTAINERS : `${releaseShardOf(unit)} ${unit.file}`;
}

function wrapperOf({ tier, file }: Test): readonly string[] {
  if (!TIERS[tier].needsRoot) return [];
  return tier !== 'programs' && file.startsWith(CONTAINERS)
    ? [...TIED, process.execPath, `${CONTAINERS}main.ts`]
    : [...TIED, 'sh', 'test/tools/sandbox/clean-up.sh'];
}

/**
 * Runs a command in a process group of its own, so that an interruption reaches all its children.
 * With `pipe`, it returns the command's output instead of printing it.
 */
async function execute(
  [file = '', ...argv]: readonly string[],
  { stdio, env, signal }: { stdio: 'inherit' | 'pipe'; env?: object; signal: AbortSignal },
): Promise<{ readonly ok: boolean; readonly output: string }> {
  if (signal.aborted) return { ok: false, output: '' };
  const child = spawn(file, argv, {
    cwd: ROOT,
    env: { ...process.env, ...TOOL_DIRECTORIES, ...env },
    stdio: ['ignore', stdio, stdio],
    detached: true,
  });
  const end = (): void => {
    if (child.pid !== undefined) process.kill(-child.pid, 'SIGTERM');
  };
  const streams = [child.stdout, child.stderr].filter((stream) => stream !== null);
  const outputs = Promise.all(streams.map((stream) => text(stream)));
  signal.addEventListener('abort', end);
  const [status] = await once(child, 'exit');
  signal.removeEventListener('abort', end);
  return { ok: status === 0, output: (await outputs).join('') };
}

/** Only a check that fails shows its output. */
async function runChecks(checks: readonly Check[], { run, signal }: Execution): Promise<void> {
  for (const { id, tier, command } of checks) {
    const beganMs = performance.now();
    const { ok, output } = await execute(command, { stdio: 'pipe', signal });
    if (signal.aborted) return;
    console.log(ok ? `  ok      ${id}` : `  FAILED  ${id}\n${output}`);
    const verdict = ok ? 'passed' : 'failed';
    const durationMs = Math.round(performance.now() - beganMs);
    const tests = [{ name: id, verdict, durationMs }] as const;
    appendToRecord(tier, { ...run, unit: id, verdict, durationMs, tests });
  }
}

async function runBatch(batch: readonly Test[], execution: Execution): Promise<void> {
  const { run, failedSeedOf, signal } = execution;
  const [first] = batch;
  if (first === undefined) return;
  const { tier } = first;
  const cases = batch.flatMap((unit) => {
    const seed = failedSeedOf(unit);
    return unit.kind === 'case' ? { name: unit.name, ...(seed !== undefined && { seed }) } : [];
  });
  const reporter = SIDE_BY_SIDE.includes(tier)
    ? './test/tools/runner/summary-reporter.ts'
    : 'verbose';
  const command = [
    ...wrapperOf(first),
    bin('vitest'),
    'run',
    `--project=${tier}`,
    ...new Set(batch.map(({ file }) => file)),
    `--reporter=${reporter}`,
    '--reporter=./test/tools/runner/record-reporter.ts',
  ];
  const env = { [ORDER_VARIABLE]: JSON.stringify({ run, cases } satisfies Order) };
  const { ok } = await execute(command, { stdio: 'inherit', env, signal });
  if (signal.aborted) return;

  const results = readRecord(tier).filter(({ begunAt }) => begunAt === run.begunAt);
  const verdictOf = ({ id }: Unit) => results.findLast(({ unit }) => unit === id)?.verdict;
  // If vitest has failed and no unit explains that, any of them may be the cause.
  const isUnexplained = !ok && batch.every((unit) => verdictOf(unit) === 'passed');
  for (const unit of batch.filter((unit) => isUnexplained || verdictOf(unit) === undefined)) {
    const seed = failedSeedOf(unit);
    appendToRecord(tier, {
      ...run,
      unit: unit.id,
      verdict: 'unfinished',
      durationMs: 0,
      tests: [],
      ...(seed !== undefined && { seed }),
    });
  }
}

async function runTests(tests: readonly Test[], execution: Execution): Promise<void> {
  for (const batch of Map.groupBy(tests, batchOf).values()) await runBatch(batch, execution);
}

export async function runUnits(units: readonly Unit[], execution: Execution): Promise<void> {
  const checks = units.filter((unit) => unit.kind === 'check');
  const tests = units.filter((unit) => unit.kind !== 'check');
  await Promise.all([runChecks(checks, execution), runTests(tests, execution)]);
}
