/** The one installer of Debian packages. It installs only inside the sandbox. */
import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { isAbsolute, join } from 'node:path';
import { isInSandbox, whyNoSandbox } from './sandbox.ts';

/** For each program's name or absolute path: the Debian packages that bring it, separated by spaces. */
export type Needs = Readonly<Record<string, string>>;

const PLACES = ['/usr/sbin', '/usr/bin', '/sbin', '/bin', '/usr/local/sbin', '/usr/local/bin'];
/** `install.sh` keeps this file until its end. Before that, a program may exist and not work yet. */
const UNFINISHED = '/var/lib/dpkg/unfinished';
const LIMIT_MS = 1_200_000;
/** One installation at a time, in namespaces whose processes end with it. */
const ALONE = [
  '/run/holdfast-install.lock',
  'unshare',
  '--mount',
  '--uts',
  '--ipc',
  '--pid',
  '--fork',
  '--kill-child',
  '--mount-proc',
];

/** Something that a test needs is not installed, and cannot be. */
export class PackagesMissing extends Error {
  override readonly name = 'PackagesMissing';
  readonly packages: string;

  constructor(missing: Needs, cause: string, remedy: string) {
    const packages = packagesOf(missing).join(' ');
    super(`PACKAGES_MISSING: this needs ${packages}, but ${cause}\n${remedy}`);
    this.packages = packages;
  }
}

/**
 * Installs what is missing, and starts no process if nothing is.
 *
 * @param say gets one line before an installation
 * @throws PackagesMissing
 */
export function provide(needs: Needs, say: (line: string) => void = console.error): void {
  const missing = existsSync(UNFINISHED) ? needs : missingOf(needs);
  const packages = packagesOf(missing);
  if (packages.length === 0) return;
  if (!isInSandbox()) {
    const cause = whyNoSandbox() ?? 'this command runs outside the sandbox';
    const remedy = 'Run it through npm as root on Debian 12, or install these packages yourself.';
    throw new PackagesMissing(missing, cause, remedy);
  }
  say(`installing into a private view of this machine, once: ${packages.join(' ')}`);
  const failure = install(packages);
  const still = missingOf(missing);
  if (failure === null && packagesOf(still).length === 0) return;
  const cause = failure ?? `apt brought no ${Object.keys(still).join(', ')}`;
  const remedy =
    "Check apt's sources. To start afresh, delete node_modules/.cache/holdfast-sandbox.";
  throw new PackagesMissing(missing, cause, remedy);
}

/** For a caller that downloads packages itself. Outside the sandbox, the machine's own lists must do. */
export function refreshLists(): void {
  const failure = isInSandbox() ? install([]) : null;
  if (failure !== null) throw new Error(failure);
}

/** Answers apt's last messages after a failure, else null. */
function install(packages: readonly string[]): string | null {
  const words = [...ALONE, 'sh', join(import.meta.dirname, 'install.sh'), ...packages];
  const { status, stderr, error } = spawnSync('flock', words, {
    encoding: 'utf8',
    stdio: ['ignore', 'ignore', 'pipe'],
    timeout: LIMIT_MS,
  });
  if (status === 0) return null;
  return `apt failed:\n${error?.message ?? stderr.trim().split('\n').slice(-5).join('\n')}`;
}

function missingOf(needs: Needs): Needs {
  const isThere = (name: string): boolean =>
    isAbsolute(name) ? existsSync(name) : PLACES.some((place) => existsSync(join(place, name)));
  return Object.fromEntries(Object.entries(needs).filter(([name]) => !isThere(name)));
}

function packagesOf(needs: Needs): readonly string[] {
  return [...new Set(Object.values(needs).flatMap((names) => names.split(' ')))];
}
