/**
 * When the clock of a machine stood still, and whose clock shows it: P4 gives 50 ms to who can find out, and the
 * rest of a lease to who cannot. All that two machines can see is what one clock has lost against the other
 * since they spoke last.
 */

import type { Heartbeat } from '../../src/failure-detection/heartbeat.ts';
import type { Millis } from '../../src/lib/ids.ts';

/** Of the world's time. */
type Still = { readonly fromMs: Millis; readonly untilMs: Millis };

type Acquaintance = {
  readonly incarnation: number;
  readonly sinceMs: Millis;
  readonly lastMs: Millis;
};

/** A loss is seen beyond so many heartbeats, and measured against as many. */
const SEEN_INTERVALS = 3;

export class Standstills {
  readonly #name: string;
  readonly #heard = new Map<string, Acquaintance>();
  #stills: readonly Still[] = [];

  constructor(name: string) {
    this.#name = name;
  }

  heard({ from, incarnation }: Heartbeat, atMs: Millis): void {
    const before = this.#heard.get(from);
    const sinceMs = before?.incarnation === incarnation ? before.sinceMs : atMs;
    this.#heard.set(from, { incarnation, sinceMs, lastMs: atMs });
  }

  /** A new daemon has no sample of any peer's clock. */
  daemonStarted(): void {
    this.#heard.clear();
  }

  stoodStill(still: Still): void {
    this.#stills = [...this.#stills, still];
  }

  /**
   * Not against a clock that stood still for as long, nor against that of a daemon that was new when the pause
   * began: whether its words come late or all at once nobody knows.
   */
  showAgainst(other: Standstills, heartbeatMs: Millis): boolean {
    const seenMs = SEEN_INTERVALS * heartbeatMs;
    const known = this.#heard.get(other.#name);
    if (known === undefined) return false;
    const { sinceMs, lastMs } = known;
    const pausedMs = this.#stills.at(-1)?.fromMs ?? 0;
    if (pausedMs - sinceMs < seenMs) return false;
    const othersMs = other.#since(lastMs);
    return othersMs === 0 || this.#since(lastMs) - othersMs > seenMs;
  }

  #since(sinceMs: Millis): Millis {
    let stoodMs = 0;
    for (const { fromMs, untilMs } of this.#stills) {
      stoodMs += Math.max(0, untilMs - Math.max(fromMs, sinceMs));
    }
    return stoodMs;
  }
}
