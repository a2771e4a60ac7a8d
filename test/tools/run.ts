/**
 * `npm test [-- TIER [WORD…]]`: runs one tier of `tiers.ts`, by default the fast one.
 *
 * The exit status is 0 only if every chosen test ran and passed. It is 1 if one failed, if one was skipped, or if this
 * machine cannot run the tier. It is 2 after misuse.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { parseArgs } from 'node:util';
import { BASICS, PROGRAMS_TIER } from './sandbox/needs.ts';
import { PackagesMissing, provide } from './sandbox/packages.ts';
import { enterSandbox, whyNoSandbox } from './sandbox/sandbox.ts';
import {
  type Counts,
  chosen,
  durationTable,
  filesOf,
  isGreen,
  isTier,
  type Results,
  ROOT,
  TIERS,
  type TierName,
} from './tiers.ts';

const USAGE = `usage: npm test -- [${Object.keys(TIERS).join('|')}] [WORD…]
  WORD  only the files whose path has one of these words`;
/** These tests need the engine and the images that `main.ts` of this folder makes. */
const CONTAINERS = 'test/e2e/containers/';
/** A command after these words is ended even if this process is killed. */
const TIED = ['setpriv', '--pdeathsig', 'TERM'];

const bin = (name: string): string => join(ROOT, 'node_modules/.bin', name);
/** With one thread, tsc needs the least CPU time, and leaves the rest to the tests. */
const TSC = [bin('tsc'), '--noEmit', '--singleThreaded'];
const CHECKS: Readonly<Record<string, readonly string[]>> = {
  types: TSC,
  "the dashboard's types": [...TSC, '-p', 'src/operator/dashboard/page'],
  lint: [bin('biome'), 'check', '--error-on-warnings', '.'],
  'unused code': [bin('knip'), '--production'],
};

/** In a tier that takes hours, one file may take one of them. So each test is printed when it ends. */
const REPORTERS: Readonly<Partial<Record<TierName, string>>> = {
  fast: './test/tools/summary-reporter.ts',
  long: 'verbose',
  release: 'verbose',
};

const NOTHING: Results = { passed: 0, failed: 0, skipped: 0, durations: [] };

const interruption = new AbortController();

function misuse(why: string): never {
  console.error(`${why}\n${USAGE}`);
  process.exit(2);
}

function request(): { readonly tier: TierName; readonly words: readonly string[] } {
  try {
    const [tier = 'fast', ...words] = parseArgs({ allowPositionals: true }).positionals;
    if (!isTier(tier)) return misuse(`There is no tier "${tier}".`);
    return { tier, words };
  } catch (error) {
    return misuse(error instanceof Error ? error.message : String(error));
  }
}

/**
 * Runs a command in a process group of its own, so that an interruption reaches all its children.
 * With `pipe`, it returns the command's output instead of printing it.
 */
async function execute(
  [file = '', ...argv]: readonly string[],
  stdio: 'inherit' | 'pipe',
): Promise<{ readonly ok: boolean; readonly output: string }> {
  if (interruption.signal.aborted) return { ok: false, output: '' };
  const child = spawn(file, argv, { cwd: ROOT, stdio: ['ignore', stdio, stdio], detached: true });
  const end = (): void => {
    if (child.pid !== undefined) process.kill(-child.pid, 'SIGTERM');
  };
  const streams = [child.stdout, child.stderr].filter((stream) => stream !== null);
  const outputs = Promise.all(streams.map((stream) => text(stream)));
  interruption.signal.addEventListener('abort', end);
  const [status] = await once(child, 'exit');
  interruption.signal.removeEventListener('abort', end);
  return { ok: status === 0, output: (await outputs).join('') };
}

/** Runs one check after the other. Only a check that fails shows its output. */
async function runChecks(): Promise<Results> {
  const counts = { passed: 0, failed: 0 };
  for (const [name, command] of Object.entries(CHECKS)) {
    const { ok, output } = await execute(command, 'pipe');
    console.log(ok ? `  ok      ${name}` : `  FAILED  ${name}\n${output}`);
    counts[ok ? 'passed' : 'failed'] += 1;
  }
  return { ...NOTHING, ...counts };
}

/** @param wrapper the command that runs vitest, if any */
async function vitest(
  tier: TierName,
  files: readonly string[],
  wrapper: readonly string[] = [],
): Promise<Results> {
  if (files.length === 0) return NOTHING;
  const folder = mkdtempSync(join(tmpdir(), 'holdfast-test-'));
  const path = join(folder, 'results.json');
  process.env['HOLDFAST_RESULTS'] = path;
  const reporters = [
    `--reporter=${REPORTERS[tier] ?? 'default'}`,
    '--reporter=./test/tools/results-reporter.ts',
  ];
  const command = [...wrapper, bin('vitest'), 'run', `--project=${tier}`, ...files, ...reporters];
  const { ok } = await execute(command, 'inherit');
  const results: Results = existsSync(path) ? JSON.parse(readFileSync(path, 'utf8')) : NOTHING;
  rmSync(folder, { recursive: true });
  // A file that cannot be loaded has no failed test.
  return { ...results, failed: Math.max(results.failed, ok ? 0 : 1) };
}

async function run(tier: TierName, files: readonly string[]): Promise<readonly Results[]> {
  if (tier === 'fast' && files.length === filesOf(tier).length) {
    console.log(`Checking types, lint and unused code, and running ${files.length} test files:`);
    console.log(`${TIERS.fast.holds}. This takes about ${TIERS.fast.minutes} minutes.`);
    return await Promise.all([runChecks(), vitest(tier, files)]);
  }
  if (!TIERS[tier].needsRoot) return [await vitest(tier, files)];
  const needsEngine = (file: string): boolean => tier !== 'programs' && file.startsWith(CONTAINERS);
  const plain = files.filter((file) => !needsEngine(file));
  const contained = files.filter(needsEngine);
  return [
    await vitest(tier, plain, [...TIED, 'sh', 'test/tools/sandbox/clean-up.sh']),
    await vitest(tier, contained, [...TIED, process.execPath, `${CONTAINERS}main.ts`]),
  ];
}

function totalOf(results: readonly Counts[]): Counts {
  const sum = (key: keyof Counts): number => results.reduce((all, part) => all + part[key], 0);
  return { passed: sum('passed'), failed: sum('failed'), skipped: sum('skipped') };
}

function otherTiers(): string {
  const lines = (withRoot: boolean): readonly string[] =>
    Object.entries(TIERS)
      .filter(([name, { needsRoot }]) => name !== 'fast' && needsRoot === withRoot)
      .map(([name, { holds, minutes }]) => {
        return `  npm test -- ${name.padEnd(8)} ${String(minutes).padStart(4)} min  ${holds}`;
      });
  return [
    'More tests that need only Node:',
    ...lines(false),
    'More tests that need root on Debian 12. They change nothing on the machine:',
    ...lines(true),
  ].join('\n');
}

const { tier, words } = request();
const files = chosen(filesOf(tier), words);
if (files.length === 0) misuse(`No file of the tier "${tier}" was chosen.`);
if (TIERS[tier].needsRoot) {
  const lack = whyNoSandbox();
  if (lack !== null) {
    console.error(`The tier "${tier}" cannot run: it needs root on Debian 12, but ${lack}.`);
    process.exit(1);
  }
  enterSandbox();
  try {
    provide(tier === 'programs' ? PROGRAMS_TIER : BASICS);
  } catch (error) {
    if (!(error instanceof PackagesMissing)) throw error;
    console.error(`The tier "${tier}" cannot run. ${error.message}`);
    process.exit(1);
  }
}
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'])
  process.on(signal, () => interruption.abort());

const results = await run(tier, files);
if (tier === 'long' || tier === 'release') {
  console.log(`\n${durationTable(results.flatMap(({ durations }) => durations))}`);
}
const counts = totalOf(results);
const { passed, failed, skipped } = counts;
const seconds = (performance.now() / 1_000).toFixed(0);
console.log(`\n${tier}: ${passed} passed, ${failed} failed, ${skipped} skipped, in ${seconds} s`);
if (tier === 'fast') console.log(`\n${otherTiers()}`);
process.exitCode = isGreen(counts) ? 0 : 1;
