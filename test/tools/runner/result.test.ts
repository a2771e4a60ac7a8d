/** What the results of a unit say about it. */
import { expect, it } from 'vitest';
import { type Result, standingOf, type Verdict, worthKeeping } from './result.ts';

function result(code: string, verdict: Verdict, more: Partial<Result> = {}): Result {
  return { begunAt: '', commit: null, code, unit: 'a', verdict, durationMs: 0, tests: [], ...more };
}

const [passed, failed] = [result('new', 'passed'), result('new', 'failed')];
const unsafe = result('new', 'failed', { isUnsafe: true });

it.each([
  ['no result', [], 'not-run'],
  ['a pass', [passed], 'passed'],
  ['a pass, then a failure', [passed, failed], 'failed'],
  ['a failure, then a pass', [failed, passed], 'flaky'],
  ['a failure, then two passes', [failed, passed, passed], 'flaky'],
  ['a failure, a fix and a pass', [result('old', 'failed'), passed], 'passed'],
  ['a failure and a fix', [result('old', 'failed')], 'failed'],
  ['a pass and a change', [result('old', 'passed')], 'passed-on-other-code'],
  ['a failure, and a pass on code that is gone', [failed, result('old', 'passed')], 'failed'],
  ['no verdict', [result('new', 'unfinished')], 'failed'],
  ['no verdict, then a pass', [result('new', 'unfinished'), passed], 'passed'],
  ['a violation of safety, then a pass', [unsafe, passed], 'unsafe'],
  ['a violation of safety, another failure and a pass', [unsafe, failed, passed], 'unsafe'],
  ['a violation of safety, a fix and a pass', [{ ...unsafe, code: 'old' }, passed], 'passed'],
])('after %s', (_, results, kind) => {
  expect(standingOf(results, 'new').kind).toBe(kind);
});

it('failures on other code push no violation of safety out of the record', () => {
  const ofMutant = Array.from({ length: 50 }, () => ({ ...unsafe, code: 'mutant' }));
  expect(standingOf(worthKeeping([unsafe, ...ofMutant, passed]), 'new').kind).toBe('unsafe');
});

it.each([
  [failed, 'flaky'],
  [unsafe, 'unsafe'],
])('many passes push no failure out of the record', (failure, kind) => {
  const passes = Array.from({ length: 50 }, () => result('new', 'passed'));
  const other = result('new', 'passed', { unit: 'b' });
  const kept = worthKeeping([other, failure, ...passes]);
  expect(kept).toHaveLength(7);
  expect(kept[0]).toBe(other);
  expect(standingOf(kept.slice(1), 'new').kind).toBe(kind);
});
