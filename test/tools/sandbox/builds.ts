/** Builds of programs that Debian 12 lacks. They come from conda-forge, and are installed only inside the sandbox. */
import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { isInSandbox } from './sandbox.ts';

const HOME = '/opt/holdfast-builds';
const LIMIT_MS = 1_200_000;

/** `docs/install/limits.md` lists the versions of the databases. */
const BUILDS = {
  ansible: ['ansible-core=2.20', 'ansible-lint'],
  'postgresql-18': ['postgresql=18'],
  'redis-6': ['redis-server=6'],
  'redis-8': ['redis-server=8'],
  moto: ['moto=5', 'flask', 'flask-cors', 'awscli=2'],
  valkey: ['valkey-server=9'],
  'mysql-8': ['mysql-server=8.4', 'mysql-client=8.4'],
  'mysql-9': ['mysql-server=9', 'mysql-client=9'],
} as const;

export type Build = keyof typeof BUILDS;

/** The directory of the build, with `bin` and `lib`. */
export const homeOf = (build: Build): string => `${HOME}/${build}`;

/** Installs the build unless it is there, and returns `homeOf` it. It needs `micromamba` in PATH. */
export function provideBuild(build: Build): string {
  const home = homeOf(build);
  const done = `${home}.installed`;
  if (existsSync(done)) return home;
  if (!isInSandbox()) throw new Error(`BUILD_MISSING: ${build} is installed only in the sandbox.`);
  const script = `[ -e "$0" ] || { micromamba "$@" && touch "$0"; }`;
  const create = ['create', '-qy', '-r', `${HOME}/.cache`, '-p', home, '--override-channels'];
  const argv = ['sh', '-c', script, done, ...create, '-c', 'conda-forge', ...BUILDS[build]];
  const { status, stderr } = spawnSync('flock', ['/run/holdfast-builds.lock', ...argv], {
    encoding: 'utf8',
    timeout: LIMIT_MS,
  });
  if (status === 0) return home;
  throw new Error(
    `BUILD_MISSING: ${build} could not be installed: ${stderr.trim().slice(-300)}\n` +
      'Put micromamba into PATH, and let it reach conda-forge.',
  );
}
