/**
 * `--suite` of the explorations and of the simulation. A file `*.suite.ts` holds searches with their assertions and
 * negative controls. They take many minutes and need only Node, so they belong to their command and to no tier.
 */
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { ROOT } from './tiers.ts';

/** Runs the suites whose path has one of these words, and returns vitest's exit status. */
export function runSuites(words: readonly string[]): number {
  const vitest = join(ROOT, 'node_modules/vitest/vitest.mjs');
  const argv = [vitest, 'run', '--project=suites', '--reporter=verbose', ...words];
  return spawnSync(process.execPath, argv, { cwd: ROOT, stdio: 'inherit' }).status ?? 1;
}
