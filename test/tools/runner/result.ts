/** The result of one run of a unit, and what all results of that unit say about it. Pure. */
import type { Unit } from './units.ts';

/** `unfinished`: vitest has failed before it got to the unit, or with an error that belongs to no unit. */
export type Verdict = 'passed' | 'failed' | 'unfinished';

export type TestResult = {
  readonly name: string;
  readonly verdict: 'passed' | 'failed' | 'skipped';
  readonly durationMs: number;
};

/** What a test of the laboratory adds to its result. */
export type Remarks = {
  /** The seed from which its rounds were drawn. */
  seed?: number;
  /** How many tries of its rounds a stall of the host has made inconclusive. The laboratory plays those again. */
  inconclusive?: number;
};

export type Outcome = Readonly<Remarks> & {
  readonly unit: string;
  readonly verdict: Verdict;
  readonly durationMs: number;
  readonly tests: readonly TestResult[];
  /** The first error, abridged. */
  readonly error?: string;
};

/** The files that are tested, whether committed or not. */
export type Code = {
  readonly digest: string;
  /** When one of them was last written, as an ISO 8601 time. */
  readonly editedAt: string;
};

/** What all results of one `npm test` have in common. */
export type Run = {
  /** An ISO 8601 time. */
  readonly begunAt: string;
  /** Null outside a Git repository. */
  readonly commit: string | null;
  /** The digest of the code when the run began. */
  readonly code: string;
};

export type Result = Run & Outcome;

export type Standing =
  | { readonly kind: 'not-run' | 'passed' | 'passed-on-other-code' }
  /** The flaky ones have passed in their last run, after `failure` on the same code. */
  | { readonly kind: 'failed' | 'flaky' | 'flaky-case'; readonly failure: Result };

/**
 * Results on the present code outrank all others. A pass counts only if no file was written since its run began,
 * because that run may have tested an edit that is undone by now.
 *
 * A pass does not cancel the failure of a case. The laboratory has already ruled out a stall of the host, and a race
 * that corrupts data need not show in every run.
 *
 * @param results of this unit, oldest first
 */
export function standingOf(
  unit: Pick<Unit, 'kind'>,
  results: readonly Result[],
  code: Code,
): Standing {
  const onThisCode = results.filter((result) => result.code === code.digest);
  const last = onThisCode.at(-1) ?? results.at(-1);
  if (last === undefined) return { kind: 'not-run' };
  if (last.verdict !== 'passed') return { kind: 'failed', failure: last };
  const failure = onThisCode.findLast(({ verdict }) => verdict === 'failed');
  if (failure !== undefined && unit.kind === 'case') return { kind: 'flaky-case', failure };
  if (last.code !== code.digest || last.begunAt < code.editedAt)
    return { kind: 'passed-on-other-code' };
  return failure === undefined ? { kind: 'passed' } : { kind: 'flaky', failure };
}

export const hasPassed = ({ kind }: Standing): boolean => kind === 'passed' || kind === 'flaky';
export const hasFailed = ({ kind }: Standing): boolean =>
  kind === 'failed' || kind === 'flaky-case';

const KEPT_RESULTS = 5;
const KEPT_FAILURES = 100;

/** The record keeps the last results of each unit, and its failures for much longer. */
export function worthKeeping(results: readonly Result[]): readonly Result[] {
  const kept = new Set(
    [...Map.groupBy(results, ({ unit }) => unit).values()].flatMap((ofUnit) => [
      ...ofUnit.slice(-KEPT_RESULTS),
      ...ofUnit.filter(({ verdict }) => verdict === 'failed').slice(-KEPT_FAILURES),
    ]),
  );
  return results.filter((result) => kept.has(result));
}
