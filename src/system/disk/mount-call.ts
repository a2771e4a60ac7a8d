/**
 * mount(2) and umount2(2) without a process: a process start is what a loaded machine does worst, and a takeover
 * waits for it. The call runs on a thread of its own, since replaying a journal takes time, and is
 * over when the kernel says so: no signal shortens it.
 *
 * A refusal while a child is being born (`births.ts`) may be for the child's sake, and is asked about again.
 *
 * It knows no reasons: what the kernel refuses is left to mount(8), which says why and knows options
 * that the kernel does not. Reference: mount(2), umount(2), mount(8) "FILESYSTEM-INDEPENDENT MOUNT OPTIONS".
 */

import { callInThreadPool, cLibrary, type LibC } from '../native.ts';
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

/** What is a link by now is not followed. */
const UMOUNT_NOFOLLOW = 8;

/** Options in the kernel's terms. */
export function mountArguments(options: readonly string[]): {
  readonly flags: number;
  readonly data: string;
} {
  const own = options.filter((option) => FLAGS[option] === undefined);
  const flags = options.reduce((sum, option) => sum | (FLAGS[option] ?? 0), 0);
  return { flags, data: own.join(',') };
}

/** False: the kernel refused, or cannot be called from here; nothing was mounted. */
export async function mountDirectly(wanted: MountCall): Promise<boolean> {
  const mount = native()?.mount;
  if (mount === undefined) return false;
  const { device, directory, type, options } = wanted;
  const { flags, data } = mountArguments(options);
  return await succeeds(() => callInThreadPool(mount, device, directory, type, flags, data));
}

/**
 * False: the kernel refused, or cannot be called from here. With much to write it takes as long as that, and
 * with a disk that is gone it may never come back: whoever waits does so with a limit.
 */
export async function unmountDirectly(directory: string): Promise<boolean> {
  const unmount = native()?.umount2;
  if (unmount === undefined) return false;
  return await succeeds(() => callInThreadPool(unmount, directory, UMOUNT_NOFOLLOW));
}

/** A call that could not be made is a refusal as well. */
function succeeds(call: () => Promise<number>): Promise<boolean> {
  return retryAfterForks(() =>
    call().then(
      (status) => status === 0,
      () => false,
    ),
  );
}

function native(): LibC | null {
  try {
    return cLibrary();
  } catch {
    return null; // mount(8) and umount(8) do the same, later
  }
}
