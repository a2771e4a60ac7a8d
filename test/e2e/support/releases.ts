/**
 * Other releases of the program, to run beside this one: the previous commit out of the repository's
 * own history, and a later one that has a made-up next feature level. Both use our packages.
 */
import { execFileSync, spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { FEATURE_LEVEL } from '../../../src/cluster/level.ts';

const root = fileURLToPath(new URL('../../..', import.meta.url));

/** HOLDFAST_PREVIOUS names another one than the parent of this commit. */
const wanted = process.env['HOLDFAST_PREVIOUS'] ?? 'HEAD~1';

function resolve(): string | null {
  const words = ['rev-parse', '--verify', '--quiet', `${wanted}^{commit}`];
  const { status, stdout } = spawnSync('git', words, { cwd: root, encoding: 'utf8' });
  return status === 0 ? stdout.trim() : null;
}

export const previousCommit = resolve();
export const noPrevious = previousCommit === null ? `git knows no ${wanted} here` : null;

/** Lays the previous commit out there; answers its program. */
export function layPrevious(directory: string): string {
  if (previousCommit === null) throw new Error(noPrevious ?? '');
  mkdirSync(directory, { recursive: true });
  const archive = execFileSync('git', ['archive', previousCommit, 'src', 'package.json'], {
    cwd: root,
    maxBuffer: 256 * 1024 * 1024,
  });
  execFileSync('tar', ['-x', '-C', directory], { input: archive });
  return withPackages(directory);
}

/** Lays this release out there, with the next feature level, which `unmove` needs. */
export function layLater(directory: string): string {
  for (const name of ['src', 'package.json']) {
    cpSync(join(root, name), join(directory, name), { recursive: true });
  }
  const path = join(directory, 'src/cluster/level.ts');
  let text = readFileSync(path, 'utf8');
  const next = FEATURE_LEVEL + 1;
  text = changed(text, /FEATURE_LEVEL = \d+/, () => `FEATURE_LEVEL = ${next}`);
  text = changed(
    text,
    /SINCE_LEVEL: .* = \{/,
    (start) => `${start} 'clear-location-preference': ${next},`,
  );
  writeFileSync(path, text);
  return withPackages(directory);
}

function changed(
  text: string,
  pattern: RegExp,
  change: (...groups: readonly string[]) => string,
): string {
  if (!pattern.test(text)) throw new Error(`nothing in level.ts is like ${pattern}`);
  return text.replace(pattern, change);
}

function withPackages(directory: string): string {
  symlinkSync(join(root, 'node_modules'), join(directory, 'node_modules'));
  return join(directory, 'src/holdfast.js');
}
