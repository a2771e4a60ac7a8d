/** Operators who give owners a long lease. Other faults then strike while it lasts. */
import type { Fault } from '../faults.ts';
import { EPOCH_MS } from '../world.ts';
import { ask } from './operators.ts';

const by = 'simulation';

export const extensionFaults: readonly Fault[] = [
  {
    // One in four of the new daemons comes too late.
    name: 'daemon-restarted',
    rate: 8,
    longestMs: 1,
    begin: ({ machine, amount }) => {
      void machine.restartDaemon(50 + 2 * amount);
      return undefined;
    },
  },
  {
    // One disarm in three is left to end by itself.
    name: 'disarm',
    rate: 4,
    longestMs: 2_000,
    begin: ({ cluster, machine, amount }) => {
      const forMs = 500 + 3 * amount;
      const expiresAtMs = EPOCH_MS + cluster.clock.now() + forMs;
      ask(machine, { kind: 'disarm', forMs, expiresAtMs, by });
      return amount % 3 === 0 ? undefined : () => ask(machine, { kind: 'arm', by });
    },
  },
];
