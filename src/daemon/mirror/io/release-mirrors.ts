/**
 * The program `holdfast --release-mirrors CLUSTER NODE PID`. It runs while that process holds back the next daemon:
 * either a daemon that is stuck, or this program's parent, which waits for a teardown.
 * It logs to the kernel, because the daemon's log is out of reach.
 * Reference: src/mirror/README.md, "A daemon that is stuck".
 */
import { type MirrorName, mirrorKey } from '../../../cluster/mirror.ts';
import { messageOf } from '../../../lib/error.ts';
import type { Millis } from '../../../lib/ids.ts';
import { monotonicClock as clock } from '../../../linux/clock.ts';
import { exitAtOnce } from '../../../linux/host/exit.ts';
import { tellKernel } from '../../../linux/host/kernel-log.ts';
import { isStuckInExit } from '../../../linux/process/process.ts';
import { KERNEL_MIRRORS } from '../../../mirror/kernel/kernel-mirror.ts';
import { progressOf } from '../../../mirror/leg-run.ts';
import type { LegState } from '../../../mirror/leg-state.ts';
import { nextReleaseStep } from '../../../mirror/release.ts';
import { takeStep } from './leg-tasks.ts';

const LOOK_EVERY_MS: Millis = 250;
/** Shorter than the start of a daemon. */
const END_WITHIN_MS: Millis = 50;

/** Ends when that process is gone, or at once if the node has no mirror. */
export async function main([cluster = '', node = '', pid]: readonly string[]): Promise<void> {
  const isTeardown = process.ppid === Number(pid);
  const isNeeded = () => process.ppid === Number(pid) || isStuckInExit(Number(pid));
  // No step may go on beside the next daemon. The rules allow for a process that ends in the middle of one.
  setInterval(() => isNeeded() || exitAtOnce(0), END_WITHIN_MS).unref();
  const mirrors = KERNEL_MIRRORS.held({ cluster, node });
  await Promise.all(mirrors.map((name) => release(name, isNeeded, isTeardown)));
}

/** A step that fails is tried again. A teardown ends the group anyway, so it waits for no leg that may return. */
async function release(name: MirrorName, isNeeded: () => boolean, isTeardown: boolean) {
  const port = KERNEL_MIRRORS.open(name);
  let progress: LegState['progress'] = null;
  while (isNeeded()) {
    try {
      const [facts, now] = [port.look(), clock.now()];
      progress = isTeardown ? progressOf(progress, facts, now) : null;
      const step = nextReleaseStep(facts, now - (progress?.atMs ?? now));
      if (step !== null) {
        tellKernel(`no daemon can start, so ${mirrorKey(name)} is released: ${step}`);
        await takeStep(port, step);
      }
    } catch (error) {
      tellKernel(`${mirrorKey(name)} is not released: ${messageOf(error)}`);
    }
    await clock.after(LOOK_EVERY_MS);
  }
}
