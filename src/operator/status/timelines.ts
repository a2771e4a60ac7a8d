/** The timelines: the outages in which a group was taken over or restarted, and the recoveries of volumes. */
import { recordOf } from '../../cluster/outages/records.ts';
import { policyOf } from '../../cluster/policy.ts';
import type { ClusterState, GroupState } from '../../cluster/state.ts';
import type { PhaseTiming } from '../../lib/phases.ts';
import { overruns } from '../../planner/budget.ts';
import { measured, recoveries } from '../../planner/timeline.ts';
import type { Timeline } from '../api/operator.ts';
import { causesText } from '../explain/outage.ts';
import { type KnownOutage, outagesIn, withParts } from './outages.ts';

/** Only the newest of many timelines are worth building. `index` is the log entry that has ended it. */
export type Unbuilt = Readonly<{ index: number; build: () => Timeline }>;

/** The newest `limit` of one group. */
export function groupTimelines(
  state: ClusterState,
  group: GroupState,
  nowMs: number,
  limit: number,
): readonly Unbuilt[] {
  return outagesIn(recordOf(state, group.definition.group), nowMs)
    .filter(({ takeovers, to, steps }) => takeovers > 0 || (to !== null && steps.length > 0))
    .slice(-limit)
    .map((outage) => ({ index: outage.index, build: () => timelineOf(group, outage) }));
}

export function volumeTimelines({ history }: ClusterState, volume?: string): readonly Unbuilt[] {
  const lines = history.filter((line) => volume === undefined || line.volume === volume);
  return recoveries(lines).map(({ index, timeline }) => ({
    index,
    build: () => ({ ...timeline, overruns: [] }),
  }));
}

export function newestTimelines(all: readonly Unbuilt[], limit: number): readonly Timeline[] {
  // Open outages have no index yet, and keep their order.
  const inOrder = all.toSorted((a, b) => a.index - b.index || 0);
  return inOrder.slice(-limit).map(({ build }) => build());
}

/** `timings`, and the budgets with them, are about the last takeover alone. */
function timelineOf(
  { definition, owner, previousOwner }: GroupState,
  known: KnownOutage,
): Timeline {
  const { epoch, from, to, reason, steps, takeovers, startMs } = known;
  const timings = steps.flatMap(
    ({ phase, resource, node, atMs, durationMs, takeover }): PhaseTiming[] =>
      phase === 'stop' || takeover !== takeovers
        ? []
        : [{ phase, resource, node, startedMs: atMs - startMs, durationMs, incarnation: 0 }],
  );
  const outage = withParts(known);
  const phases = measured(timings);
  return {
    group: definition.group,
    epoch,
    from,
    to: to ?? owner ?? previousOwner ?? '',
    reason: reason ?? 'restart',
    evidence: causesText(outage),
    ...phases,
    outage,
    overruns: overruns(phases, policyOf(definition).budgetsMs),
  };
}
