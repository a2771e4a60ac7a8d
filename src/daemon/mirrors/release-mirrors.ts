/**
 * The program `holdfast --release-mirrors CLUSTER NODE PID`, which the guardian runs while that daemon is stuck.
 * Reference: src/mirror/README.md, "A daemon that is stuck".
 */
import { mirrorKey } from '../../cluster/mirror.ts';
import type { Clock } from '../../lib/clock.ts';
import { messageOf } from '../../lib/error.ts';
import type { Millis } from '../../lib/ids.ts';
import { monotonicClock } from '../../linux/clock.ts';
import { exitAtOnce } from '../../linux/host/exit.ts';
import { tellKernel } from '../../linux/host/kernel-log.ts';
import { isStuckInExit } from '../../linux/process/process.ts';
import { geometryOf } from '../../mirror/geometry.ts';
import { KERNEL_MIRRORS } from '../../mirror/kernel/kernel-mirror.ts';
import type { HeldMirror, LegHolder, MirrorPorts } from '../../mirror/port.ts';
import { nextReleaseStep } from '../../mirror/release.ts';

const LOOK_EVERY_MS: Millis = 250;
/** Shorter than the start of a daemon. */
const END_WITHIN_MS: Millis = 50;

type ReleaseOptions = {
  readonly mirrors: MirrorPorts;
  readonly clock: Clock;
  /** Once it is false, the mirrors belong to the next daemon. */
  readonly isDaemonStuck: () => boolean;
  readonly log: (line: string) => void;
};

/** Resolves when the daemon is gone, or at once if the node has no mirror. A step that fails is tried again. */
async function releaseMirrors(holder: LegHolder, options: ReleaseOptions): Promise<void> {
  await Promise.all(options.mirrors.held(holder).map((held) => release(held, options)));
}

async function release({ name, legBytes }: HeldMirror, options: ReleaseOptions): Promise<void> {
  const { mirrors, clock, isDaemonStuck, log } = options;
  const port = mirrors.open(name);
  while (isDaemonStuck()) {
    try {
      const step = nextReleaseStep(port.look());
      if (step !== null) {
        log(`the daemon is stuck, and ${mirrorKey(name)} holds requests: ${step}`);
        await port[step](geometryOf(legBytes));
      }
    } catch (error) {
      log(`${mirrorKey(name)} is not released: ${messageOf(error)}`);
    }
    await clock.after(LOOK_EVERY_MS);
  }
}

/** It logs to the kernel, because the daemon's log is out of reach. */
export async function main([cluster = '', node = '', pid]: readonly string[]): Promise<void> {
  const isDaemonStuck = () => isStuckInExit(Number(pid));
  // No step may go on beside the next daemon. The rules allow for a process that ends in the middle of one.
  setInterval(() => isDaemonStuck() || exitAtOnce(0), END_WITHIN_MS).unref();
  await releaseMirrors(
    { cluster, node },
    {
      mirrors: KERNEL_MIRRORS,
      clock: monotonicClock,
      isDaemonStuck,
      log: tellKernel,
    },
  );
}
