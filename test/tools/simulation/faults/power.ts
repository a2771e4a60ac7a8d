/** BMCs that a power fence cannot use. */
import type { Fault } from '../faults.ts';
import { ill } from './resources.ts';

const WORKS = { board: 'works' } as const;

export const powerFaults: readonly Fault[] = [
  {
    // It refuses the order, or it says yes and does nothing.
    name: 'board-fails',
    rate: 2,
    longestMs: 6_000,
    begin: ({ machine, amount }) => ill(machine, { board: amount % 2 ? 'fails' : 'lies' }, WORKS),
  },
  {
    name: 'board-silent',
    rate: 1,
    longestMs: 6_000,
    begin: ({ machine }) => ill(machine, { board: 'silent' }, WORKS),
  },
];
