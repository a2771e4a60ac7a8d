/** The parts of `npm run mutate` that need no Stryker. */
import { describe, expect, it } from 'vitest';
import { scoreLine, survivorLines } from './report.ts';
import type { GeneratedMutant } from './stryker.ts';
import { unitTestsOf } from './unit-tests.ts';

describe('the unit tests of a file', () => {
  it('are the tests of its folder that import it, directly or not', () => {
    const tests = unitTestsOf('src/daemon/witness/witness-link.ts');
    expect(tests).toContain('test/daemon/witness/witness-link.test.ts');
    expect(tests).not.toContain('test/daemon/raft/replica.test.ts');
  });

  it('include no simulation and no exploration', () => {
    expect(unitTestsOf('src/daemon/driver.ts')).not.toContain('test/daemon/thaw.test.ts');
    expect(unitTestsOf('src/raft/core.ts')).not.toContain('test/raft/simulation.test.ts');
    expect(unitTestsOf('src/raft/witness/record.ts').join()).not.toContain('exploration');
  });
});

describe('the report', () => {
  const source = 'const a = 1;\nif (a > 0 &&\n  a < 9) run();';
  const location = { start: { line: 2, column: 5 }, end: { line: 3, column: 8 } };
  const mutants = (['Killed', 'Timeout', 'RuntimeError', 'Survived', 'NoCoverage'] as const).map(
    (status): GeneratedMutant => ({ status, location, replacement: 'true' }),
  );

  it('shows each survivor with its line and the code that it replaced', () => {
    expect(survivorLines('a.ts', source, mutants)).toEqual([
      'a.ts:2  a > 0 && a < 9  ->  true',
      'a.ts:2  a > 0 && a < 9  ->  true  (no test runs this)',
    ]);
  });

  it('counts code that no test runs against the score, and ignores a mutant that cannot load', () => {
    expect(scoreLine('a.ts', mutants)).toBe('a.ts: 2 of 4 mutants caught (50 %)');
  });
});
