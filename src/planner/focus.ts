/**
 * Chooses the groups that the next plan looks at. With it, a plan for one event costs no work for the other groups.
 *
 * Most groups are *idle*: they serve, or wait for an operator. A plan leaves such a group out, unless the group has
 * changed, or is tied to a group in the plan by `with`, `apart` or `after`.
 *
 * A *whole* plan looks at every group. It follows each event that is not about single groups, and it comes at regular
 * times. So an idle group notices the passing of time, or new capacity on another node, only at the next whole plan.
 */
import { groupOf, isInUse } from '../cluster/queries.ts';
import type { ClusterState } from '../cluster/state.ts';
import type { WaitTime } from '../detector/heartbeat.ts';
import type { GroupId, Millis } from '../lib/ids.ts';
import { isQueued } from '../lib/outage.ts';
import { withTiedGroups } from './neighbours.ts';
import { frozenGroups, nextWholePlanMs, waitsForCommand } from './next-look.ts';
import type { PlannerInput, PlannerOutput, Waiting } from './planner.ts';
import { groupsInFocus } from './planner-input.ts';

export class Focus {
  /** When the next whole plan is due. */
  wholeAtMs: Millis = 0;
  /** The newest reason of each group that waits. */
  readonly waits = new Map<GroupId, Waiting>();
  /** Since when each of them has waited with its code. */
  private readonly sinceMs = new Map<GroupId, Millis>();
  /** The groups that have changed or are not idle. */
  private readonly due = new Set<GroupId>();
  /** From the last whole plan. A new definition brings a whole plan, so the ties and the order still hold. */
  private known: {
    readonly state: ClusterState;
    readonly places: ReadonlyMap<GroupId, number>;
  } | null = null;

  /** Call for each event. Without `groups`, the event may concern every group. */
  touch(groups?: readonly GroupId[]): void {
    if (groups === undefined) this.wholeAtMs = 0;
    for (const group of groups ?? []) if (this.known?.places.has(group)) this.due.add(group);
  }

  /** The groups for the next plan, in the order of the state. Undefined: all groups. */
  choose(now: Millis): readonly GroupId[] | undefined {
    if (this.known === null || now >= this.wholeAtMs) return undefined;
    const { state, places } = this.known;
    const chosen = new Set(this.due);
    // The loop also reaches the groups that it adds.
    for (const group of chosen) for (const tied of withTiedGroups(state, group)) chosen.add(tied);
    return [...chosen].sort((a, b) => (places.get(a) ?? 0) - (places.get(b) ?? 0));
  }

  /** Leaves out the waits that an operator has asked for. */
  waitTimes(now: Millis): readonly WaitTime[] {
    return [...this.waits.values()]
      .filter((wait) => !waitsForCommand(wait))
      .map(({ group, code, untilMs }) => ({
        group,
        code,
        lastedMs: now - (this.sinceMs.get(group) ?? now),
        leftMs: untilMs === null ? null : Math.max(0, untilMs - now),
      }));
  }

  /** As of the last plan. Null: the group does not wait. */
  waitOf(group: GroupId, now: Millis): Pick<WaitTime, 'code' | 'lastedMs'> | null {
    const code = this.waits.get(group)?.code;
    return code ? { code, lastedMs: Math.round(now - (this.sinceMs.get(group) ?? now)) } : null;
  }

  /** Call after each plan. */
  planned(input: PlannerInput, output: PlannerOutput): void {
    const { state, focus, now } = input;
    const dated = output.waiting.map(({ group, code }) => {
      const before = this.waits.get(group)?.code;
      const goesOn = before === code || (isQueued(before) && isQueued(code));
      return [group, (goesOn ? this.sinceMs.get(group) : undefined) ?? now] as const;
    });
    if (focus === undefined) {
      this.known = {
        state,
        places: new Map(Object.keys(state.groups).map((name, at) => [name, at])),
      };
      this.wholeAtMs = nextWholePlanMs(input);
      this.waits.clear();
      this.sinceMs.clear();
    }
    for (const group of focus ?? []) this.waits.delete(group);
    for (const wait of output.waiting) this.waits.set(wait.group, wait);
    for (const [group, sinceMs] of dated) this.sinceMs.set(group, sinceMs);
    this.due.clear();
    this.touch(restless(input, output));
  }
}

/** The groups for which the next plan may decide otherwise, though no event names them. */
function restless(input: PlannerInput, { waiting, lost }: PlannerOutput): readonly GroupId[] {
  const underWay = groupsInFocus(input).filter(
    (group) => isInUse(group) && group.phase !== 'serving',
  );
  // A group that restarts in place is not frozen by a lapse, but it too begins to wait without an event.
  const unleased = Object.values(input.view.nodes).flatMap(({ groups }) =>
    groups.flatMap(({ group, lacksLease }) => (lacksLease ? group : [])),
  );
  return [
    ...unleased,
    ...underWay.map(({ definition }) => definition.group),
    ...waiting.flatMap((wait) => (waitsForCommand(wait) ? [] : wait.group)),
    ...lost,
    ...frozenGroups(input),
  ];
}

/** The groups that a log entry has changed. Undefined: it may concern every group. */
export function groupsChanged(
  before: ClusterState,
  after: ClusterState,
  named: GroupId | null,
): readonly GroupId[] | undefined {
  // No rule for a group reads the history, the outages, the counter of epochs or the record of keys.
  const unread = ['history', 'outages', 'lastEpoch', 'issuedKeys'];
  const changed = (Object.keys(after) as (keyof ClusterState)[]).filter(
    (field) => !unread.includes(field) && after[field] !== before[field],
  );
  if (changed.length === 0) return [];
  if (named === null || changed.some((field) => field !== 'groups')) return undefined;
  return groupOf(before, named)?.definition === groupOf(after, named)?.definition
    ? [named]
    : undefined;
}
