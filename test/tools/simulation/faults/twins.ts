/** Two machines boot from copies of one image, and log in to the storage under one name. */
import type { Fault } from '../faults.ts';

export const twinFaults: readonly Fault[] = [
  {
    name: 'twin-initiators',
    rate: 3,
    longestMs: 8_000,
    begin: ({ machine, other, cluster }) => {
      const initiator = `iqn.copy-${Math.round(cluster.clock.now())}`;
      for (const twin of [machine, other]) {
        twin.powerOff(0);
        twin.illness.initiator = initiator;
        cluster.checkers.twins.renamed(twin.name);
        twin.powerOn();
      }
      return () => {
        for (const twin of [machine, other]) twin.illness.initiator = null;
      };
    },
  },
];
