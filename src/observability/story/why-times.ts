/** The sentences of `holdfast why times`: the times in force, and where they come from. */
import type { Explanation } from '../../api/operator.ts';
import { FEW_GROUPS } from '../../cluster/group-limit.ts';
import type { HistoryEntry } from '../../cluster/state.ts';
import { type Delays, nextStep, type Timing, type WantedTimes } from '../../cluster/timing.ts';
import { leastDelaysFor, MARGIN, MOST_DELAYS } from '../../config/measured-times.ts';
import { durationText } from '../../lib/duration.ts';
import { inParentheses } from './entry.ts';

const DELAYS: readonly (readonly [keyof Delays, string])[] = [
  ['latenessMs', 'Scheduling delay'],
  ['roundTripMs', 'Round trip'],
  ['syncMs', 'Sync of the log'],
];

export function whyTimes(
  timing: Timing,
  history: readonly HistoryEntry[],
  groups: number,
): Explanation {
  const { heartbeatMs, detectionMs, leaseMs } = timing.inForce;
  const [heartbeat, detection, lease] = [heartbeatMs, detectionMs, leaseMs].map(durationText);
  const now = [
    `Heartbeats leave every ${heartbeat}. A silent node is suspect after ${detection}. A lease lasts ${lease}.`,
    ...(nextStep(timing) === null
      ? []
      : ['A change is under way. It ends when the earlier leases are over.']),
    ...origin(timing.wanted, groups),
  ];
  const changes = history
    .filter(({ event }) => event === 'times')
    .slice(-3)
    .map(({ index, atMs, detail }) => ({
      text: `The times were changed${inParentheses(detail)}.`,
      index,
      atMs,
    }));
  const sentences = [...now.map((text) => ({ text, index: null })), ...changes];
  return { kind: 'cluster', name: 'times', sentences, remedies: [] };
}

function origin({ measured }: WantedTimes, groups: number): readonly string[] {
  if (measured === null) {
    return ["The times are fixed. `holdfast apply` changes them; a node's own file does not."];
  }
  const observed = Object.entries(measured.observed);
  const least = leastDelaysFor(groups);
  const many = `The times grow with the groups: ${groups} groups count as a delay of ${least.latenessMs} ms.`;
  const reasons = DELAYS.map(([kind, title]) => {
    const assumed = measured.assumed[kind];
    const limit = {
      [least[kind]]: 'the lower limit',
      [MOST_DELAYS[kind]]: 'the upper limit',
    }[assumed];
    const [worst] = observed.toSorted(([, a], [, b]) => b[kind] - a[kind]);
    const seen = worst
      ? ` At the last change, ${worst[0]} had the longest: ${worst[1][kind].toFixed(1)} ms.`
      : '';
    return `${title}: the times tolerate ${assumed} ms${inParentheses(limit ?? '')}.${seen}`;
  });
  return [
    `The times are measured. They aim to tolerate ${MARGIN} times the longest delay of any member.`,
    'They grow at once. They shrink by half at most, after a minute in which they did not change.',
    'A witness is not measured. While one votes, the times stay at least near the profile `safe`.',
    ...(groups > FEW_GROUPS ? [many] : []),
    ...reasons,
  ];
}
