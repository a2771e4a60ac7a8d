/**
 * Adds the phases of a takeover up (src/README.md, "Phases of a failover"), and finds the recoveries of volumes in the
 * history.
 *
 * Clocks of two nodes are never subtracted. The total adds up, for each clock, the time from its first to its last
 * timing. So parallel phases count once, and the commit's way from the leader to the owner is not included.
 */

import type { Reason } from '../cluster/command.ts';
import type { HistoryEntry } from '../cluster/state.ts';
import type { Epoch, GroupId, Millis, NodeId } from '../lib/ids.ts';
import { PHASES, type Phase, type PhaseTiming } from '../lib/phases.ts';

export type Timeline = {
  readonly group: GroupId;
  /** Only for a recovery: `group` is the volume, `from` was expelled, `to` decided that, and `epoch` is 0. */
  readonly generation?: number;
  readonly epoch: Epoch;
  readonly from: NodeId | null;
  readonly to: NodeId;
  readonly reason: Reason;
  /** In words: who saw what; and how it ended, when it did not end well. */
  readonly evidence: string;
  readonly timings: readonly PhaseTiming[];
  readonly totalMs: Millis;
  readonly phasesMs: Readonly<Partial<Record<Phase, Millis>>>;
};

export function measured(
  timings: readonly PhaseTiming[],
): Pick<Timeline, 'timings' | 'totalMs' | 'phasesMs'> {
  return {
    timings: timings.toSorted(byPhase),
    totalMs: totalMs(timings),
    phasesMs: phasesMs(timings),
  };
}

/** One for each expulsion that the history still knows, with the index of its entry. Oldest first. */
export function recoveries(
  history: readonly HistoryEntry[],
): readonly { index: number; timeline: Timeline }[] {
  return history.flatMap((line, at) =>
    line.event === 'volume-expelled'
      ? { index: line.index, timeline: recovery(line, history.slice(at)) }
      : [],
  );
}

/** No timing covers the wait for the expelled member's lease, or a retry. The times of the entries show those. */
function recovery(expelled: HistoryEntry, later: readonly HistoryEntry[]): Timeline {
  const { volume = '', generation = 0, node: from, evidence } = expelled;
  const own = later.filter((line) => line.volume === volume);
  const end = own.findIndex(({ event }) => event === 'volume-running');
  const steps = end < 0 ? own : own.slice(0, end + 1);
  const first = (event: HistoryEntry['event']) => steps.find((line) => line.event === event);
  const [fenced, running] = [first('volume-fenced'), first('volume-running')];
  const timings = [expelled, fenced, running].flatMap((line) => line?.timings ?? []);
  const parts = [
    evidence?.detail,
    first('volume-retried') && 'the recovery was restarted',
    !running && 'not recovered yet',
  ];
  return {
    group: volume,
    generation,
    epoch: 0,
    from,
    to: evidence?.observer ?? '',
    reason: 'failover',
    evidence: parts.filter(Boolean).join('; '),
    timings,
    totalMs: Math.max(totalMs(timings), totalMs(expelled.timings) + betweenMs(expelled, running)),
    phasesMs: phasesMs(timings),
  };
}

function betweenMs(first: HistoryEntry | undefined, second: HistoryEntry | undefined): Millis {
  return first?.atMs === undefined || second?.atMs === undefined ? 0 : second.atMs - first.atMs;
}

/** From the first to the last timing on each clock, added up. */
function totalMs(timings: readonly PhaseTiming[]): Millis {
  return onEachClock(timings, extentMs);
}

/** Of the total, what no phase accounts for: nothing was done then but to wait. */
function waitedMs(timings: readonly PhaseTiming[]): Millis {
  return onEachClock(timings, (ofClock) => {
    const inOrder = ofClock.toSorted((a, b) => a.startedMs - b.startedMs);
    let until = inOrder[0]?.startedMs ?? 0;
    let waited = 0;
    for (const { startedMs, durationMs } of inOrder) {
      waited += Math.max(0, startedMs - until);
      until = Math.max(until, startedMs + durationMs);
    }
    return waited;
  });
}

/** The rest of the total: the time in which at least one of these phases ran. */
export function workedMs(timings: readonly PhaseTiming[]): Millis {
  return totalMs(timings) - waitedMs(timings);
}

function onEachClock(
  timings: readonly PhaseTiming[],
  measure: (ofClock: readonly PhaseTiming[]) => Millis,
): Millis {
  const clocks = Map.groupBy(timings, ({ node, incarnation }) => `${node} ${incarnation}`);
  return [...clocks.values()].reduce((sum, ofClock) => sum + measure(ofClock), 0);
}

/** Several timings of one phase (two disks, three addresses) ran in parallel: their common extent. */
function phasesMs(timings: readonly PhaseTiming[]): Readonly<Partial<Record<Phase, Millis>>> {
  const ofPhase = Map.groupBy(timings, ({ phase }) => phase);
  return Object.fromEntries(
    PHASES.flatMap((phase) => {
      const some = ofPhase.get(phase);
      return some === undefined ? [] : [[phase, totalMs(some)] as const];
    }),
  );
}

function extentMs(timings: readonly PhaseTiming[]): Millis {
  const first = Math.min(...timings.map(({ startedMs }) => startedMs));
  const last = Math.max(...timings.map(({ startedMs, durationMs }) => startedMs + durationMs));
  return last - first;
}

function byPhase(a: PhaseTiming, b: PhaseTiming): number {
  return PHASES.indexOf(a.phase) - PHASES.indexOf(b.phase);
}
