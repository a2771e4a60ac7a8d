/**
 * Installs StrykerJS, and runs it on one source file. Stryker works on a copy of the project in a temporary folder.
 *
 * Reference: https://stryker-mutator.io/docs/stryker-js/configuration/
 */
import { execFileSync } from 'node:child_process';
import { cpSync, existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ROOT } from '../tiers.ts';

const MANIFESTS = join(import.meta.dirname, 'stryker');
/** Below the project's `node_modules`, so that Stryker finds the project's vitest. */
const INSTALLED = join(ROOT, 'node_modules/.cache/holdfast-stryker');
const PACKAGES = join(INSTALLED, 'node_modules/@stryker-mutator');

type Position = { readonly line: number; readonly column: number };

/** An entry of Stryker's JSON report. Lines and columns count from 1. */
export type GeneratedMutant = {
  readonly status: 'Killed' | 'Timeout' | 'RuntimeError' | 'Survived' | 'NoCoverage' | 'Ignored';
  readonly location: { readonly start: Position; readonly end: Position };
  readonly replacement: string;
};

export type StrykerRun = {
  /** From the repository's root. */
  readonly file: string;
  /** `FIRST-LAST`, or undefined for the whole file. */
  readonly lines: string | undefined;
  readonly tests: readonly string[];
  readonly jobs: number;
};

/** Does nothing if the versions of the lock file are installed. */
export function installStryker(): void {
  const lock = readFileSync(join(MANIFESTS, 'package-lock.json'), 'utf8');
  const installedLock = join(INSTALLED, 'installed-lock.json');
  if (existsSync(installedLock) && readFileSync(installedLock, 'utf8') === lock) return;
  console.error('installing StrykerJS');
  cpSync(MANIFESTS, INSTALLED, { recursive: true });
  execFileSync('npm', ['ci', '--ignore-scripts', '--loglevel=error', '--prefix', INSTALLED], {
    stdio: ['ignore', 'ignore', 'inherit'],
  });
  writeFileSync(installedLock, lock);
}

/** Throws if Stryker fails, for example because a test fails without a mutant. */
export function runStryker(run: StrykerRun): readonly GeneratedMutant[] {
  const directory = mkdtempSync(join(tmpdir(), 'holdfast-mutate-'));
  try {
    const optionsFile = join(directory, 'stryker.json');
    writeFileSync(optionsFile, JSON.stringify(optionsOf(run, directory)));
    execFileSync(process.execPath, [join(PACKAGES, 'core/bin/stryker.js'), 'run', optionsFile], {
      cwd: ROOT,
      env: { ...process.env, HOLDFAST_UNIT_TESTS: JSON.stringify(run.tests) },
      stdio: ['ignore', process.stderr, process.stderr],
    });
    const report = JSON.parse(readFileSync(join(directory, 'report.json'), 'utf8'));
    return report.files[run.file]?.mutants ?? [];
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

function optionsOf({ file, lines, jobs }: StrykerRun, directory: string): object {
  return {
    mutate: [lines === undefined ? file : `${file}:${lines}`],
    concurrency: jobs,
    plugins: [join(PACKAGES, 'vitest-runner/dist/src/index.js')],
    testRunner: 'vitest',
    vitest: { configFile: 'test/tools/mutate/vitest.config.ts', related: false },
    // Stryker would rewrite tsconfig.json through the compiler's API, which TypeScript 7 does not have.
    tsconfigFile: 'none',
    disableTypeChecks: false,
    // A mutant that runs out of time counts as caught, so a busy machine must not cause that.
    timeoutMS: 30_000,
    tempDirName: join(directory, 'copy'),
    reporters: process.stderr.isTTY ? ['json', 'progress'] : ['json'],
    jsonReporter: { fileName: join(directory, 'report.json') },
    logLevel: 'warn',
  };
}
