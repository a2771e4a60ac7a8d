/**
 * Detects a pause of this machine that stopped its clock too. A peer's clock went on, and heartbeats carry it.
 *
 * Arrival time minus send time is the clock offset plus the network delay. The recent minimum is close to the
 * offset, so a much smaller sample shows that the local clock lost time. Minima expire, so drift does not add up.
 *
 * After a pause, the queued heartbeats arrive in a burst, each only one interval ahead of the last. So a sample
 * enters the minimum only after `BURST_MS`. A new peer has no minimum yet; its first heartbeats count if they
 * arrive at the normal pace.
 */
import type { Millis } from '../lib/ids.ts';

const WINDOW_MS = 10_000;
/** A single sample may be a slow packet. A peer that has just started offers no more than two. */
const MIN_SAMPLES = 2;
/** Reading a burst takes less time than this. */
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
  /** The send time of the newest heartbeat, and the difference of its first copy. */
  private newestSentMs: Millis = Number.NEGATIVE_INFINITY;
  private newest: Millis = Number.NEGATIVE_INFINITY;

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
    if (sentMs > this.newestSentMs) {
      this.newestSentMs = sentMs;
      this.newest = offset;
    }
    return ahead;
  }

  /**
   * How far the peer's clock ran ahead of ours since its newest heartbeat. Unlike the minimum, this is right at once
   * after a pause of the peer. But one slow heartbeat misleads it. Call it before `observe`.
   */
  gainMs(sentMs: Millis, now: Millis): Millis {
    return Math.max(0, this.newest - (now - sentMs));
  }

  /** How much later than its fastest heartbeat this one came; 0 without a minimum. */
  behindMs(sentMs: Millis, now: Millis): Millis {
    return Number.isFinite(this.baseline) ? now - sentMs - this.baseline : 0;
  }

  /** Our clock is known to have lost `byMs`: the old minima move with it. */
  shift(byMs: Millis): void {
    this.newest -= byMs;
    this.fresh -= byMs;
    this.paced -= byMs;
    this.current -= byMs;
    this.previous -= byMs;
  }

  /** This heartbeat has caused a shift. It must not move too, or it would hide the next pause. */
  anchor(sentMs: Millis, now: Millis): void {
    this.fresh = now - sentMs;
    this.newest = this.fresh;
    this.paced = Math.max(this.paced, this.fresh);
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
