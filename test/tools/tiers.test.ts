/** A file's name decides its tier, and a tier is green only if all of it ran. */
import { describe, expect, it } from 'vitest';
import { chosen, durationTable, filesOf, isGreen, tierOf } from './tiers.ts';

describe('the name of a file', () => {
  it.each([
    ['test/raft/log.test.ts', 'fast'],
    ['test/raft/log.property.test.ts', 'fast'],
    ['test/long/machines.test.ts', 'fast'],
    ['test/planner/planner.property.wide.test.ts', 'wide'],
    ['test/operator/cli/backup.programs.test.ts', 'programs'],
    ['test/tools/lab/cases/cases.machines.test.ts', 'machines'],
    ['test/tools/lab/laboratory.long.test.ts', 'long'],
    ['test/e2e/packages.release.test.ts', 'release'],
  ])('%s belongs to the tier %s', (file, tier) => {
    expect(tierOf(file)).toBe(tier);
  });

  it('has no second ending that a reader could take for a tier', () => {
    const misleading = /\.(?!property\.)[a-z]+\.test\.ts$/;
    expect(filesOf('fast').filter((file) => misleading.test(file))).toEqual([]);
  });
});

it('a choice by words keeps the files that have any of them', () => {
  const files = ['test/a/x.test.ts', 'test/b/y.test.ts', 'test/c/z.test.ts'];
  expect(chosen(files, ['a/', 'z.'])).toEqual([files[0], files[2]]);
  expect(chosen(files, [])).toEqual(files);
});

it('the table of durations begins with the slowest file', () => {
  const table = durationTable([
    { file: 'quick', durationMs: 9_400 },
    { file: 'slow', durationMs: 600_000 },
  ]);
  expect(table.split('\n')).toEqual(['seconds  file', '    600  slow', '      9  quick']);
});

it.each([
  [{ passed: 1, failed: 0, skipped: 0 }, true],
  [{ passed: 9, failed: 1, skipped: 0 }, false],
  [{ passed: 9, failed: 0, skipped: 1 }, false],
  [{ passed: 0, failed: 0, skipped: 0 }, false],
])('a run with %o is green: %s', (counts, green) => {
  expect(isGreen(counts)).toBe(green);
});
