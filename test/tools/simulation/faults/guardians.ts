/** A guardian that is there, and still acknowledges no lease. */
import type { Fault } from '../faults.ts';
import { ill } from './resources.ts';

/** How the kernel shows a guardian that hangs. The daemon has another patience with each. */
const CONDITIONS = ['stopped', 'asleep', 'starved'] as const;

export const guardianFaults: readonly Fault[] = [
  {
    name: 'guardian-hung',
    rate: 4,
    longestMs: 12_000,
    begin: ({ machine, amount }) =>
      machine.hangGuardian(CONDITIONS[amount % CONDITIONS.length] ?? 'stopped'),
  },
  // The kernel refuses each transaction of the packet filter, as when it is short of memory.
  {
    name: 'filter-fails',
    rate: 2,
    longestMs: 12_000,
    begin: ({ machine }) => ill(machine, { filterFails: true }, { filterFails: false }),
  },
];
