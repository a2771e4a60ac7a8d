/** A failover of group `ledger` from node1 to node2, led by node3, as the history would tell it. */

import type { HistoryEntry } from '../../../src/cluster/state.ts';
import type { Phase, PhaseTiming } from '../../../src/lib/phases.ts';
import type { Timeline } from '../../../src/operator/api/operator.ts';

const timing = (
  phase: Phase,
  node: string,
  startedMs: number,
  durationMs: number,
): PhaseTiming => ({
  phase,
  node,
  startedMs,
  durationMs,
  incarnation: node === 'node3' ? 3 : 2,
});

/** The clocks of node3 (1 000 000 …) and node2 (500 …) have nothing to do with each other. */
export const TIMINGS: readonly PhaseTiming[] = [
  timing('detect', 'node3', 1_000_000, 204),
  timing('elect', 'node3', 1_000_204, 18),
  timing('decide', 'node3', 1_000_222, 6),
  timing('fence', 'node2', 500, 14),
  timing('mount', 'node2', 514, 61),
  timing('address', 'node2', 540, 2),
  timing('application', 'node2', 575, 35),
  timing('serve', 'node2', 610, 20),
];

export const TIMELINE: Timeline = {
  group: 'ledger',
  epoch: 6,
  from: 'node1',
  to: 'node2',
  reason: 'failover',
  evidence: 'silence on lan-a 204 ms, lan-b 204 ms, seen by node3',
  timings: TIMINGS,
  totalMs: 358,
  phasesMs: Object.fromEntries(TIMINGS.map(({ phase, durationMs }) => [phase, durationMs])),
};

export const entry = (index: number, change: Partial<HistoryEntry>): HistoryEntry => ({
  index,
  group: 'ledger',
  epoch: 6,
  event: 'assigned',
  node: 'node2',
  from: null,
  reason: null,
  evidence: null,
  timings: [],
  detail: '',
  ...change,
});

export const HISTORY: readonly HistoryEntry[] = [
  entry(3, { group: null, epoch: 0, event: 'created', node: null }),
  entry(1036, {
    from: 'node1',
    reason: 'failover',
    evidence: {
      kind: 'silence',
      observer: 'node3',
      perInterconnectMs: { 'lan-a': 204, 'lan-b': 204 },
      detail: '',
    },
  }),
  entry(1038, { event: 'fenced', detail: 'ledger-disk' }),
  entry(1041, { event: 'serving', timings: TIMINGS }),
];
