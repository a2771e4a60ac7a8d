/** The notifications that the delivery makes itself. They go to a receiver regardless of its `least`. */
import type { Millis, NodeId } from '../../lib/ids.ts';
import type { Notification } from './notification.ts';

/** `incarnation` and `nowMs` give each notification its own id. */
export type Origin = {
  readonly cluster: string;
  readonly from: NodeId;
  readonly incarnation: number;
  readonly nowMs: Millis;
};

/** For `holdfast doctor --notify`. */
export function trialOf(origin: Origin): Notification {
  const text = `This is a trial alert from ${origin.from}. Nothing has failed.`;
  return notificationFrom(origin, { severity: 'info', topic: 'trial', text });
}

/** Finds out whether a receiver works again, when nothing else is left to send. */
export function reminderOf(origin: Origin): Notification {
  const advice = 'See `holdfast status` and `holdfast history` for what it has missed.';
  const text = `${origin.from} could not reach this receiver for a while. ${advice}`;
  return notificationFrom(origin, { severity: 'warning', topic: 'missed', text });
}

function notificationFrom(
  { cluster, from, incarnation, nowMs }: Origin,
  { severity, topic, text }: Pick<Notification, 'severity' | 'topic' | 'text'>,
): Notification {
  return {
    id: `${cluster}/${from}/${incarnation}/${topic}/${Math.round(nowMs)}`,
    cluster,
    from,
    severity,
    topic,
    text: `${cluster}: ${text}`,
    group: null,
    node: from,
    epoch: 0,
    index: null,
  };
}
