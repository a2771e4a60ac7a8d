/**
 * The bounded queue of one receiver. It delivers in order, one notification at a time, and retries for an hour.
 *
 * It sends each id once. It holds back repeats of a topic for five minutes, and counts them in the next
 * notification. So a group that fails again and again does not flood the receiver. It never holds back an
 * alert, because the receiver would keep a wrong picture. `alert-watch.ts` already limits how often alerts are sent.
 *
 * A receiver *fails* from an attempt that has failed until one that succeeds. A quiet cluster may have nothing to send
 * for months, so the outbox then keeps trying a reminder, which tells the receiver that it has missed something.
 */
import type { Clock } from '../../lib/clock.ts';
import { HoldfastError, hasCode } from '../../lib/error.ts';
import type { Millis } from '../../lib/ids.ts';
import { keepNewest } from '../../lib/map.ts';
import { isAboutReceiver } from '../api/receiver-alerts.ts';
import { isAtLeast, type Notification, type Severity } from './notification.ts';

export type Receiver = {
  /** For alerts and the log. It contains no secret. */
  readonly name: string;
  readonly least: Severity;
  /** A failure rejects, with a `detail` that has no secret. The outbox does not retry after NOTIFICATION_REFUSED. */
  readonly deliver: (notification: Notification, signal: AbortSignal) => Promise<void>;
};

export type OutboxOptions = {
  readonly receiver: Receiver;
  readonly clock: Clock;
  /** Called for each notification that the outbox gives up. */
  readonly failed: (notification: Notification, error: unknown) => void;
  readonly reminder: () => Notification;
};

const MOST_WAITING = 256;
const MOST_REMEMBERED = 1_024;
export const QUIET_MS: Millis = 300_000;
const FIRST_WAIT_MS: Millis = 1_000;
const LONGEST_WAIT_MS: Millis = 60_000;
export const GIVEN_UP_MS: Millis = 3_600_000;

export const FIRST_REMINDER_MS: Millis = 15_000;
export const LONGEST_REMINDER_MS: Millis = 300_000;

type Waiting = { readonly notification: Notification; readonly sinceMs: Millis };

export class Outbox {
  readonly #options: OutboxOptions;
  readonly #waiting: Waiting[] = [];
  readonly #seen = new Set<string>();
  readonly #topics = new Map<string, { sentMs: Millis; heldBack: number }>();
  readonly #ended = new AbortController();
  #sending: Promise<void> | null = null;
  #reminding: Promise<void> | null = null;
  #failure: string | null = null;

  constructor(options: OutboxOptions) {
    this.#options = options;
  }

  get receiver(): Receiver {
    return this.#options.receiver;
  }

  /** Why the receiver fails. Null: it does not, as far as this node knows. */
  get failure(): string | null {
    return this.#failure;
  }

  /** Makes one attempt, ahead of the queue and regardless of the severity. Resolves with the failure, or with null. */
  async tryOnce(notification: Notification): Promise<string | null> {
    try {
      await this.#attempt(notification);
      return null;
    } catch (error) {
      this.#options.failed(notification, error);
      return this.#fail(error);
    }
  }

  /** Never waits and never throws. */
  put(notification: Notification): void {
    const { receiver, clock, failed } = this.#options;
    if (!isAtLeast(notification, receiver.least) || this.#seen.has(notification.id)) return;
    keepNewest(this.#seen.add(notification.id), MOST_REMEMBERED);
    const counted = notification.dangers ? notification : this.#counted(notification, clock.now());
    if (counted === null) return;
    this.#waiting.push({ notification: counted, sinceMs: clock.now() });
    if (this.#waiting.length > MOST_WAITING) {
      const [dropped] = this.#waiting.splice(0, 1);
      const full = new HoldfastError('NOTIFICATION_GIVEN_UP', {
        detail: `more than ${MOST_WAITING} are waiting`,
      });
      this.#fail(full);
      if (dropped !== undefined) failed(dropped.notification, full);
    }
    this.#sending ??= this.#send();
  }

  /** Drops the waiting notifications. */
  stop(): void {
    this.#ended.abort();
  }

  /** Returns null for a repeat, which is only counted. */
  #counted(notification: Notification, now: Millis): Notification | null {
    for (const [topic, { sentMs }] of this.#topics) {
      if (now - sentMs > 2 * QUIET_MS) this.#topics.delete(topic);
    }
    // A failover has the topic of an earlier move to the same node.
    const key = `${notification.severity} ${notification.topic}`;
    const topic = this.#topics.get(key);
    if (topic !== undefined && now - topic.sentMs < QUIET_MS) {
      topic.heldBack += 1;
      return null;
    }
    this.#topics.set(key, { sentMs: now, heldBack: 0 });
    const heldBack = topic?.heldBack ?? 0;
    if (heldBack === 0) return notification;
    return { ...notification, text: `${notification.text} (and ${heldBack} similar ones before)` };
  }

  async #send(): Promise<void> {
    for (;;) {
      const [next] = this.#waiting;
      if (next === undefined || this.#ended.signal.aborted) break;
      await this.#deliver(next);
      const at = this.#waiting.indexOf(next);
      if (at >= 0) this.#waiting.splice(at, 1);
    }
    this.#sending = null;
  }

  /** Retries until the notification is delivered, refused or too old. */
  async #deliver({ notification, sinceMs }: Waiting): Promise<void> {
    const { clock, failed } = this.#options;
    const { signal } = this.#ended;
    for (
      let waitMs = FIRST_WAIT_MS;
      !signal.aborted;
      waitMs = Math.min(2 * waitMs, LONGEST_WAIT_MS)
    ) {
      try {
        await this.#attempt(notification);
        return;
      } catch (error) {
        // A receiver that rejects only the news about receivers would otherwise cause such news for ever.
        if (!this.#waiting.every(isAboutReceivers)) this.#fail(error);
        const refused = hasCode(error, 'NOTIFICATION_REFUSED');
        if (refused || clock.now() - sinceMs >= GIVEN_UP_MS) {
          failed(notification, error);
          return;
        }
      }
      await clock.after(waitMs, signal).catch(() => undefined); // ended: the loop sees it
    }
  }

  async #attempt(notification: Notification): Promise<void> {
    await this.receiver.deliver(notification, this.#ended.signal);
    this.#failure = null;
  }

  #fail(error: unknown): string {
    const detail = error instanceof HoldfastError ? error.context['detail'] : undefined;
    this.#failure = typeof detail === 'string' ? detail : 'INTERNAL';
    this.#reminding ??= this.#remind();
    return this.#failure;
  }

  async #remind(): Promise<void> {
    const { clock, reminder } = this.#options;
    const { signal } = this.#ended;
    let waitMs = FIRST_REMINDER_MS;
    do {
      await clock.after(waitMs, signal).catch(() => undefined); // ended: the next line sees it
      if (signal.aborted) break;
      if (this.#failure !== null && this.#waiting.length === 0) await this.tryOnce(reminder());
      waitMs = Math.min(2 * waitMs, LONGEST_REMINDER_MS);
    } while (this.#failure !== null);
    this.#reminding = null;
  }
}

function isAboutReceivers({ notification }: Waiting): boolean {
  return notification.dangers?.every(isAboutReceiver) ?? false;
}
