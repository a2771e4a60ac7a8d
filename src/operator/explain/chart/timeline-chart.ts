/**
 * The layout of a failover's chart: one bar for each measured phase, on one axis. The terminal, the SVG file and
 * the dashboard all draw this layout.
 *
 * The clocks of two nodes are never subtracted. Phases of one node and incarnation keep their distances, so
 * parallel phases overlap. The first phase on another node begins where the previous phases ended, because they
 * caused it.
 */

import { durationText } from '../../../lib/duration.ts';
import { PHASES, type PhaseTiming } from '../../../lib/phases.ts';
import type { Timeline } from '../../api/operator.ts';

export type Bar = {
  readonly phase: PhaseTiming['phase'];
  readonly node: string;
  readonly offsetMs: number;
  readonly durationMs: number;
};

/** In the order in which they began, the earliest at 0. A phase that was measured twice counts once. */
export function layoutPhases(timings: readonly PhaseTiming[]): readonly Bar[] {
  const ordered = PHASES.flatMap(
    (phase) => timings.findLast((timing) => timing.phase === phase) ?? [],
  );
  const bars: Bar[] = [];
  let endMs = 0;
  for (const run of runsOfOneClock(ordered)) {
    const firstMs = Math.min(...run.map((timing) => timing.startedMs));
    const beginMs = endMs;
    for (const { phase, node, startedMs, durationMs } of run) {
      const offsetMs = beginMs + (startedMs - firstMs);
      bars.push({ phase, node, offsetMs, durationMs });
      endMs = Math.max(endMs, offsetMs + durationMs);
    }
  }
  return bars.toSorted((a, b) => a.offsetMs - b.offsetMs);
}

/** Splits the timings into runs that come from one node and one incarnation. */
function runsOfOneClock(timings: readonly PhaseTiming[]): readonly (readonly PhaseTiming[])[] {
  const runs: PhaseTiming[][] = [];
  for (const timing of timings) {
    const run = runs.at(-1);
    const last = run?.at(-1);
    if (
      run !== undefined &&
      last?.node === timing.node &&
      last.incarnation === timing.incarnation
    ) {
      run.push(timing);
    } else {
      runs.push([timing]);
    }
  }
  return runs;
}

export type Wait = Pick<Bar, 'offsetMs' | 'durationMs'>;

/** Shorter gaps are the ordinary steps between two phases. */
const LEAST_WAIT_SHARE = 0.05;

/** The gaps in which no phase ran. In a failover, the new owner waits there for the end of the old lease. */
export function waitsOf({ bars, endMs }: TimelineChart): readonly Wait[] {
  const gaps: Wait[] = [];
  let untilMs = 0;
  for (const { offsetMs, durationMs } of bars) {
    gaps.push({ offsetMs: untilMs, durationMs: offsetMs - untilMs });
    untilMs = Math.max(untilMs, offsetMs + durationMs);
  }
  return gaps.filter(({ durationMs }) => durationMs >= endMs * LEAST_WAIT_SHARE);
}

export type Tick = { readonly atMs: number; readonly label: string };

export type TimelineChart = {
  readonly title: string;
  /** The chart as a sentence, for screen readers. */
  readonly description: string;
  readonly bars: readonly Bar[];
  /** Where the axis ends; above 0. */
  readonly endMs: number;
  readonly ticks: readonly Tick[];
};

export function timelineChart(timeline: Timeline): TimelineChart {
  const bars = layoutPhases(timeline.timings);
  const endMs = Math.max(1, ...bars.map((bar) => bar.offsetMs + bar.durationMs));
  const told = bars.map(({ phase, node, durationMs }) => {
    return `${phase} on ${node} ${durationText(durationMs)}`;
  });
  const phases = told.length === 0 ? 'no phase was measured' : told.join(', ');
  const description = `${durationText(timeline.totalMs)} in all: ${phases}.`;
  return { title: titleOf(timeline), description, bars, endMs, ticks: ticksUntil(endMs) };
}

export function titleOf({ group, generation, epoch, from, to, reason }: Timeline): string {
  if (generation !== undefined)
    return `volume ${group}  generation ${generation}  recovery without ${from}`;
  const source = from === null ? '' : ` from ${from}`;
  return `${group}  epoch ${epoch}  ${reason}${source} to ${to}`;
}

const MOST_TICKS = 6;

/** Round steps of 1, 2 or 5 times a power of ten, at most six of them after 0. */
function ticksUntil(endMs: number): readonly Tick[] {
  const least = endMs / MOST_TICKS;
  const power = 10 ** Math.floor(Math.log10(least));
  const stepMs = [1, 2, 5, 10].map((times) => times * power).find((step) => step >= least) ?? endMs;
  const count = Math.floor(endMs / stepMs);
  return Array.from({ length: count + 1 }, (_, at) => {
    return { atMs: at * stepMs, label: durationText(at * stepMs) };
  });
}
