/**
 * Finds the processes whose working directory or root lies in a detached mount, as `umount --lazy` leaves them.
 *
 * Only stat(2) tells the device of such a directory. It hangs on a dead file server, so a child process calls it.
 */
import { HoldfastError } from '../../lib/error.ts';
import type { Millis } from '../../lib/ids.ts';
import { mountOver, mounts } from '../mounts.ts';
import { markOf } from '../process/process.ts';
import { run } from '../process/run.ts';
import { processes } from './block-device.ts';
import { commandOf, type FilesystemUser } from './filesystem-holders.ts';
import { linkOf } from './kernel-files.ts';
import { numberIn } from './superblock.ts';

const LIMIT_MS: Millis = 2_000;

/** `number` is `major:minor`. Finds none if a directory does not answer, and never init or this process. */
export async function detachedUsers(
  number: string,
  signal: AbortSignal,
): Promise<readonly FilesystemUser[]> {
  const table = mounts();
  // The link names a path within the detached mount. A path into another mount is most likely genuine, and may block.
  const links = processes()
    .filter((pid) => pid !== '1' && Number(pid) !== process.pid)
    .flatMap((pid) => [`${pid}/cwd`, `${pid}/root`])
    .filter((link) => mountOver(linkOf(`/proc/${link}`), table)?.directory === '/');
  const pids = (await devicesOf(links, signal)).flatMap((line) => {
    const [device, pid] = line.split(/[ /]/).map(Number);
    return device && pid && numberIn(device) === number ? [pid] : [];
  });
  const marks = [...new Set(pids)].flatMap((pid) => markOf(pid) ?? []);
  return await Promise.all(
    marks.map(async (mark) => ({ ...mark, command: await commandOf(mark.pid) })),
  );
}

/** Lines such as `2049 1234/cwd`. A process that has ended meanwhile has none. */
async function devicesOf(
  links: readonly string[],
  signal: AbortSignal,
): Promise<readonly string[]> {
  const argv = ['stat', '--dereference', '--format=%d %n', ...links];
  try {
    const { stdout } = await run(argv, { directory: '/proc', timeoutMs: LIMIT_MS, signal });
    return stdout.split('\n');
  } catch (error) {
    signal.throwIfAborted();
    if (error instanceof HoldfastError) return [];
    throw error;
  }
}
