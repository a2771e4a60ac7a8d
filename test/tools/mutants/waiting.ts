/** The rules that keep a call which hangs from harming other work. */
import type { Mutant } from './mutant.ts';

const pool = 'test/linux/thread-pool.test.ts';
const names = 'test/linux/network/name-lookup.test.ts';

export const WAITING: readonly Mutant[] = [
  {
    name: 'share-without-a-limit',
    file: 'src/linux/thread-pool.ts',
    find: 'if (free[share] > 0) free[share] -= 1;',
    replace: 'if (free[share] > -Infinity) free[share] -= 1;',
    breaks: 'Calls to a dead disk leave threads for the Raft log.',
    caughtBy: { file: pool, test: 'take no more than their share' },
  },
  {
    name: 'one-lookup-for-each-caller',
    file: 'src/linux/network/name-lookup.ts',
    find: 'this.#running.get(question) ?? ',
    replace: '',
    breaks: 'A dead name server holds one thread for each name.',
    caughtBy: { file: names, test: 'share one lookup' },
  },
  {
    name: 'no-last-answer',
    file: 'src/linux/network/name-lookup.ts',
    find: 'return last ?? answer;',
    replace: 'return answer;',
    breaks: 'A dead name server fails no probe.',
    caughtBy: { file: names, test: 'fails for now' },
  },
];
