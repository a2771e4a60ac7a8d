/**
 * The steps with which a daemon makes way for the next one, while its groups run on. Each wait is bounded, because a
 * majority may be missing. Reference: src/README.md, "Restart and disarm".
 */
import { LONGEST_STAY_MS } from '../guardian/messages.ts';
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

/** Spares the other owners an election. It tries the voters that it hears, one after another. */
export async function handLeadershipOver(runtime: Runtime): Promise<void> {
  const { raft, detection, config } = runtime.driver;
  const timeoutMs = config.times.electionTimeoutMs;
  for (const to of raft.status().configuration.voters) {
    const isAlive = detection.view(runtime.world.clock.now(), []).nodes[to]?.state === 'alive';
    if (raft.role !== 'leader' || to === config.node || !isAlive) continue;
    runtime.post({ kind: 'transfer', to, timeoutMs });
    await runtime.until(() => raft.leader !== null && raft.leader !== config.node, timeoutMs);
  }
}

/** `systemctl restart` returns only after this. So a loop over all nodes never has two of them away at once. */
export async function rejoined(runtime: Runtime): Promise<void> {
  await runtime.until(() => runtime.driver.groups.isCaughtUp, LEAST_PATIENCE_MS);
}
