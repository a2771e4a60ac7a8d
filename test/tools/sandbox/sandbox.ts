/**
 * The sandbox: a private copy-on-write view of this machine, in which demo, tests and benchmarks install packages.
 *
 * It lies in `node_modules/.cache`, and is made anew when the machine's own packages have changed. The repository and
 * the temporary folders are the real ones. It keeps the machine tidy, and is no barrier for security.
 */
import { spawnSync } from 'node:child_process';
import { existsSync, realpathSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';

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
};

/** The words that run `command` in the sandbox. */
export function inSandbox(command: readonly string[], options: SandboxOptions = {}): string[] {
  const { images = IMAGES, shared = [] } = options;
  const folders = ['/tmp', '/var/tmp', tmpdir(), ROOT, join(ROOT, 'node_modules'), ...shared];
  // Sorted, so that no folder is mounted over one inside it.
  const real = [...new Set(folders.map((folder) => realpathSync(folder)))].sort();
  return [
    ...['/usr/bin/env', `PATH=${process.env['PATH']}:${SYSTEM_PATH}`],
    ...['unshare', '--mount', '--propagation', 'private'],
    ...['sh', join(import.meta.dirname, 'sandbox.sh'), images, ...real, '--', ...command],
  ];
}

/** One line that says what this machine lacks for the sandbox. Null if it can be made, or if root is inside. */
export function whyNoSandbox(): string | null {
  if (process.platform !== 'linux') return 'this is not Linux';
  if (process.getuid?.() !== 0) return 'you are not root';
  if (isInSandbox()) return null;
  if (!existsSync('/usr/bin/apt-get')) return 'this machine has no apt';
  const [file = '', ...words] = inSandbox(['true']);
  const { status, stderr, error } = spawnSync(file, words, { encoding: 'utf8' });
  if (status === 0) return null;
  const cause = error?.message ?? stderr.trim().split('\n')[0];
  return `no copy-on-write view of this machine can be made (${cause})`;
}

/**
 * Replaces this process by the same command inside the sandbox. So call it before the command does anything.
 * It returns only if we are inside already, or if there can be no sandbox.
 */
export function enterSandbox(shared: readonly string[] = []): void {
  if (isInSandbox() || whyNoSandbox() !== null) return;
  const again = [process.execPath, ...process.execArgv, ...process.argv.slice(1)];
  const words = inSandbox(again, { shared });
  process.execve?.(words[0] ?? '', words);
}
