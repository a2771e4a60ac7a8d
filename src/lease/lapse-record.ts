/**
 * Counts the lapses of this node's lease, for `why` and the metrics. It decides nothing.
 *
 * A lapse begins when the lease stops covering an epoch that still runs here. It ends when each such epoch is covered
 * again or has ended. So one fault counts once, however many groups it suspends.
 */
import type { Lapses } from '../detector/heartbeat.ts';
import type { Epoch, Millis } from '../lib/ids.ts';

/** `lastedMs` is null while the lapse goes on. */
type Lapse = { readonly cause: string; readonly beganMs: Millis; lastedMs: Millis | null };

export class LapseRecord {
  private readonly covered = new Set<Epoch>();
  private readonly lapsed = new Set<Epoch>();
  private count = 0;
  private last: Lapse | null = null;

  cover(epoch: Epoch, now: Millis): void {
    this.remove(epoch, now);
    this.covered.add(epoch);
  }

  /** An epoch that still waits for its first grant has nothing to lose. */
  uncover(epoch: Epoch, cause: string, now: Millis): void {
    if (!this.covered.delete(epoch)) return;
    if (this.lapsed.size === 0) {
      this.count += 1;
      this.last = { cause, beganMs: now, lastedMs: null };
    }
    this.lapsed.add(epoch);
  }

  /** The epoch no longer needs the lease. */
  remove(epoch: Epoch, now: Millis): void {
    this.covered.delete(epoch);
    const endsLapse = this.lapsed.delete(epoch) && this.lapsed.size === 0;
    if (endsLapse && this.last !== null) this.last.lastedMs = now - this.last.beganMs;
  }

  /** Null: the lease has never lapsed under this daemon. */
  summary(now: Millis): Lapses | null {
    if (this.last === null) return null;
    const { cause, beganMs, lastedMs } = this.last;
    return { count: this.count, cause, agoMs: now - beganMs, lastedMs };
  }
}
