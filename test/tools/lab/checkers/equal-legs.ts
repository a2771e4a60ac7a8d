/**
 * After the recovery, both legs of each mirror are equal byte for byte, apart from their labels. Those of a replicated
 * database have the same rows.
 */
import type { Checker } from './checker.ts';

export const equalLegs: Checker = {
  name: 'equal-legs',
  check: ({ groups, comparisons, last }) =>
    groups.flatMap(({ name, legs, isReplicated }) => {
      // `recovery` reports a cluster whose legs have not paired.
      if ((legs === undefined && !isReplicated) || last === null) return [];
      const comparison = comparisons.find(({ group }) => group === name);
      if (comparison === undefined || comparison.problem !== null)
        return `deaf: the legs of ${name} were not compared: ${comparison?.problem ?? 'nobody tried'}`;
      const { differing, tables = [] } = comparison;
      if (tables.length > 0) return `the legs of ${name} differ in ${tables.join(', ')}`;
      if (differing.length === 0) return [];
      const places = differing.slice(0, 5).join(', ');
      return `the legs of ${name} differ in ${differing.length} blocks, at the bytes ${places}`;
    }),
};
