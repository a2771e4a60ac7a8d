/**
 * The steps with which a daemon makes way for the next one, while its groups run on. Each wait is bounded, because a
 * majority may be missing. Reference: src/README.md, "Restart and disarm".
 */
import { LONGEST_STAY_MS } from '../lease/guardian/messages.ts';
import type { Millis } from '../lib/ids.ts';
import type { Runtime } from './runtime.ts';

const SHORTEST_WINDOW_MS: Millis = 10_000;
/** A new release starts with cold caches. */
const SLOWER_START = 5;
const LEAST_PATIENCE_MS: Millis = 3_000;

/** How long the next daemon may take. If the machine dies in this time, the failover waits for the rest of it. */
export function restartWindowMs(ownStartMs: Millis): Millis {
  return Math.min(Math.max(SHORTEST_WINDOW_MS, SLOWER_START * ownStartMs), LONGEST_STAY_MS);
}

/** A later `leave` stops only the groups that got no long lease. */
export async function extendLeases(runtime: Runtime, withinMs: Millis): Promise<void> {
  const { groups, volumes, config } = runtime.driver;
  runtime.post({ kind: 'restart', withinMs });
  const { clock, logger } = runtime.world;
  const areMountsKept = () => volumes.isReadyForRestart(clock.now());
  await runtime.until(
    () => groups.idle && areMountsKept(),
    LEAST_PATIENCE_MS + config.times.leaseMs,
  );
  if (!groups.idle) logger.warn('a group cannot run on through this restart, so it stops');
  if (!areMountsKept()) logger.warn('a volume got no long lease, so it pauses during this restart');
}

/** `systemctl restart` returns only after this. So a loop over all nodes never has two of them away at once. */
export async function rejoined(runtime: Runtime): Promise<void> {
  await runtime.until(() => runtime.driver.groups.isCaughtUp, LEAST_PATIENCE_MS);
}
