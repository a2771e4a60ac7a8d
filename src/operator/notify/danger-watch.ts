/**
 * Decides when a danger of `holdfast status` is told, and when its end is told. It knows no single danger, so each
 * new danger of `operator/api/verdict.ts` notifies by itself.
 *
 * - A danger must last before it is told. The time adds up across short gaps, so a flapping danger is told too.
 * - Every node watches, but only one tells: the leader, or the first of the nodes without a majority.
 * - A node tells a danger once, and later tells its end. A new leader cannot know what was told, so it tells again.
 * - Dangers that are due together go into one report.
 */

import type { Millis } from '../../lib/ids.ts';
import { getOrInsert } from '../../lib/map.ts';
import type { ClusterStatus, Danger } from '../api/operator.ts';

/** Dangers of one level that have begun, or that have ended. `dangers` is never empty. */
export type DangerReport = {
  readonly level: Danger['level'];
  readonly ended: boolean;
  readonly dangers: readonly Danger[];
};

export const LOOK_EVERY_MS: Millis = 1_000;
export const TIMEOUT_MS: Millis = 5_000;
/** For a group that moves or starts as planned. Its application may take a while to stop and to start. */
export const PLANNED_TIMEOUT_MS: Millis = 120_000;
/** A danger has ended when it was absent for this long. */
export const CLEAR_MS: Millis = 10_000;
/** Between two reports of one sort. */
export const GAP_MS: Millis = 30_000;
/** Between two reports of one danger in other words. A danger that returns within this time also ends this late. */
export const STEADY_MS: Millis = 300_000;

const SORTS = [
  { level: 'critical', ended: false },
  { level: 'warning', ended: false },
  { level: 'critical', ended: true },
  { level: 'warning', ended: true },
] as const;

type Watched = {
  /** As last seen. */
  danger: Danger;
  seenMs: Millis;
  /** How long the status has shown the danger in words that were not told. */
  untoldMs: Millis;
  /** The part of `untoldMs` that was not planned. */
  unplannedMs: Millis;
  told: { readonly danger: Danger; readonly atMs: Millis } | null;
  /** When its last end was told. */
  endedMs: Millis;
  clearMs: Millis;
};

export class DangerWatch {
  readonly #watched = new Map<string, Watched>();
  readonly #reportedMs = new Map<(typeof SORTS)[number], Millis>();

  /** Call it every `LOOK_EVERY_MS`. Each call counts as that time, so a stalled node does not report a blip. */
  look(status: ClusterStatus, now: Millis): readonly DangerReport[] {
    const standing = Map.groupBy(status.verdict.dangers, keyOf);
    for (const [key, dangers] of standing) this.#see(key, dangers.reduce(joined), now);
    const [begun, over] = [[], []] as [Watched[], Watched[]];
    const hides = hiddenBy(status);
    const speaks = isSpeaker(status);
    for (const [key, one] of this.#watched) {
      if (standing.has(key)) {
        if (isDue(one, now) && (one.danger.isLocal || speaks(one.danger))) begun.push(one);
      } else if (now - one.seenMs >= one.clearMs) {
        Object.assign(one, FRESH);
        if (one.told !== null && !hides(one.danger)) over.push(one);
        if (one.told === null && now - one.endedMs >= STEADY_MS) this.#watched.delete(key);
      }
    }
    return SORTS.flatMap((sort) => {
      const due = (sort.ended ? over : begun).filter(({ danger }) => danger.level === sort.level);
      if (due.length === 0 || now - (this.#reportedMs.get(sort) ?? -Infinity) < GAP_MS) return [];
      this.#reportedMs.set(sort, now);
      return { ...sort, dangers: due.map((one) => (sort.ended ? end(one, now) : tell(one, now))) };
    });
  }

  #see(key: string, danger: Danger, now: Millis): void {
    const one = getOrInsert(this.#watched, key, () => {
      return { ...FRESH, danger, seenMs: now, told: null, endedMs: -Infinity, clearMs: CLEAR_MS };
    });
    Object.assign(one, { danger, seenMs: now });
    if (one.told?.danger.text === danger.text) {
      Object.assign(one, FRESH);
      return;
    }
    one.untoldMs += LOOK_EVERY_MS;
    if (!danger.isPlanned) one.unplannedMs += LOOK_EVERY_MS;
  }
}

const FRESH = { untoldMs: 0, unplannedMs: 0 };

/** The text is left out, because it may show a progress. */
function keyOf({ level, kind, name, command }: Danger): string {
  return [level, kind, name, command].join('/');
}

function joined(first: Danger, next: Danger): Danger {
  return { ...first, text: `${first.text}; ${next.text}` };
}

function isDue({ untoldMs, unplannedMs, told }: Watched, now: Millis): boolean {
  const hasLasted = unplannedMs >= TIMEOUT_MS || untoldMs >= PLANNED_TIMEOUT_MS;
  return hasLasted && (told === null || now - told.atMs >= STEADY_MS);
}

function tell(one: Watched, now: Millis): Danger {
  if (one.told === null) one.clearMs = now - one.endedMs < STEADY_MS ? STEADY_MS : CLEAR_MS;
  Object.assign(one, FRESH, { told: { danger: one.danger, atMs: now } });
  return one.danger;
}

function end(one: Watched, now: Millis): Danger {
  const { danger } = one.told ?? one;
  Object.assign(one, { told: null, endedMs: now, clearMs: CLEAR_MS });
  return danger;
}

/** A node without a majority tells no warning: it may be cut off itself, while the others are well. */
function isSpeaker({ node, quorate, leader, members }: ClusterStatus): (danger: Danger) => boolean {
  if (quorate) return () => leader === node;
  const isFirst = !members.some((other) => other.state === 'alive' && other.node < node);
  return ({ level }) => isFirst && level === 'critical';
}

/** A status leaves out the lesser dangers of a subject that is down, and most dangers without a majority. */
function hiddenBy({ quorate, verdict }: ClusterStatus): (danger: Danger) => boolean {
  const subjectOf = ({ kind, name }: Danger) => `${kind}/${name}`;
  const down = verdict.dangers.filter(
    ({ level, kind }) => level === 'critical' && kind !== 'cluster',
  );
  const subjects = new Set(down.map(subjectOf));
  return (danger) => !quorate || subjects.has(subjectOf(danger));
}
