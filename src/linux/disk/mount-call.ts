/**
 * Calls mount(2) and umount2(2) on a thread of the pool, which saves a takeover the start of a process. No signal
 * interrupts a call that has begun. After a refusal the caller runs mount(8), which gives a reason and knows more
 * options.
 *
 * Reference: mount(2), umount(2), mount(8) "FILESYSTEM-INDEPENDENT MOUNT OPTIONS".
 */
import { basename, dirname } from 'node:path';
import { withPinned } from '../host/trusted-path.ts';
import { callInThreadPool, cLibrary } from '../native.ts';
import { retryAfterForks } from '../process/pending-forks.ts';

export type MountCall = {
  readonly device: string;
  readonly directory: string;
  readonly type: string;
  /** Single options, as in fstab. */
  readonly options: readonly string[];
};

/** Bits of `mountflags`; an option without an entry is the file system's own. */
const FLAGS: Readonly<Record<string, number>> = {
  defaults: 0,
  rw: 0,
  nosuid: 0x2,
  nodev: 0x4,
  noexec: 0x8,
  sync: 0x10,
  dirsync: 0x80,
  noatime: 0x400,
  nodiratime: 0x800,
  relatime: 0x20_0000,
  strictatime: 0x100_0000,
  lazytime: 0x200_0000,
};

/** Do not follow a link that has replaced the directory. */
const UMOUNT_NOFOLLOW = 8;

/** Options in the kernel's terms. */
export function mountArguments(options: readonly string[]): { flags: number; data: string } {
  const own = options.filter((option) => FLAGS[option] === undefined);
  const flags = options.reduce((sum, option) => sum | (FLAGS[option] ?? 0), 0);
  return { flags, data: own.join(',') };
}

/** False: nothing was mounted. The kernel refused or cannot be called, or the signal aborted before the call. */
export async function mountDirectly(wanted: MountCall, signal: AbortSignal): Promise<boolean> {
  const { device, directory, type, options } = wanted;
  const { flags, data } = mountArguments(options);
  const turn = { share: 'storage', signal } as const;
  return await succeeds(() =>
    callInThreadPool(turn, cLibrary().mount, device, directory, type, flags, data),
  );
}

/** False as above. It may never return if the disk is gone, so the caller needs a deadline. */
export async function unmountDirectly(directory: string): Promise<boolean> {
  // A descriptor of the mount itself would keep it busy.
  const unmountIn = (parent: string) =>
    callInThreadPool(
      'storage',
      cLibrary().umount2,
      `${parent}/${basename(directory)}`,
      UMOUNT_NOFOLLOW,
    );
  return await succeeds(() => withPinned(dirname(directory), unmountIn));
}

/** A call that could not be made is a refusal as well. */
function succeeds(call: () => Promise<number>): Promise<boolean> {
  const attempt = async () => (await call()) === 0;
  return retryAfterForks(() => attempt().catch(() => false));
}
