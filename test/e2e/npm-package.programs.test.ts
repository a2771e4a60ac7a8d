/** Holdfast from npm: the tarball of `npm pack`, and a git URL. Both start from a repository without `node_modules`. */
import { execFile, execFileSync } from 'node:child_process';
import { chmodSync, cpSync, existsSync, globSync, mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { beforeAll, expect, test, vi } from 'vitest';
import { packageVersion, root } from '../../config/package/bundle.ts';
import { suiteScratch } from '../tools/scratch.ts';
import { expectDemoOf } from './support/installed-demo.ts';

vi.setConfig({ testTimeout: 600_000, hookTimeout: 600_000 });

const place = suiteScratch('npm-package-');
const repository = join(place, 'repository');
const gitUrl = `git+file://${repository}`;
/** It has only Node, where every user can run it. */
const programs = join(place, 'programs');
let tarball = '';

/** As from a user's shell, which has none of the variables that `npm test` sets for its scripts. */
async function npm(cwd: string, ...argv: readonly string[]): Promise<string> {
  const variables = Object.entries(process.env).filter(([name]) => !name.startsWith('npm_'));
  const options = { cwd, env: Object.fromEntries(variables) };
  return (await promisify(execFile)('npm', [...argv, '--prefer-offline'], options)).stdout;
}

/** The work tree as it is, also with changes that are not committed. */
function copyRepository(): void {
  const git = (cwd: string, ...argv: readonly string[]): string =>
    execFileSync('git', argv, { cwd, encoding: 'utf8' });
  const files = git(root, 'ls-files', '-z', '--cached', '--others', '--exclude-standard');
  for (const file of files.split('\0').filter((name) => name && existsSync(join(root, name))))
    cpSync(join(root, file), join(repository, file));
  git(repository, 'init', '--quiet');
  git(repository, 'add', '.');
  const author = ['-c', 'user.name=test', '-c', 'user.email=test@example.org'];
  git(repository, ...author, 'commit', '--quiet', '--no-gpg-sign', '--message', 'test');
}

beforeAll(async () => {
  chmodSync(place, 0o755);
  cpSync(process.execPath, join(programs, 'node'));
  copyRepository();
  const packed = await npm(repository, 'pack', '--json', '--pack-destination', place);
  // npm 11 prints a list, and npm 12 an object.
  const [{ filename = '' } = {}] = Object.values<{ filename?: string }>(JSON.parse(packed));
  tarball = join(place, filename);
  rmSync(join(repository, 'node_modules'), { recursive: true });
});

test('the tarball needs no script and no other package, and runs the demo', async () => {
  const prefix = join(place, 'tarball');
  await npm(
    place,
    'install',
    '--global',
    '--offline',
    '--ignore-scripts',
    '--prefix',
    prefix,
    tarball,
  );
  await expectDemoOf(join(prefix, 'bin/holdfast'), programs);
});

test('the tarball has the manual, and the native code of both architectures', () => {
  const unpacked = join(place, 'unpacked');
  mkdirSync(unpacked);
  execFileSync('tar', ['-xzf', tarball, '--strip-components=1', '-C', unpacked]);
  const pages = ['LICENSE', 'docs/README.md', 'src/mirror/README.md', 'benchmarks/README.md'];
  expect(globSync('**', { cwd: unpacked })).toEqual(expect.arrayContaining(pages));
  const addons = globSync('dist/npm/**/*.node', { cwd: unpacked }).join('\n');
  for (const architecture of ['x64', 'arm64']) {
    expect(addons).toContain(`classic-level-${architecture}.node`);
    expect(addons).toContain(`koffi-linux-${architecture}/`);
  }
});

test('a global installation from a git URL runs the demo', async () => {
  const prefix = join(place, 'global');
  await npm(place, 'install', '--global', '--allow-git=all', '--prefix', prefix, gitUrl);
  await expectDemoOf(join(prefix, 'bin/holdfast'), programs);
});

test("a git URL also installs into a project's node_modules", async () => {
  const prefix = join(place, 'project');
  await npm(place, 'install', '--allow-git=all', '--prefix', prefix, gitUrl);
  const command = join(prefix, 'node_modules/.bin/holdfast');
  const options = { cwd: '/', env: { PATH: programs }, encoding: 'utf8' } as const;
  expect(execFileSync(command, ['--version'], options)).toBe(`${packageVersion()}\n`);
});
