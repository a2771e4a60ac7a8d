/**
 * Tells a planned interruption of a group from an outage, by the group's history.
 *
 * An interruption is planned from an operator's command or a policy's move until the group is served again. The plan
 * covers one start, so any failure or further start makes it an outage. `periods.ts` measures both afterwards.
 */
import type { HistoryEntry } from '../../cluster/state.ts';
import { showsDeath } from '../../lib/evidence.ts';
import type { GroupId } from '../../lib/ids.ts';
import { isSwitchover } from './entry.ts';

/** Undefined: the group is served, or the history has forgotten why it is not. */
type Course = 'ordered' | 'starting' | 'unplanned' | undefined;

export class Interruptions {
  readonly #courses = new Map<GroupId, Course>();

  /** Call it for each entry, in the order of the log. */
  follow(entry: HistoryEntry): void {
    if (entry.group === null) return;
    const course = courseAfter(this.#courses.get(entry.group), entry);
    if (course === undefined) this.#courses.delete(entry.group);
    else this.#courses.set(entry.group, course);
  }

  /** Undefined: no entry has ended the group's service. */
  isPlanned(group: GroupId | null): boolean | undefined {
    const course = group === null ? undefined : this.#courses.get(group);
    return course === undefined ? undefined : course !== 'unplanned';
  }
}

export function interruptionsIn(history: readonly HistoryEntry[]): Interruptions {
  const interruptions = new Interruptions();
  for (const entry of history) interruptions.follow(entry);
  return interruptions;
}

/** A release that comes with a date has found the group out of service already. */
export function isPlannedRelease({ event, reason, unservedMs }: HistoryEntry): boolean {
  return event === 'released' && reason !== 'failover' && unservedMs === undefined;
}

function courseAfter(course: Course, entry: HistoryEntry): Course {
  switch (entry.event) {
    case 'serving':
      return entry.upTo === undefined ? undefined : 'ordered';
    case 'deleted':
      return undefined;
    case 'mode':
      // An operator takes charge of a group that is down. A new mode alone interrupts no group that is served.
      return course && 'ordered';
    case 'released':
      if (course !== undefined) return course === 'unplanned' ? course : 'ordered';
      return isPlannedRelease(entry) ? 'ordered' : 'unplanned';
    case 'assigned':
      return isPlannedStart(course, entry) ? 'starting' : 'unplanned';
    case 'takeover-failed':
      return 'unplanned';
    default:
      return course;
  }
}

function isPlannedStart(course: Course, entry: HistoryEntry): boolean {
  const { evidence } = entry;
  if (evidence !== null && showsDeath(evidence)) return false;
  if (course !== undefined) return course === 'ordered';
  return evidence?.kind !== 'reported' || isSwitchover(entry);
}
