/**
 * Finds out that *we* stood still. A machine that was paused may not see it on its own clock: the
 * clock was paused as well. But a peer's clock went on, and its heartbeats carry it.
 *
 * The intuition: arrival time minus send time is the (unknown) offset of two clocks plus the
 * transport delay. Delay only ever adds, so the smallest difference of the last while is close to
 * the offset, and a heartbeat cannot come *earlier* than that, unless our clock lost time. Minima of
 * two windows are kept, so that the slow drift of two good clocks does not add up.
 *
 * The heartbeats that a peer sent during a pause wait outside, and come in a burst when it is over: each is
 * only one interval ahead of the last one. So a sample counts as a minimum only when our own clock has gone
 * on for a while, and the burst is measured against what was before it. Of a peer that is new there is no such
 * minimum yet: its first heartbeats count when they came at their pace, since those of a burst do not.
 *
 * It does not compare clocks of two nodes in any other way, and nothing is decided by an offset.
 */
import type { Millis } from '../lib/ids.ts';

const WINDOW_MS = 10_000;
/** A minimum of fewer may be one slow packet. More are not to be had of a peer that has just been started anew. */
const MIN_SAMPLES = 2;
/** A burst is read in less. */
const BURST_MS = 100;

export class PeerClock {
  private readonly heartbeatMs: Millis;
  private windowStartMs: Millis = Number.NEGATIVE_INFINITY;
  private current: Millis = Number.POSITIVE_INFINITY;
  private previous: Millis = Number.POSITIVE_INFINITY;
  private samples = 0;
  /** The smallest difference of the last moments, which is no minimum yet. */
  private fresh: Millis = Number.POSITIVE_INFINITY;
  private freshSinceMs: Millis = Number.NEGATIVE_INFINITY;
  private freshSamples = 0;
  /** The smallest difference of heartbeats that came at their pace. */
  private paced: Millis = Number.POSITIVE_INFINITY;
  private pacedSamples = 0;
  private heardMs: Millis = Number.NEGATIVE_INFINITY;

  constructor(heartbeatMs: Millis) {
    this.heartbeatMs = heartbeatMs;
  }

  /** How far the peer's clock ran ahead of ours since its fastest heartbeat; 0 when it did not. */
  observe(sentMs: Millis, now: Millis): Millis {
    this.settle(now);
    this.roll(now);
    const offset = now - sentMs;
    const ahead = Math.max(0, this.baseline - offset);
    this.keepPace(offset, now);
    this.fresh = Math.min(this.fresh, offset);
    this.freshSamples += 1;
    return ahead;
  }

  /** Our clock is known to have lost `byMs`: the old minima move with it. */
  shift(byMs: Millis): void {
    this.fresh -= byMs;
    this.paced -= byMs;
    this.current -= byMs;
    this.previous -= byMs;
  }

  /** -Infinity: nothing can be ahead of it. */
  private get baseline(): Millis {
    if (this.samples >= MIN_SAMPLES) return Math.min(this.current, this.previous);
    return this.pacedSamples >= MIN_SAMPLES ? this.paced : Number.NEGATIVE_INFINITY;
  }

  private keepPace(offset: Millis, now: Millis): void {
    const isPaced = now - this.heardMs >= this.heartbeatMs / 2;
    this.heardMs = now;
    if (!isPaced || this.samples >= MIN_SAMPLES) return;
    this.paced = Math.min(this.paced, offset);
    this.pacedSamples += 1;
  }

  private settle(now: Millis): void {
    if (now - this.freshSinceMs < BURST_MS) return;
    this.current = Math.min(this.current, this.fresh);
    this.samples = Math.min(this.samples + this.freshSamples, MIN_SAMPLES);
    this.fresh = Number.POSITIVE_INFINITY;
    this.freshSamples = 0;
    this.freshSinceMs = now;
  }

  private roll(now: Millis): void {
    if (now - this.windowStartMs < WINDOW_MS) return;
    const gap = now - this.windowStartMs >= 2 * WINDOW_MS;
    this.previous = gap ? Number.POSITIVE_INFINITY : this.current;
    if (gap) [this.samples, this.pacedSamples, this.paced] = [0, 0, Number.POSITIVE_INFINITY];
    this.current = Number.POSITIVE_INFINITY;
    this.windowStartMs = now;
  }
}
