/**
 * Decides when an alert of `holdfast status` is told, and when its end is told. It knows no single alert, so each
 * new alert of `operator/api/alerts.ts` notifies by itself.
 *
 * - An alert must last before it is told. The time adds up across short gaps, so a flapping alert is told too.
 * - A planned interruption is told as a warning first, because the cluster cannot know yet whether it will fail.
 * - Every node watches, but only one tells: the leader, or the first of the nodes without a majority.
 * - A node tells an alert once, and later tells its end. A new leader cannot know what was told, so it tells again.
 * - Alerts that are due together go into one report.
 */

import type { Millis } from '../../lib/ids.ts';
import type { Alert, ClusterStatus } from '../api/operator.ts';
import { tellsForLeader } from '../api/receiver-alerts.ts';

/** Alerts of one level that have begun, or that have ended. `dangers` is never empty. */
export type AlertReport = {
  readonly level: Alert['level'];
  readonly ended: boolean;
  readonly dangers: readonly Alert[];
};

export const LOOK_EVERY_MS: Millis = 1_000;
export const TIMEOUT_MS: Millis = 5_000;
/** For a group that moves or starts as planned. Its application may take a while to stop and to start. */
export const PLANNED_TIMEOUT_MS: Millis = 120_000;
/** Until the warning about such a group. */
export const SLOW_PLAN_MS: Millis = 10_000;
/** An alert has ended when it was absent for this long. */
export const CLEAR_MS: Millis = 10_000;
/** Between two reports of one sort. */
export const GAP_MS: Millis = 30_000;
/** Between two reports of an alert whose text changes. An alert that returns within this time also ends this late. */
export const STEADY_MS: Millis = 300_000;

const SORTS = [
  { level: 'critical', ended: false },
  { level: 'warning', ended: false },
  { level: 'critical', ended: true },
  { level: 'warning', ended: true },
] as const;

type Watched = {
  /** As last seen. */
  danger: Alert;
  seenMs: Millis;
  /** How long the status has shown the alert with a text that was not sent. */
  untoldMs: Millis;
  /** The part of `untoldMs` that was not planned. */
  unplannedMs: Millis;
  told: { readonly danger: Alert; readonly atMs: Millis } | null;
  /** When its last end was told. */
  endedMs: Millis;
  clearMs: Millis;
};

export class AlertWatch {
  readonly #watched = new Map<string, Watched>();
  readonly #reportedMs = new Map<(typeof SORTS)[number], Millis>();

  /** Call it every `LOOK_EVERY_MS`. Each call counts as that time, so a stalled node does not report a blip. */
  look(status: ClusterStatus, now: Millis): readonly AlertReport[] {
    const standing = Map.groupBy(status.verdict.dangers, keyOf);
    for (const [key, [alert]] of [...standing]) {
      const isTold = this.#watched.get(key)?.told != null;
      if (alert?.isPlanned && alert.level === 'critical' && !isTold)
        standing.set(`${SLOW_PLAN}${key}`, [{ ...alert, level: 'warning' }]);
    }
    for (const [key, alerts] of standing) this.#see(key, alerts.reduce(joined), now);
    const [begun, over] = [[], []] as [Watched[], Watched[]];
    const hides = hiddenBy(status);
    const speaks = isSpeaker(status);
    for (const [key, watched] of this.#watched) {
      if (standing.has(key)) {
        if (isDue(key, watched, now) && (watched.danger.isLocal || speaks(watched.danger)))
          begun.push(watched);
      } else if (now - watched.seenMs >= watched.clearMs) {
        Object.assign(watched, FRESH);
        if (watched.told !== null && !hides(watched.danger)) over.push(watched);
        if (watched.told === null && now - watched.endedMs >= STEADY_MS) this.#watched.delete(key);
      }
    }
    return SORTS.flatMap((sort) => {
      const due = (sort.ended ? over : begun).filter(({ danger }) => danger.level === sort.level);
      if (due.length === 0 || now - (this.#reportedMs.get(sort) ?? -Infinity) < GAP_MS) return [];
      this.#reportedMs.set(sort, now);
      return {
        ...sort,
        dangers: due.map((watched) => (sort.ended ? end(watched, now) : tell(watched, now))),
      };
    });
  }

  #see(key: string, alert: Alert, now: Millis): void {
    const watched = this.#watched.getOrInsertComputed(key, () => {
      return {
        ...FRESH,
        danger: alert,
        seenMs: now,
        told: null,
        endedMs: -Infinity,
        clearMs: CLEAR_MS,
      };
    });
    Object.assign(watched, { danger: alert, seenMs: now });
    if (watched.told?.danger.text === alert.text) {
      Object.assign(watched, FRESH);
      return;
    }
    watched.untoldMs += LOOK_EVERY_MS;
    if (!alert.isPlanned) watched.unplannedMs += LOOK_EVERY_MS;
  }
}

/** Begins the key of the warning that comes before a planned alert. */
const SLOW_PLAN = 'slow/';
const FRESH = { untoldMs: 0, unplannedMs: 0 };

/** The text is left out, because it may show a progress. */
function keyOf({ level, kind, name, command }: Alert): string {
  return [level, kind, name, command].join('/');
}

function joined(first: Alert, next: Alert): Alert {
  return { ...first, text: `${first.text}; ${next.text}` };
}

function isDue(key: string, { untoldMs, unplannedMs, told }: Watched, now: Millis): boolean {
  const plannedMs = key.startsWith(SLOW_PLAN) ? SLOW_PLAN_MS : PLANNED_TIMEOUT_MS;
  const hasLasted = unplannedMs >= TIMEOUT_MS || untoldMs >= plannedMs;
  return hasLasted && (told === null || now - told.atMs >= STEADY_MS);
}

function tell(watched: Watched, now: Millis): Alert {
  if (watched.told === null)
    watched.clearMs = now - watched.endedMs < STEADY_MS ? STEADY_MS : CLEAR_MS;
  Object.assign(watched, FRESH, { told: { danger: watched.danger, atMs: now } });
  return watched.danger;
}

function end(watched: Watched, now: Millis): Alert {
  const { danger } = watched.told ?? watched;
  Object.assign(watched, { told: null, endedMs: now, clearMs: CLEAR_MS });
  return danger;
}

/** A node without a majority tells no warning: it may be cut off itself, while the others are well. */
function isSpeaker(status: ClusterStatus): (alert: Alert) => boolean {
  const { node, quorate, leader, members } = status;
  if (quorate) return (alert) => leader === node || tellsForLeader(status, alert);
  const isFirst = !members.some((other) => other.state === 'alive' && other.node < node);
  return ({ level }) => isFirst && level === 'critical';
}

/** A status leaves out the lesser alerts of a subject that is down, and most alerts without a majority. */
function hiddenBy({ quorate, verdict }: ClusterStatus): (alert: Alert) => boolean {
  const subjectOf = ({ kind, name }: Alert) => `${kind}/${name}`;
  const down = verdict.dangers.filter(
    ({ level, kind }) => level === 'critical' && kind !== 'cluster',
  );
  const subjects = new Set(down.map(subjectOf));
  return (alert) => !quorate || subjects.has(subjectOf(alert));
}
