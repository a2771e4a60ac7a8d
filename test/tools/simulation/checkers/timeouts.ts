/** The committed longest lease covers every lease that may still run. It is judged by the world's clock. */
import type { Timing } from '../../../../src/cluster/timing.ts';
import type { Millis } from '../../../../src/lib/ids.ts';
import type { Report } from './report.ts';

export class TimeoutsChecker {
  readonly #report: Report;
  #timing: Timing | null = null;
  /** By its length: until when a lease may run. */
  readonly #endMs = new Map<Millis, Millis>();

  constructor(report: Report) {
    this.#report = report;
  }

  applied(timing: Timing, now: Millis): void {
    const before = this.#timing;
    if (timing.revision <= (before?.revision ?? 0)) return;
    this.#timing = timing;
    for (const { inForce } of [before ?? timing, timing])
      this.#endMs.set(inForce.leaseMs, now + inForce.leaseMs);
    for (const [leaseMs, endMs] of this.#endMs) {
      if (leaseMs <= timing.longestLeaseMs || endMs <= now) continue;
      this.#report(
        'the longest lease',
        'log',
        `is ${timing.longestLeaseMs} ms, while one of ${leaseMs} ms may run`,
      );
    }
  }
}
