/**
 * Decides which node sends a notification. Every node sees every history entry, but only the leader sends. A leader
 * may die before it has sent an entry, so a new leader repeats the recent entries with the same ids.
 *
 * A follower ignores the entries of its first seconds, because it reads those back from its log. After those seconds,
 * each node also looks at its status regularly, and `alert-watch.ts` decides which alerts it tells.
 */

import { MOST_FAILING_RECEIVERS, type ReceiverReport } from '../../detector/heartbeat.ts';
import type { AlarmClock } from '../../lib/clock.ts';
import type { Millis, NodeId } from '../../lib/ids.ts';
import { withDeadline } from '../../linux/deadline.ts';
import type { ClusterEvent, ClusterStatus, NotificationTrial } from '../api/operator.ts';
import { AlertWatch, LOOK_EVERY_MS } from './alert-watch.ts';
import { type Notification, notificationOf, notificationOfAlerts } from './notification.ts';
import { Outbox, type Receiver } from './outbox.ts';
import { type Origin, reminderOf, trialOf } from './own-notifications.ts';
import { lateText } from './receivers.ts';

export type NotifierOptions = {
  readonly cluster: string;
  readonly node: NodeId;
  readonly clock: AlarmClock;
  readonly receivers: readonly Receiver[];
  readonly status: () => ClusterStatus;
  readonly subscribe: (listener: (event: ClusterEvent) => void) => () => void;
  readonly failed: (receiver: string, notification: Notification, error: unknown) => void;
  /** Called when a bug begins to keep the notifier from looking at the status. */
  readonly broken: (error: unknown) => void;
};

export const PAST_MS: Millis = 10_000;
export const REPEATED_MS: Millis = 30_000;
/** A webhook has failed by then. A slower command goes on, and only its failure shows later, as an alert. */
export const TRIAL_LIMIT_MS: Millis = 11_000;
const MOST_RECENT = 256;

export class Notifier {
  readonly #options: NotifierOptions;
  readonly #outboxes: readonly Outbox[];
  readonly #alerts = new AlertWatch();
  #startedMs: Millis = 0;
  #incarnation = 0;
  #leads = false;
  #isBroken = false;
  #recent: { readonly notification: Notification; readonly heardMs: Millis }[] = [];
  #stopLooking: () => void = () => undefined;
  #unsubscribe: () => void = () => undefined;

  constructor(options: NotifierOptions) {
    this.#options = options;
    this.#outboxes = options.receivers.map(
      (receiver) =>
        new Outbox({
          receiver,
          clock: options.clock,
          failed: (notification, error) => options.failed(receiver.name, notification, error),
          reminder: () => reminderOf(this.#origin()),
        }),
    );
  }

  start(): void {
    const { clock, node, status, subscribe, receivers } = this.#options;
    // A status takes time with many groups.
    if (receivers.length === 0) return;
    this.#startedMs = clock.now();
    const { leader, incarnation } = status();
    this.#leads = leader === node;
    this.#incarnation = incarnation;
    this.#unsubscribe = subscribe((event) => this.#heard(event));
    this.#stopLooking = clock.alarm(PAST_MS, () => this.#look());
  }

  stop(): void {
    this.#unsubscribe();
    this.#stopLooking();
    for (const outbox of this.#outboxes) outbox.stop();
  }

  /** For the status and each heartbeat. Null: no receiver fails. */
  report(): ReceiverReport | null {
    const failing = this.#outboxes.flatMap(({ receiver, failure }) =>
      failure === null ? [] : { receiver: receiver.name, detail: failure },
    );
    if (failing.length === 0) return null;
    const working = this.#outboxes.filter(
      ({ receiver, failure }) => failure === null && receiver.least !== 'critical',
    );
    return { failing: failing.slice(0, MOST_FAILING_RECEIVERS), working: working.length };
  }

  /** Sends a trial alert to each receiver of this node. Never rejects. */
  trial(): Promise<NotificationTrial['receivers']> {
    const { clock } = this.#options;
    const notification = trialOf(this.#origin());
    const results = this.#outboxes.map(async (outbox) => {
      const detail = await withDeadline({
        clock,
        timeoutMs: TRIAL_LIMIT_MS,
        work: () => outbox.tryOnce(notification),
        late: () => lateText(TRIAL_LIMIT_MS),
      });
      return { receiver: outbox.receiver.name, detail };
    });
    return Promise.all(results);
  }

  #origin(): Origin {
    const { cluster, node: from, clock } = this.#options;
    return { cluster, from, incarnation: this.#incarnation, nowMs: clock.now() };
  }

  /** All nodes look at the same state. So an exception here would end all daemons at once. */
  #look(): void {
    const { cluster, clock, broken } = this.#options;
    try {
      const [status, nowMs] = [this.#options.status(), clock.now()];
      for (const report of this.#alerts.look(status, nowMs)) {
        this.#tell(notificationOfAlerts(report, status, { cluster, nowMs }));
      }
      this.#isBroken = false;
    } catch (error) {
      if (!this.#isBroken) broken(error);
      this.#isBroken = true;
    }
    this.#stopLooking = clock.alarm(LOOK_EVERY_MS, () => this.#look());
  }

  #heard(event: ClusterEvent): void {
    const { cluster, node, clock } = this.#options;
    if (event.kind === 'leader') this.#leader(event.leader);
    if (event.kind !== 'history') return;
    const notification = notificationOf(event.entry, { cluster, from: node });
    if (notification === null) return;
    if (this.#leads) this.#tell(notification);
    else if (clock.now() - this.#startedMs > PAST_MS) this.#remember(notification);
  }

  #leader(leader: NodeId | null): void {
    const { node, clock } = this.#options;
    const leads = leader === node;
    if (leads && !this.#leads) {
      const sinceMs = clock.now() - REPEATED_MS;
      for (const { notification, heardMs } of this.#recent) {
        if (heardMs >= sinceMs) this.#tell(notification);
      }
      this.#recent = [];
    }
    this.#leads = leads;
  }

  #remember(notification: Notification): void {
    this.#recent.push({ notification, heardMs: this.#options.clock.now() });
    if (this.#recent.length > MOST_RECENT) this.#recent.shift();
  }

  #tell(notification: Notification): void {
    for (const outbox of this.#outboxes) outbox.put(notification);
  }
}
