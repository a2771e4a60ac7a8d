/**
 * Chooses the tests that run against the mutants of one source file.
 *
 * They run once for each mutant, so they must be quick. They are the fast tests in the folder that mirrors the file,
 * if they import the file, directly or not, and import no simulation and no exploration.
 */
import { existsSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { filesOf, ROOT } from '../tiers.ts';

/** The simulation of whole daemons, Raft's random runs, and the explorations. */
const TOO_SLOW = /^test\/(tools\/simulation\/cluster\.ts|raft\/simulation\.test\.ts|.*exploration)/;
/** Node removes `import type`, so it loads nothing. */
const IMPORT = /^(?:import|export) (?!type )[^;]*?'(\.[^']+\.ts)';/gm;

/** Paths are from the repository's root. If the mirrored folder has no such test, its parent folder is searched. */
export function unitTestsOf(source: string): readonly string[] {
  const fastTests = filesOf('fast');
  const mirrored = dirname(source).replace(/^src/, 'test');
  for (let folder = mirrored; folder.startsWith('test/'); folder = dirname(folder)) {
    const tests = fastTests.filter((test) => dirname(test) === folder && isUnitTest(test, source));
    if (tests.length > 0) return tests;
  }
  return [];
}

function isUnitTest(test: string, source: string): boolean {
  const loaded = filesLoadedBy(test);
  return loaded.includes(source) && !loaded.some((file) => TOO_SLOW.test(file));
}

function filesLoadedBy(test: string): readonly string[] {
  const loaded = new Set([test]);
  // The loop also visits the files that it adds.
  for (const file of loaded) {
    for (const [, target = ''] of readFileSync(join(ROOT, file), 'utf8').matchAll(IMPORT)) {
      const path = join(dirname(file), target);
      if (existsSync(join(ROOT, path))) loaded.add(path);
    }
  }
  return [...loaded];
}
