/**
 * The sandbox: a private copy-on-write view of this machine, in which demo, tests and benchmarks install packages.
 *
 * It lies in `node_modules/.cache`, and is made again when the machine's own packages have changed. The repository and
 * the temporary folders are the real ones. It keeps the machine tidy, and is no barrier for security.
 * It can also show another release of Debian: see `systems.ts`.
 */
import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, realpathSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { runsOn, SYSTEMS, type System } from './systems.ts';

const ROOT = resolve(import.meta.dirname, '../../..');
const IMAGES = join(ROOT, 'node_modules/.cache/holdfast-sandbox');
/** `su` and cron leave these out of PATH. */
const SYSTEM_PATH = '/usr/sbin:/usr/bin:/sbin:/bin';

export const isInSandbox = (): boolean => existsSync('/run/holdfast-sandbox');

export type SandboxOptions = {
  /** The folder of the images. */
  readonly images?: string;
  /** More folders whose changes must reach the machine. They must exist. */
  readonly shared?: readonly string[];
  /** By default, the one that this process runs on. Another one is built at its first use. */
  readonly system?: System | undefined;
};

/** The words that run `command` in the sandbox. */
export function inSandbox(command: readonly string[], options: SandboxOptions = {}): string[] {
  const { images = IMAGES, shared = [], system } = options;
  const layers = isOther(system) ? [join(images, system), treeOf(system)] : [images, '/'];
  const folders = ['/tmp', '/var/tmp', tmpdir(), ROOT, join(ROOT, 'node_modules'), ...shared];
  // Sorted, so that no folder is mounted over one inside it.
  const real = [...new Set(folders.map((folder) => realpathSync(folder)))].sort();
  return [
    '/usr/bin/env',
    `PATH=${process.env['PATH']}:${SYSTEM_PATH}`,
    'unshare',
    '--mount',
    '--propagation',
    'private',
    'sh',
    join(import.meta.dirname, 'sandbox.sh'),
    ...layers,
    ...real,
    '--',
    ...command,
  ];
}

const isOther = (system: System | undefined): system is System =>
  system !== undefined && !runsOn(system);

function treeOf(system: System): string {
  const tree = join(IMAGES, system, SYSTEMS[system].codeName);
  if (existsSync(tree)) return tree;
  // Other users must not reach its set-user-ID programs, which get no updates.
  mkdirSync(IMAGES, { recursive: true });
  mkdirSync(join(IMAGES, system), { recursive: true, mode: 0o700 });
  const script = join(import.meta.dirname, 'build-system.ts');
  const build = [process.execPath, script, SYSTEMS[system].codeName, tree];
  const [file = '', ...args] = isInSandbox() ? build : inSandbox(build);
  if (spawnSync(file, args, { stdio: 'inherit' }).status === 0) return tree;
  throw new Error(
    `SYSTEM_NOT_BUILT: debootstrap could not install ${system}.\n` +
      "Check apt's sources, and upgrade debian-archive-keyring.",
  );
}

/** One line that says what this machine lacks for the sandbox. Null if it can be made, or if root is inside. */
export function whyNoSandbox(): string | null {
  if (process.platform !== 'linux') return 'this is not Linux';
  if (process.getuid?.() !== 0) return 'you are not root';
  if (isInSandbox()) return null;
  if (!existsSync('/usr/bin/apt-get')) return 'this machine has no apt';
  const [file = '', ...args] = inSandbox(['true']);
  const { status, stderr, error } = spawnSync(file, args, { encoding: 'utf8' });
  if (status === 0) return null;
  const cause = error?.message ?? stderr.trim().split('\n')[0];
  return `no copy-on-write view of this machine can be made (${cause})`;
}

/**
 * Replaces this process by the same command inside the sandbox. So call it before the command does anything.
 * It returns only if we are inside already, or if there can be no sandbox.
 */
export function enterSandbox(shared: readonly string[] = [], system?: System): void {
  if (whyNoSandbox() !== null || (isInSandbox() && !isOther(system))) return;
  const again = [process.execPath, ...process.execArgv, ...process.argv.slice(1)];
  const words = inSandbox(again, { shared, system });
  process.execve?.(words[0] ?? '', words);
}
