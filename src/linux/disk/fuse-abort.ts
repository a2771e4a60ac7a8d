/**
 * Frees a killed process that waits for its own user's FUSE server. Once that server has read a request, not even
 * SIGKILL ends the wait, so the process would keep its files open for as long as the user likes.
 *
 * It needs the file system `fusectl`, which systemd mounts together with the kernel module.
 *
 * Reference: Linux Documentation/filesystems/fuse.rst, "Aborting a filesystem connection".
 */
import { statSync, writeFileSync } from 'node:fs';
import { namesIn, quietly, textOf } from '../kernel-files.ts';

/** Whether a thread of the process sleeps in the kernel's FUSE client. */
export function waitsForFuse(pid: number): boolean {
  return namesIn(`/proc/${pid}/task`).some((thread) =>
    /request_wait_answer|fuse_/.test(textOf(`/proc/${pid}/task/${thread}/wchan`)),
  );
}

/** Aborts the FUSE connections of this user that have unanswered requests, and returns their number. */
export function abortBusyFuse(uid: number): number {
  const abortIfBusy = (name: string): boolean => {
    if (statSync(`/sys/fs/fuse/connections/${name}`).uid !== uid) return false;
    if (Number(textOf(`/sys/fs/fuse/connections/${name}/waiting`)) === 0) return false;
    writeFileSync(`/sys/fs/fuse/connections/${name}/abort`, '1');
    return true;
  };
  // A connection may end at any moment.
  return namesIn('/sys/fs/fuse/connections').filter((name) =>
    quietly(() => abortIfBusy(name), false),
  ).length;
}
