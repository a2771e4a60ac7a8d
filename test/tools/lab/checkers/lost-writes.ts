/** P3: each write that a service has acknowledged is stored, and nothing is stored that no client has sent. */
import type { Checker } from './checker.ts';

const some = (receipts: readonly string[]) => receipts.slice(0, 3).join(', ');

export const lostWrites: Checker = {
  name: 'lost-writes',
  check: ({ groups, writes, audits, last }) =>
    groups.flatMap(({ name }) => {
      const audit = audits.find(({ group }) => group === name);
      // `recovery` reports a cluster that is in no state to be read.
      if (audit === undefined) return last === null ? [] : `deaf: ${name} was not read`;
      const { lost, phantoms, problem } = audit;
      return [
        ...(writes.some(({ group }) => group === name) ? [] : [`deaf: ${name} took no write`]),
        ...(lost.length > 0 ? [`${name} lost ${lost.length} writes: ${some(lost)}`] : []),
        ...(phantoms.length > 0 ? [`${name} has writes of no client: ${some(phantoms)}`] : []),
        ...(problem === null ? [] : [`${name}: ${problem}`]),
      ];
    }),
};
