/** Names the code that a run tests. */
import { spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { globSync, lstatSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT } from '../tiers.ts';
import type { Code } from './result.ts';

/** Tests also read the manual and each other, so everything counts. A log that is written beside them does not. */
const INPUTS = [
  '{src,config,docker,docs,test,benchmarks,.ci,.github}/**/*',
  '{package.json,package-lock.json,tsconfig.json,biome.json,vitest.config.ts,*.md}',
];
/** These change what the tests do. */
const VARIABLES = ['HOLDFAST_MUTANT', 'HOLDFAST_SEED'];

export function readCode(): Code {
  const hash = createHash('sha256');
  hash.update(JSON.stringify(VARIABLES.map((name) => process.env[name])));
  let editedAtMs = 0;
  for (const path of globSync(INPUTS, { cwd: ROOT }).sort()) {
    const status = lstatSync(join(ROOT, path));
    editedAtMs = Math.max(editedAtMs, status.ctimeMs);
    if (status.isFile()) hash.update(`\0${path}\0`).update(readFileSync(join(ROOT, path)));
  }
  return { digest: hash.digest('hex').slice(0, 16), editedAt: new Date(editedAtMs).toISOString() };
}

/** Null without Git, or outside a repository. */
export function currentCommit(): string | null {
  const { status, stdout } = spawnSync('git', ['rev-parse', 'HEAD'], {
    cwd: ROOT,
    encoding: 'utf8',
  });
  return status === 0 ? stdout.trim() : null;
}
