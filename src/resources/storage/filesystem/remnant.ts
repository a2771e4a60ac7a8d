/**
 * Ends the remnant of a file system on a node that no longer owns it.
 *
 * A kill and the guardian only detach the mount. A user's working directory or mount namespace then keeps the file
 * system alive, and the node stays ineligible for as long as that user likes. So these processes get signals.
 *
 * It does nothing while root has a mount or a process there, because that may be an operator's repair.
 */
import { existsSync } from 'node:fs';
import type { Millis } from '../../../lib/ids.ts';
import { kernelName } from '../../../linux/disk/block-device.ts';
import type { FilesystemUser } from '../../../linux/disk/filesystem-holders.ts';
import {
  firstOf,
  HolderRemoval,
  LAST_RESORT,
  type RemovalOptions,
} from '../../../linux/disk/holder-removal.ts';
import { namesIn } from '../../../linux/kernel-files.ts';
import { mounts } from '../../../linux/mounts.ts';
import { runsSetUidProgram } from '../../../linux/process/process.ts';
import { isIdle, numberOf } from './checks.ts';

/** No outage waits for this, and a holder that cannot be found must not keep a CPU busy. */
const AGAIN_MS: Millis = 250;
/** A share of the timeout. It is small, because the disk no longer takes what a user would save. */
const KILL_FROM = 0.1;

/** Returns one sentence for each signal. @throws the signal's reason when it aborts */
export async function endRemnant(options: RemovalOptions): Promise<readonly string[]> {
  const { subject, clock, signal } = options;
  const name = kernelName(subject.source);
  const isRemnant = () =>
    isAlive(name) && !mounts().some((mount) => numberOf(mount) === subject.number);
  const removal = new HolderRemoval(options);
  while (isRemnant()) {
    const holders = await removal.look();
    if (holders === null || !isRemnant()) break;
    const { copies, loops, users, others } = holders;
    if ([copies, loops, others].some((ofRoot) => ofRoot.length > 0)) break;
    if ((await removal.within(LAST_RESORT, includesRoot(users))) !== false || !isRemnant()) break;
    removal.signal(users, KILL_FROM);
    await removal.endResidents(holders);
    if (isRemnant() && isIdle(subject.source)) removal.endSuspects(holders);
    await clock.after(AGAIN_MS, signal);
  }
  return firstOf(removal.killed);
}

async function includesRoot(users: readonly FilesystemUser[]): Promise<boolean> {
  for (const { uid, pid } of users) if (uid === 0 && !(await runsSetUidProgram(pid))) return true;
  return false;
}

/** `name` is such as `sda1`. Unlike `isFree`, this claims nothing, so it cannot disturb a takeover. */
function isAlive(name: string): boolean {
  const ofBtrfs = namesIn('/sys/fs/btrfs').map((uuid) => `btrfs/${uuid}/devices`);
  return ['ext4', 'xfs', ...ofBtrfs].some((place) => existsSync(`/sys/fs/${place}/${name}`));
}
