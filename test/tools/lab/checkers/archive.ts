/**
 * A restore from a service's archive has each acknowledged write. A lost write can leave a hole in the log that the
 * running service never reads again, so only a restore shows it.
 */
import type { Checker } from './checker.ts';

export const archive: Checker = {
  name: 'archive',
  check: ({ restores }) =>
    restores.flatMap(({ group, lost, problem }) => [
      ...(lost.length > 0
        ? [`a restore of ${group} lacks ${lost.length} writes, from ${lost[0]} on`]
        : []),
      ...(problem === null ? [] : [`${group} cannot be restored: ${problem}`]),
    ]),
};
