/** Mutants of what the leader remembers between two plans. They are negative controls of the golden scenarios. */
import type { Mutant } from './mutant.ts';

const file = 'src/daemon/planner/leader.ts';

function scenario(name: string): Mutant['caughtBy'] {
  return { file: 'test/tools/golden/failover/golden.wide.test.ts', test: name };
}

export const LEADER: readonly Mutant[] = [
  {
    name: 'leader-proposes-twice',
    file,
    find: 'new Set([...term.inFlight.keys(), ...failing])',
    replace: 'new Set(failing)',
    breaks: 'The leader submits no command twice.',
    caughtBy: scenario('in-flight.txt'),
  },
  {
    name: 'leader-leaves-leases-open',
    file,
    find: "{ kind: 'close-leases', group",
    replace: "{ kind: 'reopen-leases', group",
    breaks: 'The leader closes the leases of a group when it proposes the next owner.',
    caughtBy: scenario('leader.txt'),
  },
  {
    name: 'leader-forgets-stalls',
    file,
    find: 'new GroupAges(this.stalls)',
    replace: 'new GroupAges()',
    breaks: 'A new leader does not begin `disk-timeout` again.',
    caughtBy: scenario('stalls.txt'),
  },
];
