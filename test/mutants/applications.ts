/** An application that is busy, or that another program restarts, is left alone. One that hangs is not. */
import type { Mutant } from './mutant.ts';

const spells = 'test/resources/busy-spells.test.ts';

export const APPLICATIONS: readonly Mutant[] = [
  {
    name: 'busy-for-ever',
    file: 'src/resources/agents/busy-spells.ts',
    find: 'if (now - progressMs < patienceMs) return busy(probe);',
    replace: 'if (now >= progressMs) return busy(probe);',
    breaks: 'An application that is busy without progress becomes suspect.',
    caughtBy: { file: spells, test: 'has repeated itself for the start timeout' },
  },
  {
    name: 'old-words-are-progress',
    file: 'src/resources/agents/busy-spells.ts',
    find: 'own !== before.own;',
    replace: "own !== '';",
    breaks: 'A line about an earlier recovery does not excuse a program that hangs.',
    caughtBy: { file: spells, test: 'only if they have changed' },
  },
];
