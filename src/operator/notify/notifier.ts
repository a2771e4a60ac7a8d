/**
 * Decides which node sends a notification. Every node sees every history entry, but only the leader sends. A leader
 * may die before it has sent an entry, so a new leader repeats the recent entries with the same ids.
 *
 * A follower ignores the entries of its first seconds, because it reads those back from its log. After those seconds,
 * each node also looks at its status regularly, and `alert-watch.ts` decides which alerts it tells.
 */

import type { AlarmClock } from '../../lib/clock.ts';
import type { Millis, NodeId } from '../../lib/ids.ts';
import type { ClusterEvent, ClusterStatus } from '../api/operator.ts';
import { AlertWatch, LOOK_EVERY_MS } from './alert-watch.ts';
import { type Notification, notificationOf, notificationOfAlerts } from './notification.ts';
import { Outbox, type Receiver } from './outbox.ts';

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
const MOST_RECENT = 256;

export class Notifier {
  readonly #options: NotifierOptions;
  readonly #outboxes: readonly Outbox[];
  readonly #alerts = new AlertWatch();
  #startedMs: Millis = 0;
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
        }),
    );
  }

  start(): void {
    const { clock, node, status, subscribe, receivers } = this.#options;
    // A status takes time with many groups.
    if (receivers.length === 0) return;
    this.#startedMs = clock.now();
    this.#leads = status().leader === node;
    this.#unsubscribe = subscribe((event) => this.#heard(event));
    this.#stopLooking = clock.alarm(PAST_MS, () => this.#look());
  }

  stop(): void {
    this.#unsubscribe();
    this.#stopLooking();
    for (const outbox of this.#outboxes) outbox.stop();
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
