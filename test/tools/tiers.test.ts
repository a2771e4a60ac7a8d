/** A file's path decides where it runs. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { filesOf, filesRunBy, ROOT, TIERS, tierOf } from './tiers.ts';

describe('the name of a file', () => {
  it.each([
    ['test/raft/log.test.ts', 'fast'],
    ['test/raft/log.property.test.ts', 'fast'],
    ['test/long/core.test.ts', 'fast'],
    ['test/planner/planner.property.wide.test.ts', 'wide'],
    ['test/cli/setup/backup.programs.test.ts', 'programs'],
    ['test/tools/lab/cases/cases.core.test.ts', 'core'],
    ['test/tools/lab/full-disk.long.test.ts', 'long'],
    ['test/e2e/packages.release.test.ts', 'release'],
  ])('%s belongs to the tier %s', (file, tier) => {
    expect(tierOf(file)).toBe(tier);
  });

  it('has no second ending that a reader could take for a tier', () => {
    const misleading = /\.(?!property\.)[a-z]+\.test\.ts$/;
    expect(filesOf('fast').filter((file) => misleading.test(file))).toEqual([]);
  });
});

it('core and long together run each file of programs once', () => {
  const [core, long] = [filesRunBy('core'), filesRunBy('long')];
  const programs = [...core, ...long].filter((file) => tierOf(file) === 'programs');
  expect(programs.sort()).toEqual(filesOf('programs'));
  for (const name of ['life', 'restart', 'upgrade'])
    expect(core).toContain(`test/e2e/${name}.programs.test.ts`);
});

it('the README gives `npm test` the same time as the runner does', () => {
  const [line] = readFileSync(join(ROOT, 'README.md'), 'utf8').match(/^npm test .*/m) ?? [];
  expect(line).toContain(`about ${TIERS.fast.minutes} minutes on two idle cores`);
});
