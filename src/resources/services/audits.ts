/**
 * Runs the checks of a running service's data beside its monitor. A check of a large or slow directory may take longer
 * than a monitor may. It then goes on, and its finding counts from the next monitor until another check has ended.
 */
import { type Clock, WITHDRAWN } from '../../lib/clock.ts';
import { messageOf } from '../../lib/error.ts';
import type { Millis } from '../../lib/ids.ts';
import { abortable, type Bound, withDeadline } from '../../linux/deadline.ts';
import { OK, type Outcome } from '../agent.ts';
import { failed } from '../outcome.ts';

const LONGEST_AUDIT_MS: Millis = 300_000;

type Check = (signal: AbortSignal) => Promise<Outcome>;
type Audit = { finding: Outcome; running: Promise<void> | null; readonly stop: AbortController };

const unchecked = (reason: string) =>
  failed('SERVICE_SETUP_FAILED', `its data cannot be checked: ${reason}`);

export class Audits {
  readonly #clock: Clock;
  readonly #audits = new Map<string, Audit>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Begins the check unless one runs, waits for it within `bound`, and returns the newest finding. */
  async finding(key: string, check: Check, bound: Omit<Bound, 'clock'>): Promise<Outcome> {
    const audit = this.#audits.getOrInsertComputed(key, () => ({
      finding: OK,
      running: null,
      stop: new AbortController(),
    }));
    audit.running ??= this.#run(audit, check);
    const { running } = audit;
    await withDeadline({
      clock: this.#clock,
      timeoutMs: bound.timeoutMs,
      outer: bound.signal,
      work: (signal) => abortable(running, signal),
      late: () => undefined,
    });
    return audit.finding;
  }

  /** Ends the running check, and forgets the last finding. */
  end(key: string): void {
    this.#audits.get(key)?.stop.abort(WITHDRAWN);
    this.#audits.delete(key);
  }

  async #run(audit: Audit, check: Check): Promise<void> {
    audit.finding = await withDeadline({
      clock: this.#clock,
      timeoutMs: LONGEST_AUDIT_MS,
      outer: audit.stop.signal,
      work: check,
      late: () => unchecked('that takes too long'),
    }).catch((error: unknown) => unchecked(messageOf(error)));
    audit.running = null;
  }
}
