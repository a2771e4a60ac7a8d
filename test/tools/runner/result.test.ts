/** What the results of a unit say about it. */
import { expect, it } from 'vitest';
import { type Result, standingOf, type Verdict, worthKeeping } from './result.ts';

const CODE = { digest: 'new', editedAt: '2027-01-02' };

function result(code: string, verdict: Verdict, more: Partial<Result> = {}): Result {
  return {
    begunAt: '2027-01-03',
    commit: null,
    code,
    unit: 'a',
    verdict,
    durationMs: 0,
    tests: [],
    ...more,
  };
}

const [passed, failed] = [result('new', 'passed'), result('new', 'failed')];
const beforeEdit = (old: Result): Result => ({ ...old, begunAt: '2027-01-01' });

it.each([
  ['no result', [], 'not-run'],
  ['a pass', [passed], 'passed'],
  ['a pass, then a failure', [passed, failed], 'failed'],
  ['a failure, then a pass', [failed, passed], 'flaky'],
  ['a failure, then two passes', [failed, passed, passed], 'flaky'],
  ['a failure, a fix and a pass', [result('old', 'failed'), passed], 'passed'],
  ['a failure and a fix', [result('old', 'failed')], 'failed'],
  ['a pass and a change', [result('old', 'passed')], 'passed-on-other-code'],
  ['a pass, and an edit that was undone', [beforeEdit(passed)], 'passed-on-other-code'],
  ['a failure, an edit that was undone, and a pass', [beforeEdit(failed), passed], 'flaky'],
  ['a failure, and a pass on code that is gone', [failed, result('old', 'passed')], 'failed'],
  ['no verdict', [result('new', 'unfinished')], 'failed'],
  ['no verdict, then a pass', [result('new', 'unfinished'), passed], 'passed'],
])('a file after %s', (_, results, kind) => {
  expect(standingOf({ kind: 'file' }, results, CODE).kind).toBe(kind);
});

it.each([
  ['a failure, then a pass', [failed, passed], 'flaky-case'],
  ['the same, and an edit that was undone', [failed, passed].map(beforeEdit), 'flaky-case'],
  ['a failure, a fix and a pass', [result('old', 'failed'), passed], 'passed'],
])('a case after %s', (_, results, kind) => {
  expect(standingOf({ kind: 'case' }, results, CODE).kind).toBe(kind);
});

it('the record forgets old passes, but no failure and no other unit', () => {
  const passes = Array.from({ length: 50 }, () => result('new', 'passed'));
  const old = [result('new', 'passed', { unit: 'b' }), failed, result('mutant', 'failed')];
  expect(worthKeeping([...old, ...passes])).toEqual([...old, ...passes.slice(-5)]);
});
