/**
 * `npm test [-- TIER [WORD…] [--piece I/N]]`: runs one tier of `tiers.ts`, by default the fast one.
 *
 * The exit status is 0 only if every chosen test ran and passed. It is 1 if one failed, if one was skipped, or if this
 * machine cannot run the tier. It is 2 after misuse.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { BASICS, PROGRAMS_TIER } from './sandbox/needs.ts';
import { PackagesMissing, provide } from './sandbox/packages.ts';
import { enterSandbox, whyNoSandbox } from './sandbox/sandbox.ts';
import {
  type Choice,
  type Counts,
  chosen,
  filesOf,
  isGreen,
  isTier,
  ROOT,
  TIERS,
  type TierName,
} from './tiers.ts';

const USAGE = `usage: npm test -- [${Object.keys(TIERS).join('|')}] [WORD…] [--piece I/N]
  WORD         only the files whose path has one of these words
  --piece I/N  only the I-th of N pieces`;
/** These tests need the engine and the images that `main.ts` of this folder makes. */
const CONTAINERS = 'test/e2e/containers/';
/** A command after these words is ended even if this process is killed. */
const TIED = ['setpriv', '--pdeathsig', 'TERM'];

const bin = (name: string): string => join(ROOT, 'node_modules/.bin', name);
const CHECKS: Readonly<Record<string, readonly string[]>> = {
  types: [bin('tsc'), '--noEmit'],
  "the dashboard's types": [bin('tsc'), '--noEmit', '-p', 'src/operator/dashboard/page'],
  lint: [bin('biome'), 'check', '--error-on-warnings', '.'],
  'unused code': [bin('knip'), '--production'],
};

const interruption = new AbortController();

function misuse(why: string): never {
  console.error(`${why}\n${USAGE}`);
  process.exit(2);
}

function request(): Choice & { readonly tier: TierName } {
  try {
    const options = { piece: { type: 'string', default: '1/1' } } as const;
    const { values, positionals } = parseArgs({ options, allowPositionals: true });
    const [tier = 'fast', ...words] = positionals;
    if (!isTier(tier)) return misuse(`There is no tier "${tier}".`);
    const [, number = 0, of = 0] = /^(\d+)\/(\d+)$/.exec(values.piece)?.map(Number) ?? [];
    if (number < 1 || number > of) return misuse(`There is no piece "${values.piece}".`);
    return { tier, words, piece: { number, of } };
  } catch (error) {
    return misuse(error instanceof Error ? error.message : String(error));
  }
}

/** Runs a command in a process group of its own, so that an interruption reaches all its children. */
async function succeeds([file = '', ...words]: readonly string[]): Promise<boolean> {
  if (interruption.signal.aborted) return false;
  const child = spawn(file, words, {
    cwd: ROOT,
    stdio: ['ignore', 'inherit', 'inherit'],
    detached: true,
  });
  const end = (): void => {
    if (child.pid !== undefined) process.kill(-child.pid, 'SIGTERM');
  };
  interruption.signal.addEventListener('abort', end);
  const [status] = await once(child, 'exit');
  interruption.signal.removeEventListener('abort', end);
  return status === 0;
}

async function check(name: string, command: readonly string[]): Promise<Counts> {
  console.log(`checking ${name}`);
  const ok = await succeeds(command);
  return { passed: ok ? 1 : 0, failed: ok ? 0 : 1, skipped: 0 };
}

/** @param wrapper the command that runs vitest, if any */
async function vitest(
  tier: TierName,
  files: readonly string[],
  wrapper: readonly string[] = [],
): Promise<Counts> {
  const folder = mkdtempSync(join(tmpdir(), 'holdfast-test-'));
  const path = join(folder, 'counts.json');
  process.env['HOLDFAST_COUNTS'] = path;
  const ok = await succeeds([
    ...[...wrapper, bin('vitest'), 'run', `--project=${tier}`, ...files],
    ...['--reporter=default', '--reporter=./test/tools/counts-reporter.ts'],
  ]);
  const counts: Counts = existsSync(path)
    ? JSON.parse(readFileSync(path, 'utf8'))
    : { passed: 0, failed: 0, skipped: 0 };
  rmSync(folder, { recursive: true });
  // A file that cannot be loaded has no failed test.
  return { ...counts, failed: Math.max(counts.failed, ok ? 0 : 1) };
}

async function run(tier: TierName, files: readonly string[]): Promise<Counts> {
  const results: Counts[] = [];
  if (tier === 'fast' && files.length === filesOf(tier).length) {
    for (const [name, command] of Object.entries(CHECKS)) results.push(await check(name, command));
  }
  const needsEngine = (file: string): boolean =>
    (tier === 'machines' || tier === 'long') && file.startsWith(CONTAINERS);
  const [plain, contained] = [
    files.filter((file) => !needsEngine(file)),
    files.filter(needsEngine),
  ];
  const wrapper = tier === 'fast' ? [] : [...TIED, 'sh', 'test/tools/sandbox/clean-up.sh'];
  if (plain.length > 0) results.push(await vitest(tier, plain, wrapper));
  if (contained.length > 0) {
    results.push(
      await vitest(tier, contained, [...TIED, process.execPath, `${CONTAINERS}main.ts`]),
    );
  }
  const sum = (key: keyof Counts): number => results.reduce((all, one) => all + one[key], 0);
  return { passed: sum('passed'), failed: sum('failed'), skipped: sum('skipped') };
}

function otherTiers(): string {
  const lines = Object.entries(TIERS)
    .filter(([name]) => name !== 'fast')
    .map(([name, { holds, minutes }]) => {
      return `  npm test -- ${name.padEnd(8)} ${String(minutes).padStart(4)} min  ${holds}`;
    });
  const needs = 'The other tiers need root on Debian 12. They change nothing on the machine:';
  return [needs, ...lines].join('\n');
}

const { tier, ...choice } = request();
const files = chosen(filesOf(tier), choice);
if (files.length === 0) misuse(`No file of the tier "${tier}" was chosen.`);
if (tier !== 'fast') {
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

const counts = await run(tier, files);
const { passed, failed, skipped } = counts;
const seconds = (performance.now() / 1_000).toFixed(0);
console.log(`\n${tier}: ${passed} passed, ${failed} failed, ${skipped} skipped, in ${seconds} s`);
if (tier === 'fast') console.log(`\n${otherTiers()}`);
process.exitCode = isGreen(counts) ? 0 : 1;
