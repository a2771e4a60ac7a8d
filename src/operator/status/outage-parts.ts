/**
 * Divides an outage into parts that add up to its length.
 *
 * Resources start side by side, so their own times would add up to more. Each moment therefore counts once, for the
 * running step that ends last, because the group had to wait for that one. A moment without a step is a wait, and the
 * stage says for what.
 */
import type { OpenOutage, Step } from '../../cluster/outages/schema.ts';
import type { OutagePart } from '../api/operator.ts';

type Share = { readonly part: Omit<OutagePart, 'durationMs'>; durationMs: number };
type Running = Share & { readonly fromMs: number; readonly untilMs: number };
/** A stage has one part for all its gaps, which stands at the longest one. */
type Gaps = { sumMs: number; longestMs: number; atMs: number };

/** In the order in which they began. Null: the record has dropped the steps. */
export function partsOf(outage: OpenOutage, endMs: number): readonly OutagePart[] | null {
  const { startMs, stages, steps } = outage;
  if (stages.length === 0) return null;
  const knownMs = Math.min(outage.knownFromMs, endMs);
  const within = (atMs: number) => Math.min(Math.max(atMs, knownMs), endMs);
  const running = steps.map((step) => runningOf(step, startMs, within));
  const moments = [
    ...new Set([
      knownMs,
      endMs,
      ...stages.map(({ atMs }) => within(atMs)),
      ...running.flatMap(({ fromMs, untilMs }) => [fromMs, untilMs]),
    ]),
  ].sort((a, b) => a - b);
  const lastFirst = running.toSorted((a, b) => b.untilMs - a.untilMs);
  const gapsByStage = new Map<number, Gaps>();
  for (const [at, fromMs] of moments.slice(0, -1).entries()) {
    const lengthMs = (moments[at + 1] ?? fromMs) - fromMs;
    const awaited = lastFirst.find((step) => step.fromMs <= fromMs && fromMs < step.untilMs);
    if (awaited !== undefined) {
      awaited.durationMs += lengthMs;
      continue;
    }
    const stage = Math.max(
      0,
      stages.findLastIndex(({ atMs }) => atMs <= fromMs),
    );
    const gaps = gapsByStage.getOrInsert(stage, { sumMs: 0, longestMs: 0, atMs: fromMs });
    gaps.sumMs += lengthMs;
    if (lengthMs > gaps.longestMs) Object.assign(gaps, { longestMs: lengthMs, atMs: fromMs });
  }
  const waits = [...gapsByStage].map(([stage, { sumMs, atMs }]) =>
    waitOf(stages[stage]?.kind ?? 'recovery', Math.min(atMs, endMs - sumMs) - startMs, sumMs),
  );
  return [
    ...(knownMs > startMs ? [waitOf('unknown', 0, knownMs - startMs)] : []),
    ...running.map(({ part, durationMs }) => ({ ...part, durationMs })),
    ...waits,
  ].sort((a, b) => a.offsetMs - b.offsetMs);
}

function runningOf(step: Step, startMs: number, within: (atMs: number) => number): Running {
  const { phase, resource, node, atMs, durationMs: ranMs, hasFailed } = step;
  const fromMs = within(atMs);
  const part = { phase, resource, node, offsetMs: fromMs - startMs, ranMs, hasFailed };
  return { part, durationMs: 0, fromMs, untilMs: within(atMs + ranMs) };
}

function waitOf(waitsFor: OutagePart['waitsFor'], offsetMs: number, ms: number): OutagePart {
  return { phase: 'wait', waitsFor, node: null, offsetMs, durationMs: ms, ranMs: ms };
}
