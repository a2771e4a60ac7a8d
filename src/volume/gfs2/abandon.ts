/**
 * Removes a mount whose membership has ended without a graceful unmount.
 *
 * The kernel waits for peers that no longer answer, so the lock manager must go on alone. A lone GFS2 would
 * replay the journals of the living and grant itself every lock. So it is withdrawn first, which forbids both. It may
 * still write pages under locks that it holds. That is safe, because no peer gets these locks before the fence.
 *
 * A mount or unmount that is under way cannot be withdrawn. It is left alone only when the disk refuses this node.
 *
 * Some kernels crash after the last step of a withdrawal, which frees the lockspace. That step waits for an answer, so
 * they get none. They also keep the dead mount: its unmount would never end, and would block each `sync`.
 */
import { release } from 'node:os';
import type { Clock } from '../../lib/clock.ts';
import { HoldfastError } from '../../lib/error.ts';
import type { Millis } from '../../lib/ids.ts';
import {
  FilesystemHolders,
  type Holders,
  NO_HOLDERS,
} from '../../linux/disk/filesystem-holders.ts';
import type { Gfs2 } from '../../linux/disk/gfs2.ts';
import { stepsFor, unmountAll } from '../../linux/disk/unmounter/client.ts';
import { isWithin, type Mount as ListedMount } from '../../linux/mounts.ts';
import { signalIfRunning } from '../../linux/process/process.ts';
import { run } from '../../linux/process/run.ts';
import type { Mount } from '../port.ts';
import type { Dlm } from './dlm.ts';
import { crashesAtWithdrawal } from './preflight.ts';

export type Abandoned = {
  readonly mount: Mount;
  readonly gfs2: Gfs2;
  readonly locks: Dlm;
  readonly clock: Clock;
  readonly signal: AbortSignal;
};

const AGAIN_MS: Millis = 100;
const UNFENCED_LIMIT_MS: Millis = 5_000;
const COMMAND_LIMIT_MS: Millis = 5_000;
/** This includes the start of Node. A machine that needed longer for that would never detach the mount. */
const UNMOUNTER_LIMIT_MS: Millis = 40_000;

/**
 * `left`: the kernel has left the lockspace. `kept`: the mount refuses each new access, and stays until a reset.
 *
 * @throws HoldfastError VOLUME_NOT_FENCED
 */
export async function leaveByForce(
  abandoned: Abandoned,
  isFenced: boolean,
): Promise<'left' | 'kept'> {
  const { mount, gfs2, locks, clock, signal } = abandoned;
  const { volume } = mount.definition;
  const peers = locks.membersOf(volume).filter((number) => number !== mount.nodeNumber);
  // First, because a withdrawal asks the peers to replay this node's journal, fenced or not.
  await locks.prepare(volume, [], peers);
  const untilMs = clock.now() + UNFENCED_LIMIT_MS;
  let isAlone = locks.membersOf(volume).length === 0;
  let isAsked = false;
  const mustKeep = crashesAtWithdrawal(release());
  while (locks.lockspaces.includes(volume)) {
    const isInService = gfs2.isInService;
    const isKept = mustKeep && gfs2.isWithdrawalUnderWay;
    const { isWithdrawn } = gfs2;
    // After a failed write, GFS2 may only have noted that it must withdraw.
    if (isInService && !isAsked && !isKept) {
      isAsked = true;
      void attempt('sh', '-c', 'echo 1 > "$0"', gfs2.pathOf('withdraw'));
    }
    if (!isAlone && (isWithdrawn || (isFenced && !isInService))) {
      await locks.start(volume, [mount.nodeNumber]);
      isAlone = true;
    }
    if (!isAlone && clock.now() > untilMs) throw new HoldfastError('VOLUME_NOT_FENCED', { volume });
    // Programs that wait for a lock get their error now.
    if (isWithdrawn) gfs2.setBlocked(false);
    if (!mustKeep) gfs2.acceptWithdrawal();
    await locks.answer(volume, false);
    await locks.disconnectUnused();
    if (isKept && isWithdrawn) return 'kept';
    await clock.after(AGAIN_MS, signal);
  }
  return 'left';
}

export async function killUsers(abandoned: Abandoned): Promise<Holders> {
  const { directory } = abandoned.mount.definition.filesystem;
  const number = abandoned.gfs2.device;
  if (number === '') return NO_HOLDERS;
  const holders = await new FilesystemHolders({ source: '', number, directory }).look();
  for (const user of holders.users) signalIfRunning(user, 'SIGKILL');
  return holders;
}

/** Takes the mount out of every namespace. On Linux 6.1, the last `umount` may take ten minutes. */
export async function detach(abandoned: Abandoned): Promise<void> {
  const { copies, loops, residents } = await killUsers(abandoned);
  for (const loop of loops) await attempt('losetup', '--detach', loop);
  const jobs = copies.map(({ namespace, mounts, obstacles }) => ({
    namespace,
    steps: stepsFor('detach', outermost([...obstacles, ...mounts], mounts)),
  }));
  await unmountAll(jobs, { timeoutMs: UNMOUNTER_LIMIT_MS });
  if (residents.length === 0) return;
  // The unmounts may have propagated to the namespaces of users.
  const left = await killUsers(abandoned);
  if (left.copies.length > 0) return;
  for (const resident of left.residents) signalIfRunning(resident, 'SIGKILL');
}

/** A lazy unmount takes the mounts below with it. The way to those would block in a suspended volume. */
function outermost(mounts: readonly ListedMount[], ofVolume: readonly ListedMount[]) {
  const isBelow = (inner: string) =>
    ofVolume.some(({ directory: outer }) => outer !== inner && isWithin(inner, outer));
  return mounts.filter(({ directory }) => !isBelow(directory));
}

/** In a process of its own, because it may never return. The caller reads the result from the kernel. */
export async function attempt(...argv: readonly string[]): Promise<void> {
  await run(argv, { timeoutMs: COMMAND_LIMIT_MS }).catch(() => {});
}
