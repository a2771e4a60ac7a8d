/**
 * Other releases of the program, to run beside this one: a pinned commit from the repository's
 * history, and a later release with a made-up next feature level. Both use our packages.
 */
import { execFileSync, spawnSync } from 'node:child_process';
import {
  cpSync,
  mkdirSync,
  mkdtempDisposableSync,
  readFileSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { PackageOptions } from '../../../config/package/layout.ts';
import { FEATURE_LEVEL } from '../../../src/cluster/level.ts';

const root = fileURLToPath(new URL('../../..', import.meta.url));

/** The previous release, with which the upgrade tests begin. `../README.md` says when to move it. */
export const PREVIOUS_COMMIT = '924a84145fb7d2b2fba261b91e93872ff29214f2';

/** It does not run beside this release. Some tests need what only it leaves behind. */
export const COMMIT_OF_0_2_0 = 'febdd9237f40927eee345e56f3d928a44cbce271';

/** Lays an earlier commit out there; answers its program. @throws if the clone lacks the commit. */
export function layPrevious(directory: string, commit = PREVIOUS_COMMIT): string {
  extract(commit, ['src', 'package.json'], directory);
  return withPackages(directory);
}

/**
 * Builds the packages of the node and of the witness with the pinned commit's own scripts. They have that commit's
 * version, unless `options` has another.
 */
export function packPrevious(
  directory: string,
  options: Omit<PackageOptions, 'version'> & { readonly version?: string },
  formats: readonly ('Deb' | 'Rpm')[] = ['Deb', 'Rpm'],
): void {
  extract(PREVIOUS_COMMIT, ['.'], directory);
  withPackages(directory);
  const builds = formats.flatMap((format) => [`all.build${format}`, `all.buildWitness${format}`]);
  const script = `import { packageVersion } from './config/package/bundle.ts';
    import * as deb from './config/package/deb.ts';
    import * as rpm from './config/package/rpm.ts';
    const all = { ...deb, ...rpm };
    for (const build of [${builds}])
      await build({ version: packageVersion(), ...${JSON.stringify(options)} });`;
  execFileSync(process.execPath, ['--input-type=module', '--eval', script], { cwd: directory });
}

/** Bundles the pinned commit with its own scripts, where the nodes of a laboratory see it. Answers its program. */
export async function bundlePrevious(): Promise<string> {
  using source = mkdtempDisposableSync(join(tmpdir(), 'holdfast-previous-'));
  extract(PREVIOUS_COMMIT, ['.'], source.path);
  withPackages(source.path);
  const { bundle, packageVersion } = await import(join(source.path, 'config/package/bundle.ts'));
  const outDirectory = join(root, 'node_modules/.cache/holdfast-previous-bundle');
  await bundle({ version: packageVersion(), outDirectory });
  return join(outDirectory, 'holdfast.js');
}

/** Writes these paths of a commit into the directory. @throws if the clone lacks the commit. */
export function extract(commit: string, paths: readonly string[], directory: string): void {
  const words = ['archive', '--end-of-options', commit, ...paths];
  const git = spawnSync('git', words, { cwd: root, maxBuffer: 256 * 1024 * 1024 });
  if (git.status !== 0) {
    throw new Error(
      `This needs commit ${commit}. Use a clone with its history: ` +
        `run "git fetch --unshallow".\n${git.error?.message ?? git.stderr}`,
    );
  }
  mkdirSync(directory, { recursive: true });
  execFileSync('tar', ['-x', '-C', directory], { input: git.stdout });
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
