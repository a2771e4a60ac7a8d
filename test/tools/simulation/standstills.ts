/**
 * When the clock of a machine stalled, and whose clock shows it: P4 gives a machine the rest of its lease,
 * but only 50 ms from the moment at which it can find out. All that two machines can see is what one clock has
 * lost against the other since they spoke last.
 */

import type { Heartbeat } from '../../../src/detector/heartbeat.ts';
import type { Millis } from '../../../src/lib/ids.ts';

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
  /** `#heard` as it was when the last pause began. */
  #heardBefore = new Map<string, Acquaintance>();
  #stills: readonly Still[] = [];

  constructor(name: string) {
    this.#name = name;
  }

  heard({ from, incarnation }: Heartbeat, atMs: Millis): void {
    const before = this.#heard.get(from);
    const sinceMs = before?.incarnation === incarnation ? before.sinceMs : atMs;
    this.#heard.set(from, { incarnation, sinceMs, lastMs: atMs });
  }

  /** Whether this is the daemon of `peer` that the machine has heard last. */
  knows(peer: string, incarnation: number): boolean {
    return this.#heard.get(peer)?.incarnation === incarnation;
  }

  /** A new daemon has no sample of any peer's clock. */
  daemonStarted(): void {
    this.#heard.clear();
    this.#heardBefore.clear();
  }

  stoodStill(still: Still): void {
    this.#stills = [...this.#stills, still];
    this.#heardBefore = new Map(this.#heard);
  }

  /**
   * Not against a clock that stalled for as long, nor against that of a daemon that was new when the pause
   * began: whether its words come late or all at once nobody knows.
   */
  showAgainst(other: Standstills, heartbeatMs: Millis): boolean {
    const seenMs = SEEN_INTERVALS * heartbeatMs;
    const known = this.#heard.get(other.#name);
    if (known === undefined) return false;
    if (this.#wasNew(known, seenMs)) return false;
    const { lastMs } = known;
    const othersMs = other.#since(lastMs);
    return othersMs === 0 || this.#since(lastMs) - othersMs > seenMs;
  }

  /**
   * Whether this heartbeat of `sender` shows the last pause. `ageMs` is how long it has travelled and waited, on the
   * sender's clock. That time hides as much of the pause, and so does a pause of the sender.
   */
  areShownBy(
    sender: Standstills,
    { incarnation, ageMs }: { readonly incarnation: number; readonly ageMs: Millis },
    heartbeatMs: Millis,
  ): boolean {
    const seenMs = SEEN_INTERVALS * heartbeatMs;
    const known = this.#heardBefore.get(sender.#name);
    if (known?.incarnation !== incarnation || this.#wasNew(known, seenMs)) return false;
    return this.#since(known.lastMs) - sender.#since(known.lastMs) - ageMs > seenMs;
  }

  #wasNew({ sinceMs }: Acquaintance, seenMs: Millis): boolean {
    return (this.#stills.at(-1)?.fromMs ?? 0) - sinceMs < seenMs;
  }

  #since(sinceMs: Millis): Millis {
    let stoodMs = 0;
    for (const { fromMs, untilMs } of this.#stills) {
      stoodMs += Math.max(0, untilMs - Math.max(fromMs, sinceMs));
    }
    return stoodMs;
  }
}
