import { expect, it } from 'vitest';
import { GroupChanges } from '../../../src/daemon/owner/group-changes.ts';
import { resource } from '../../owner/a-run.ts';

const GUARD = { group: 'g', expectedEpoch: 1, node: 'n1' };
const APP = resource('app', 'application', []);
const WORKING = { ...APP, parameters: { readiness: ['tcp', 'h:80'] } };
const MISTYPED = { ...APP, parameters: { readiness: ['tcp', 'h:8'] } };

it.each([APP, WORKING])('a start uses the old probe until the new one has succeeded', (before) => {
  const changes = new GroupChanges(GUARD, 1);
  changes.doubtNewProbes([before], [MISTYPED]);
  expect(changes.forStart(MISTYPED)).toEqual(before);
  changes.probeTried('app', null);
  expect(changes.forStart(MISTYPED)).toEqual(MISTYPED);
});

it('a new daemon finds the old probe in the log, unless that belongs to another command', () => {
  const other = { ...APP, parameters: { ...MISTYPED.parameters, command: ['other'] } };
  const starts = [MISTYPED, other].map((current) => {
    const changes = new GroupChanges(GUARD, null, ['app']);
    changes.recallProbes([WORKING], [current]);
    return changes.forStart(current);
  });
  expect(starts).toEqual([WORKING, other]);
});
