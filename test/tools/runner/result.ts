/** The result of one run of a unit, and what all results of that unit say about it. Pure. */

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
  /** A checker of safety has found a violation. */
  isUnsafe?: boolean;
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

/** What all results of one `npm test` have in common. */
export type Run = {
  /** An ISO 8601 time. */
  readonly begunAt: string;
  /** Null outside a Git repository. */
  readonly commit: string | null;
  /** A digest of the files that were tested, whether committed or not. */
  readonly code: string;
};

export type Result = Run & Outcome;

export type Standing =
  | { readonly kind: 'not-run' | 'passed' | 'passed-on-other-code' }
  /** `flaky` and `unsafe` have passed in their last run, after `failure` on the same code. */
  | { readonly kind: 'failed' | 'flaky' | 'unsafe'; readonly failure: Result };

/**
 * Results on the present code outrank all others. A pass does not cancel a violation of safety, because a race that
 * corrupts data need not show in every run.
 *
 * @param results of one unit, oldest first
 */
export function standingOf(results: readonly Result[], code: string): Standing {
  const onThisCode = results.filter((result) => result.code === code);
  const last = onThisCode.at(-1) ?? results.at(-1);
  if (last === undefined) return { kind: 'not-run' };
  if (last.verdict !== 'passed') return { kind: 'failed', failure: last };
  if (last.code !== code) return { kind: 'passed-on-other-code' };
  const failures = onThisCode.filter(({ verdict }) => verdict === 'failed');
  const failure = failures.findLast(({ isUnsafe }) => isUnsafe) ?? failures.at(-1);
  if (failure === undefined) return { kind: 'passed' };
  return { kind: failure.isUnsafe ? 'unsafe' : 'flaky', failure };
}

export const hasPassed = ({ kind }: Standing): boolean => kind === 'passed' || kind === 'flaky';
export const hasFailed = ({ kind }: Standing): boolean => kind === 'failed' || kind === 'unsafe';

const KEPT_RESULTS = 5;
const KEPT_FAILURES = 20;

/** The record keeps the last results and the last failures of each unit, and every violation of safety. */
export function worthKeeping(results: readonly Result[]): readonly Result[] {
  const latest = new Set(
    [...Map.groupBy(results, ({ unit }) => unit).values()].flatMap((ofUnit) => [
      ...ofUnit.slice(-KEPT_RESULTS),
      ...ofUnit.filter(({ verdict }) => verdict === 'failed').slice(-KEPT_FAILURES),
    ]),
  );
  return results.filter((result) => latest.has(result) || result.isUnsafe);
}
