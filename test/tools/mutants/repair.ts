/** The rules for a group that needs a repair: its rest, `maintenance --up-to`, and a full file system. */
import type { Mutant } from './mutant.ts';

const rests = { file: 'test/tools/golden/failover/golden.test.ts', test: 'rests.txt' };

export const REPAIR: readonly Mutant[] = [
  {
    name: 'travels-without-a-rest',
    file: 'src/planner/rest.ts',
    find: 'return input.now < untilMs ? { ...rest, untilMs } : best;',
    replace: 'return best;',
    breaks: 'A group that has failed on every eligible node rests.',
    caughtBy: rests,
  },
  {
    name: 'rest-outlasts-a-reboot',
    file: 'src/planner/group-ages.ts',
    find: 'withAbsences(age, state, view, now));',
    replace: 'age);',
    breaks: 'P6: a node that was away has a new try.',
    caughtBy: rests,
  },
  {
    name: 'part-counts-as-served',
    file: 'src/operator/view/why-not-served.ts',
    find: 'return runsUpTo(group) === undefined && isUp(seen, group);',
    replace: 'return isUp(seen, group);',
    breaks: 'The status does not call a part of a group served.',
    caughtBy: { file: 'test/daemon/up-to.test.ts', test: 'is not called served' },
  },
  {
    name: 'part-without-its-fences',
    file: 'src/cluster/up-to.ts',
    find: '[last, ...fences]',
    replace: '[last]',
    breaks: 'P2: each epoch locks the earlier owners out of all disks of its group.',
    caughtBy: { file: 'test/cluster/up-to.test.ts', test: 'all that fences' },
  },
  {
    name: 'full-disk-uses-up-restarts',
    file: 'src/resources/run/group-run.ts',
    find: '(!isFull && !this.budget.takeRestart())',
    replace: '!this.budget.takeRestart()',
    breaks: 'An application that fails on a full file system causes no move.',
    caughtBy: { file: 'test/daemon/full-filesystem.test.ts', test: 'an application that exits' },
  },
  {
    name: 'start-without-room',
    file: 'src/daemon/adapters/room.ts',
    find: 'if (full === null) return;',
    replace: 'if (full !== undefined) return;',
    breaks: 'An application that has failed on a full file system waits for room.',
    caughtBy: { file: 'test/daemon/full-filesystem.test.ts', test: 'an application that exits' },
  },
  {
    name: 'warning-flaps',
    file: 'src/resources/types/filesystem/room.ts',
    find: 'const STEP_ENDS_BELOW_BY = 2;',
    replace: 'const STEP_ENDS_BELOW_BY = 0;',
    breaks: 'A file system at the edge of a step gives one warning.',
    caughtBy: { file: 'test/resources/filesystem-room.test.ts', test: 'once for each step' },
  },
];
