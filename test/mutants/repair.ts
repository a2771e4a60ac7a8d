/** The rules for a group that needs a repair: its rest, `maintenance --up-to`, and a full file system. */
import type { Mutant } from './mutant.ts';

const hopeless = 'test/simulation/hopeless.test.ts';

export const REPAIR: readonly Mutant[] = [
  {
    name: 'travels-without-a-rest',
    file: 'src/failover/rest.ts',
    find: 'return input.now < untilMs ? { ...rest, untilMs } : best;',
    replace: 'return best;',
    breaks: 'A group that has failed on every fit node rests.',
    caughtBy: { file: hopeless, test: 'rests, and every node says so' },
  },
  {
    name: 'rest-outlasts-a-reboot',
    file: 'src/failover/group-ages.ts',
    find: 'withAbsences(age, state, view, now));',
    replace: 'age);',
    breaks: 'P6: a node that was away has a new try.',
    caughtBy: { file: hopeless, test: 'when a node has rebooted' },
  },
  {
    name: 'part-counts-as-served',
    file: 'src/node/operator/why-not-served.ts',
    find: 'return runsUpTo(group) === undefined && isUp(seen, group);',
    replace: 'return isUp(seen, group);',
    breaks: 'The status does not call a part of a group served.',
    caughtBy: { file: 'test/node/up-to.test.ts', test: 'is not called served' },
  },
  {
    name: 'part-without-its-fences',
    file: 'src/cluster/up-to.ts',
    find: '[last, ...fences]',
    replace: '[last]',
    breaks: 'P2: each epoch locks the earlier owners out of all disks of its group.',
    caughtBy: { file: 'test/cluster/up-to.test.ts', test: 'all that fences' },
  },
];
