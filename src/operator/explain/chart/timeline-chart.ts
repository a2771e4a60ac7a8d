/**
 * The layout of a chart: one bar for each part of an outage, on one axis. The terminal, the SVG file and the dashboard
 * all draw this layout.
 *
 * The recovery of a volume has no record, so its phases are placed here. The clocks of two nodes are never subtracted.
 * Phases of one node and incarnation keep their distances, so parallel phases overlap. The first phase on another node
 * begins where the previous phases ended, because they caused it.
 */

import { durationText } from '../../../lib/duration.ts';
import { PHASES, type PhaseTiming } from '../../../lib/phases.ts';
import type { Outage, OutagePart, Timeline } from '../../api/operator.ts';
import { localTime } from '../entry.ts';
import {
  causesText,
  isFirstStart,
  kindText,
  lengthText,
  outageName,
  partSubject,
} from '../outage.ts';

export type Bar = OutagePart;

/** In the order in which they began, the earliest at 0. A phase that was measured twice counts once. */
function layoutPhases(timings: readonly PhaseTiming[]): readonly Bar[] {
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
      bars.push({ phase, node, offsetMs, durationMs, ranMs: durationMs });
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

export type Tick = { readonly atMs: number; readonly label: string };

export type TimelineChart = {
  readonly title: string;
  /** The whole length, such as `21.1 s in all`. */
  readonly total: string;
  /** When it began, and why. */
  readonly subtitle: string;
  /** The chart as a sentence, for screen readers. */
  readonly description: string;
  readonly bars: readonly Bar[];
  /** Says what the bars do not show. Empty: they show everything. */
  readonly note: string;
  /** Where the axis ends; above 0. */
  readonly endMs: number;
  readonly ticks: readonly Tick[];
};

export function outageChart(group: string, outage: Outage): TimelineChart {
  const { epoch, startMs, endMs, parts, knownMs, unknownMs } = outage;
  const why = isFirstStart(outage) ? '' : `, ${kindText(outage)}: ${causesText(outage)}`;
  return chartOf(parts ?? [], knownMs + unknownMs, {
    title: `${group}  epoch ${epoch}  ${outageName(outage)}`,
    total: `${lengthText(outage)} ${endMs === null ? 'so far' : 'in all'}`,
    subtitle: `${localTime(startMs)}${why}`,
    note: parts === null ? 'the record has dropped the parts of this outage' : '',
  });
}

export function timelineChart(timeline: Timeline): TimelineChart {
  const { group, generation, from, outage, evidence, timings, totalMs } = timeline;
  if (outage !== undefined) return outageChart(group, outage);
  const bars = layoutPhases(timings);
  const endMs = Math.max(0, ...bars.map((bar) => bar.offsetMs + bar.durationMs));
  // No clock places the waits of a volume on the axis.
  const waits = `between the phases: ${durationText(totalMs - endMs)}, for commits, the old lease and any retries`;
  return chartOf(bars, endMs, {
    title: `volume ${group}  generation ${generation}  recovery without ${from}`,
    total: `${durationText(totalMs)} in all`,
    subtitle: evidence,
    note: bars.length === 0 ? 'no phase was measured' : totalMs - endMs >= 1 ? waits : '',
  });
}

function chartOf(
  bars: readonly Bar[],
  lengthMs: number,
  texts: Pick<TimelineChart, 'title' | 'total' | 'subtitle' | 'note'>,
): TimelineChart {
  const told = bars.map((bar) =>
    [bar.phase, partSubject(bar), bar.node && `on ${bar.node}`, figureOf(bar)]
      .filter(Boolean)
      .join(' '),
  );
  const description = `${texts.total}: ${[...told, texts.note].filter(Boolean).join(', ')}.`;
  const endMs = Math.max(1, lengthMs);
  return { ...texts, description, bars, endMs, ticks: ticksUntil(endMs) };
}

/** Its share of the outage. If it ran beside other parts, its own time follows. */
export function figureOf({ durationMs, ranMs }: Bar): string {
  const [share, own] = [durationText(durationMs), durationText(ranMs)];
  return share === own ? share : `${share} of ${own}`;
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
