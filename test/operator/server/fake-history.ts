/** A failover of group `ledger` from node1 to node2, led by node3, as the history would tell it. */

import type { HistoryEntry } from '../../../src/cluster/state.ts';
import type { Phase, PhaseTiming } from '../../../src/lib/phases.ts';
import type { Outage, OutageReport, Timeline } from '../../../src/operator/api/operator.ts';
import { partsOf } from '../../../src/operator/status/outage-parts.ts';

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

const START_MS = new Date(2026, 11, 8, 3, 5, 9).getTime();
const RESOURCES: Partial<Record<Phase, string>> = {
  fence: 'disk',
  mount: 'data',
  address: 'ip',
  application: 'app',
  serve: 'app',
};
const STORED = {
  startMs: START_MS,
  from: 'node1',
  epoch: 6,
  takeovers: 1,
  cause: { kind: 'node-lost', node: 'node1', detail: 'silence on lan-a and lan-b' },
} as const;

export const OUTAGE: Outage = {
  ...STORED,
  endMs: START_MS + 358,
  knownMs: 358,
  unknownMs: 0,
  isPlanned: false,
  to: 'node2',
  index: 1041,
  parts: partsOf(
    {
      ...STORED,
      knownFromMs: START_MS,
      reason: 'failover',
      stages: [{ kind: 'recovery', atMs: START_MS }],
      steps: TIMINGS.map(({ phase, node, startedMs, durationMs }) => {
        const atMs = START_MS + startedMs - (node === 'node3' ? 1_000_000 : 500 - 228);
        return { phase, resource: RESOURCES[phase], node, atMs, durationMs, takeover: 1 };
      }),
    },
    START_MS + 358,
  ),
};

const DAY_MS = 86_400_000;

export const REPORT: OutageReport = {
  group: 'ledger',
  sinceMs: START_MS - DAY_MS,
  untilMs: START_MS + DAY_MS,
  recordedSinceMs: START_MS - DAY_MS,
  owner: 'node2',
  availability: {
    servedMs: 2 * DAY_MS - 358,
    plannedMs: 0,
    unplannedMs: 358,
    unknownMs: 0,
    planned: 0,
    unplanned: 1,
    possible: 0,
  },
  outages: [OUTAGE],
  omitted: 0,
  dropped: [],
  unwatched: [],
};

export const TIMELINE: Timeline = {
  group: 'ledger',
  epoch: 6,
  from: 'node1',
  to: 'node2',
  reason: 'failover',
  evidence: 'silence on lan-a 204 ms, lan-b 204 ms, seen by node3',
  timings: TIMINGS,
  totalMs: 358,
  outage: OUTAGE,
  phasesMs: Object.fromEntries(TIMINGS.map(({ phase, durationMs }) => [phase, durationMs])),
};

/** The same phases as the recovery of a volume, which has no record. */
export const RECOVERY: Timeline = { ...TIMELINE, epoch: 0, generation: 4, outage: undefined };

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
