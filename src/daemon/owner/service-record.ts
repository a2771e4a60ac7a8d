/**
 * Notes when an owner stops and resumes serving a group within one epoch. It decides nothing.
 *
 * Only the owner knows these moments: during a lapse nothing can be committed, and a restart in place begins no epoch.
 */
import type { Millis } from '../../lib/ids.ts';

type Service =
  | { readonly kind: 'not-yet' }
  /** `doubtedMs`: a monitor has complained, and had last found its resource well at this time. */
  | { readonly kind: 'serving'; readonly sinceMs: Millis; readonly doubtedMs: Millis }
  | { readonly kind: 'interrupted'; readonly sinceMs: Millis; readonly isPlanned: boolean };

export type Interruption = { readonly lastedMs: Millis; readonly isPlanned: boolean };

export type ServiceFacts = {
  readonly serves: boolean;
  /** An operator has asked for what goes on. */
  readonly isPlanned: boolean;
  /** The last moment at which the lease was valid. A daemon that has hung learns of its end only later. */
  readonly leasedUntilMs: Millis;
};

export class ServiceRecord {
  private service: Service = { kind: 'not-yet' };

  /** For a group of an earlier daemon, which has served until its lease ended. */
  inherit(serveUntilMs: Millis, now: Millis): void {
    this.service =
      now < serveUntilMs
        ? { kind: 'serving', sinceMs: now, doubtedMs: Infinity }
        : { kind: 'interrupted', sinceMs: serveUntilMs, isPlanned: false };
  }

  /** If the next `observe` finds the service interrupted, the interruption counts from `wellMs`. */
  doubt(wellMs: Millis): void {
    if (this.service.kind === 'serving') this.service = { ...this.service, doubtedMs: wellMs };
  }

  /** not-yet -> serving <-> interrupted. Returns the interruption that has just ended. */
  observe({ serves, isPlanned, leasedUntilMs }: ServiceFacts, now: Millis): Interruption | null {
    const before = this.service;
    if (serves) {
      const sinceMs = before.kind === 'serving' ? before.sinceMs : now;
      this.service = { kind: 'serving', sinceMs, doubtedMs: Infinity };
      if (before.kind !== 'interrupted') return null;
      return { lastedMs: now - before.sinceMs, isPlanned: before.isPlanned };
    }
    if (before.kind === 'serving') {
      const sinceMs = Math.max(before.sinceMs, Math.min(before.doubtedMs, leasedUntilMs, now));
      this.service = { kind: 'interrupted', sinceMs, isPlanned };
    }
    return null;
  }

  /** Null: the group has never served in this epoch. */
  unservedMs(now: Millis): Millis | null {
    if (this.service.kind === 'not-yet') return null;
    return this.service.kind === 'serving' ? 0 : now - this.service.sinceMs;
  }
}
