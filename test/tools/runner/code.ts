/** Names the code that a run tests. */
import { spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { globSync, readFileSync, statSync } from 'node:fs';
import { join, relative } from 'node:path';
import { ROOT } from '../tiers.ts';

/** Tests also read the manual and each other, so everything counts. A log that is written beside them does not. */
const INPUTS = [
  '{src,config,docker,docs,test,benchmarks,.ci,.github}/**/*',
  '{package.json,package-lock.json,tsconfig.json,biome.json,vitest.config.ts,*.md}',
];
/** These change what the tests do. */
const VARIABLES = ['HOLDFAST_MUTANT', 'HOLDFAST_SEED'];

function inputPaths(): readonly string[] {
  return globSync(INPUTS, { cwd: ROOT, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map(({ parentPath, name }) => join(parentPath, name))
    .sort();
}

export function digestOfCode(): string {
  const hash = createHash('sha256');
  hash.update(JSON.stringify(VARIABLES.map((name) => process.env[name])));
  for (const path of inputPaths())
    hash.update(`\0${relative(ROOT, path)}\0`).update(readFileSync(path));
  return hash.digest('hex').slice(0, 16);
}

/** Unlike the digest, this also changes with an edit that is undone again. */
export const stampOfEdits = (): string =>
  inputPaths()
    .map((path) => `${path} ${statSync(path).mtimeMs}`)
    .join();

/** Null without Git, or outside a repository. */
export function currentCommit(): string | null {
  const { status, stdout } = spawnSync('git', ['rev-parse', 'HEAD'], {
    cwd: ROOT,
    encoding: 'utf8',
  });
  return status === 0 ? stdout.trim() : null;
}
