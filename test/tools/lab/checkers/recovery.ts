/** P6: with a majority and an eligible node, every group is served again. No operator helps. */
import { type Checker, seconds } from './checker.ts';

/** The limit of a wait is many seconds, so only a long stall can be the cause. */
const LONG_STALL_MS = 5_000;

export const recovery: Checker = {
  name: 'recovery',
  excusedByStallMs: () => LONG_STALL_MS,
  check({ recoveries }) {
    if (recoveries.length === 0) return ['deaf: nobody waited for the cluster'];
    return recoveries
      .filter(({ troubles }) => troubles.length > 0)
      .map(
        ({ when, waitedMs, troubles }) =>
          `${when}, no recovery in ${seconds(waitedMs)}: ${troubles.join('; ')}`,
      );
  },
};
