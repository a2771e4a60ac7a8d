/** The sentences of `holdfast why timeouts`, and the advice after a pause that cost a failover. */

import {
  DETECTIONS_IN_A_LEASE,
  nextStep,
  objectionTo,
  type Timeouts,
  type Timing,
} from '../../cluster/timing.ts';
import { durationText, writtenDuration } from '../../lib/duration.ts';
import type { Explanation, Sentence } from '../api/operator.ts';
import { entryText } from './entry.ts';
import { explanation, type History, NEWEST, proven } from './explanation.ts';

export function whyTimeouts(timing: Timing, history: History): Explanation {
  const answer = [
    timeoutsText(timing.inForce),
    nextStep(timing) === null
      ? "`holdfast apply` changes the timeouts. A node's own file does not."
      : 'A change is under way. It ends when the earlier leases are over.',
  ];
  const changes = history.filter(({ event }) => event === 'timeouts').slice(-NEWEST);
  const sentences = [
    ...changes.map((entry) => proven(entry, `The timeouts were changed (${entry.detail}).`)),
    ...pauseAdvice(history, timing.wanted),
  ];
  return explanation({ kind: 'cluster', name: 'timeouts', answer, remedies: [], sentences });
}

export function timeoutsText({ detectionMs, leaseMs }: Timeouts): string {
  return `A silent machine is dead after ${durationText(detectionMs)}. A lease lasts ${durationText(leaseMs)}.`;
}

/** Names the timeouts that would have outlasted the newest silence for which `committed` is still too short. */
export function pauseAdvice(history: History, committed: Timeouts | undefined): Sentence[] {
  if (committed === undefined) return [];
  const advice = history.flatMap((entry) => {
    // Twice the silence, because the next pause may be longer.
    const detectionMs = Math.ceil((2 * (entry.silentMs ?? 0)) / 100) * 100;
    const leaseMs = Math.max(committed.leaseMs, DETECTIONS_IN_A_LEASE * detectionMs);
    if (detectionMs <= committed.detectionMs || objectionTo({ detectionMs, leaseMs })) return [];
    const lease = leaseMs > committed.leaseMs ? `, lease: ${writtenDuration(leaseMs)}` : '';
    const keys = `timeouts: {detection: ${writtenDuration(detectionMs)}${lease}}`;
    const slowerMs = detectionMs - committed.detectionMs;
    const price = `but each failover after a crash would then take ${durationText(slowerMs)} longer`;
    return proven(entry, `${entryText(entry)}. \`${keys}\` would have sufficed, ${price}.`);
  });
  return advice.slice(-1);
}
