/** The course of one open outage: its beginning, its causes, and its stages and steps on one time axis. */
import { isPlannedCause, type StageKind } from '../../lib/outage.ts';
import type { PhaseTiming } from '../../lib/phases.ts';
import { shortened } from '../../lib/shortened.ts';
import { type Account, type Cause, type OpenOutage, STEP_LIMIT, type Step } from './schema.ts';

export const LONGEST_DETAIL = 300;
/** An outage may see thousands of takeovers. It keeps the stages and steps of its first and last ones. */
const KEPT_STAGES = { first: 5, last: 5 } as const;

type Beginning = Readonly<{ atMs: number; from: string | null; epoch: number; cause: Cause }>;

export function beginOutage({ atMs, from, epoch, cause }: Beginning): OpenOutage {
  return {
    startMs: atMs,
    knownFromMs: atMs,
    from,
    epoch,
    takeovers: 0,
    reason: null,
    cause: brief(cause),
    stages: [{ kind: 'recovery', atMs }],
    steps: [],
  };
}

function brief(cause: Cause): Cause {
  return { ...cause, detail: shortened(cause.detail, LONGEST_DETAIL) };
}

/**
 * Notes something that went wrong. The first entry of an outage may not know its cause: the leader sees only that the
 * owner does not serve, and an owner reports its stop before its failure.
 */
export function withTrouble(outage: OpenOutage, trouble: Cause): OpenOutage {
  const { cause, setback, takeovers } = outage;
  const isVague = takeovers === 0 && (cause.kind === 'other' || cause.kind === 'shutdown');
  if (isVague && trouble.kind !== 'blocked') return { ...outage, cause: brief(trouble) };
  // Before the first takeover, the entries of an unplanned outage all tell of the same incident.
  const isSame = takeovers === 0 && !isPlannedCause(cause) && trouble.kind !== 'blocked';
  if (isSame || setback !== undefined || isPlannedCause(trouble)) return outage;
  return { ...outage, setback: brief(trouble) };
}

export function stageOf({ stages }: OpenOutage): StageKind | undefined {
  return stages.at(-1)?.kind;
}

/** A stage never begins before the previous one, although the clocks of two leaders may differ. */
export function withStage(outage: OpenOutage, kind: StageKind, sinceMs: number): OpenOutage {
  if (stageOf(outage) === kind && kind !== 'takeover') return outage;
  const atMs = Math.max(sinceMs, outage.stages.at(-1)?.atMs ?? sinceMs);
  const stages = [...outage.stages, { kind, atMs }];
  const [cut, resumed] = [stages[KEPT_STAGES.first], stages.at(-KEPT_STAGES.last)];
  if (stages.length <= KEPT_STAGES.first + 1 + KEPT_STAGES.last || !cut || !resumed)
    return { ...outage, stages };
  return {
    ...outage,
    stages: [
      ...stages.slice(0, KEPT_STAGES.first),
      { kind: 'retries', atMs: cut.atMs },
      ...stages.slice(-KEPT_STAGES.last),
    ],
    steps: outage.steps.filter((step) => step.atMs < cut.atMs || step.atMs >= resumed.atMs),
  };
}

/** The first stage begins with the outage, wherever a later entry puts that. */
export function withStart(outage: OpenOutage, startMs: number, knownFromMs = startMs): OpenOutage {
  const stages = outage.stages.map((stage, at) => ({
    ...stage,
    atMs: at === 0 ? startMs : Math.max(stage.atMs, startMs),
  }));
  return { ...outage, startMs, knownFromMs, stages };
}

/** The steps that the owner has reported in an entry of this date. */
export function withSteps(outage: OpenOutage, { steps }: Account, node: string, dateMs: number) {
  const placed = steps.map(({ agoMs, durationMs, ...step }): Step => {
    const atMs = Math.round(dateMs - agoMs);
    return { ...step, node, atMs, durationMs: Math.round(durationMs), takeover: 0 };
  });
  return withMoreSteps(outage, placed);
}

/** Phases of the newest takeover, all on one monotonic clock. They keep their distances, and end at `endMs`. */
export function withPhases<O extends OpenOutage>(
  outage: O,
  timings: readonly PhaseTiming[],
  endMs: number,
): O {
  const lastMs = Math.max(...timings.map(({ startedMs, durationMs }) => startedMs + durationMs));
  const placed = timings.map(({ phase, resource, node, startedMs, durationMs }): Step => {
    const atMs = Math.round(endMs - lastMs + startedMs);
    const untilMs = Math.round(endMs - lastMs + startedMs + durationMs);
    const step = { phase, node, atMs, durationMs: untilMs - atMs, takeover: outage.takeovers };
    return resource === undefined ? step : { ...step, resource };
  });
  return withMoreSteps(outage, longest(placed));
}

/** The leader's `decide` begins at the date of its assignment. A repeated report changes nothing. */
export function withDecision<O extends OpenOutage>(outage: O, timings: readonly PhaseTiming[]): O {
  const decision = timings.find(({ phase }) => phase === 'decide');
  const assignedMs = outage.stages.findLast(({ kind }) => kind === 'takeover')?.atMs;
  const isKnown = outage.steps.some(
    ({ phase, takeover }) => phase === 'decide' && takeover === outage.takeovers,
  );
  if (decision === undefined || assignedMs === undefined || isKnown) return outage;
  return withPhases(outage, [decision], assignedMs + decision.durationMs);
}

/** The stages bound the steps of an honest owner. This bounds those of a faulty one. */
const MOST_STEPS = 8 * STEP_LIMIT;

function withMoreSteps<O extends OpenOutage>(outage: O, steps: readonly Step[]): O {
  return { ...outage, steps: [...outage.steps, ...steps].slice(-MOST_STEPS) };
}

/** At most `STEP_LIMIT` steps, in their order. The time of the shortest ones then counts as a wait. */
export function longest<S extends Pick<Step, 'durationMs'>>(steps: readonly S[]): readonly S[] {
  if (steps.length <= STEP_LIMIT) return steps;
  const kept = new Set(steps.toSorted((a, b) => b.durationMs - a.durationMs).slice(0, STEP_LIMIT));
  return steps.filter((step) => kept.has(step));
}
