/** A file's name decides its tier, and a tier is green only if all of it ran. */
import { describe, expect, it } from 'vitest';
import { chosen, filesOf, isGreen, TIERS, type TierName, tierOf } from './tiers.ts';

const WHOLE = { number: 1, of: 1 };

describe('the name of a file', () => {
  it.each([
    ['test/raft/log.test.ts', 'fast'],
    ['test/raft/log.property.test.ts', 'fast'],
    ['test/long/machines.test.ts', 'fast'],
    ['test/operator/cli/backup.programs.test.ts', 'programs'],
    ['test/tools/lab/failover.machines.test.ts', 'machines'],
    ['test/tools/lab/volume.long.test.ts', 'long'],
  ])('%s belongs to the tier %s', (file, tier) => {
    expect(tierOf(file)).toBe(tier);
  });

  it('has no second ending that a reader could take for a tier', () => {
    const misleading = /\.(?!property\.)[a-z]+\.test\.ts$/;
    expect(filesOf('fast').filter((file) => misleading.test(file))).toEqual([]);
  });
});

describe('a choice', () => {
  it.each(Object.keys(TIERS) as TierName[])('of all pieces of %s has each file once', (tier) => {
    const files = filesOf(tier);
    const pieces = [1, 2, 3].map((number) =>
      chosen(files, { words: [], piece: { number, of: 3 } }),
    );
    expect(pieces.flat().sort()).toEqual(files);
    expect(pieces.map((piece) => piece.length)).not.toContain(0);
  });

  it('by words keeps the files that have any of them', () => {
    const files = ['test/a/x.test.ts', 'test/b/y.test.ts', 'test/c/z.test.ts'];
    expect(chosen(files, { words: ['a/', 'z.'], piece: WHOLE })).toEqual([files[0], files[2]]);
  });
});

it.each([
  [{ passed: 1, failed: 0, skipped: 0 }, true],
  [{ passed: 9, failed: 1, skipped: 0 }, false],
  [{ passed: 9, failed: 0, skipped: 1 }, false],
  [{ passed: 0, failed: 0, skipped: 0 }, false],
])('a run with %o is green: %s', (counts, green) => {
  expect(isGreen(counts)).toBe(green);
});
