/**
 * Delays a path's first reservation command until those of an earlier daemon on this machine have ended.
 *
 * A killed daemon can leave a REGISTER in the kernel. If it arrives after another node has taken the disk, this
 * machine may write its old dirty pages (types 5 and 6). No later command can prevent that, so the path waits. It
 * answers `timeout` if the caller's deadline comes first.
 */
import type { Clock } from '../../../lib/clock.ts';
import type { Millis } from '../../../lib/ids.ts';
import type { PrCommand, PrReply } from '../../fence-device.ts';
import type { PathCommands } from '../real-disk.ts';

const LOOK_EVERY_MS: Millis = 20;

export type Predecessor = {
  readonly clock: Clock;
  /** Whether a reservation command is on its way there: asked before this path has sent one. */
  readonly isThere: () => Promise<boolean>;
};

export function afterPredecessor(path: PathCommands, predecessor: Predecessor): PathCommands {
  let isGone = false;
  const gone = async (signal: AbortSignal): Promise<boolean> => {
    while (!isGone && !signal.aborted) {
      isGone = !(await predecessor.isThere());
      if (!isGone) await predecessor.clock.after(LOOK_EVERY_MS, signal).catch(() => {}); // looked at next
    }
    return isGone;
  };
  return {
    async execute(command: PrCommand, signal: AbortSignal): Promise<PrReply> {
      // A command without a key changes no reservation, so it need not wait.
      const mayGo = !('key' in command) || (await gone(signal));
      return mayGo ? await path.execute(command, signal) : { kind: 'timeout', path: command.path };
    },
    identity: (signal) => path.identity(signal),
    capabilities: (signal) => path.capabilities(signal),
    close: () => path.close(),
  };
}
