/** Work on a living cluster interrupts nothing: each group keeps its epoch, and each request gets its answer. */
import type { Millis } from '../../../../src/lib/ids.ts';
import type { Report } from './report.ts';

type Work = {
  readonly beganMs: Millis;
  /** The epochs of all groups. */
  readonly before: string;
  readonly after: string;
  readonly clients: readonly { readonly group: string; readonly missedMs: Millis }[];
};

export class UnnoticedChecker {
  readonly #report: Report;

  constructor(report: Report) {
    this.#report = report;
  }

  judge({ beganMs, before, after, clients }: Work): void {
    if (before !== after) this.#report('nothing moves', 'world', `${before} to ${after}`);
    for (const { group, missedMs } of clients) {
      if (missedMs >= beganMs)
        this.#report('no answer is missing', 'world', `${group} at ${missedMs.toFixed(0)}`);
    }
  }
}
