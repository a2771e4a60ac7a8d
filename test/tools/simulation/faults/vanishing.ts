/** Another program takes an address or a mount away from an owner. */
import type { Fault } from '../faults.ts';

export const vanishingFaults: readonly Fault[] = [
  {
    // The addresses go at once, and cannot be put back while the fault lasts.
    name: 'link-blinks',
    rate: 4,
    longestMs: 1_500,
    begin: ({ machine }) => {
      machine.kernel?.addresses.clear();
      machine.illness = { ...machine.illness, linkDown: true };
      return () => {
        machine.illness = { ...machine.illness, linkDown: false };
      };
    },
  },
  {
    name: 'mount-vanishes',
    rate: 2,
    longestMs: 1,
    begin: ({ cluster, group }) => void cluster.owner(group)?.kernel?.detach(group),
  },
];
