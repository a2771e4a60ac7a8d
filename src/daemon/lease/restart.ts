/**
 * Says when a daemon may make way for the next one, while its groups run on. The wait is bounded, because a majority
 * may be missing. Reference: src/lease/README.md, "Restart and disarm".
 */
import { LONGEST_STAY_MS } from '../../lease/guardian/messages.ts';
import type { Millis } from '../../lib/ids.ts';
import { Part } from '../context.ts';
import { type Effect, log } from '../effects.ts';
import type { NodeEvent, OfKind } from '../events.ts';

const SHORTEST_WINDOW_MS: Millis = 10_000;
/** A new release starts with cold caches. */
const SLOWER_START = 5;
const LEAST_TIMEOUT_MS: Millis = 3_000;

/** How long the next daemon may take. If the machine dies in this time, the failover waits for the rest of it. */
export function restartWindowMs(ownStartMs: Millis): Millis {
  return Math.min(Math.max(SHORTEST_WINDOW_MS, SLOWER_START * ownStartMs), LONGEST_STAY_MS);
}

/** A later `leave` stops only the groups that got no long lease. */
export class Restart extends Part<'config' | 'groups' | 'volumes'> {
  nextDeadlineMs: Millis = Infinity;

  step(event: OfKind<NodeEvent, 'restart' | 'turn-ended'>, now: Millis): readonly Effect[] {
    const { config, groups, volumes } = this.node;
    if (event.kind === 'restart')
      this.nextDeadlineMs = now + LEAST_TIMEOUT_MS + config.timeouts.leaseMs;
    if (event.kind === 'restart' || this.nextDeadlineMs === Infinity) return [];
    const warnings = [
      groups.idle ? [] : 'a group cannot run on through this restart, so it stops',
      volumes.isReadyForRestart(now)
        ? []
        : 'a volume got no long lease, so it is suspended during this restart',
    ].flat();
    if (warnings.length > 0 && now < this.nextDeadlineMs) return [];
    this.nextDeadlineMs = Infinity;
    return [...warnings.map((text) => log('warn', text)), { kind: 'restart-ready' }];
  }
}
