/** Every retry backs off (src/planner/README.md). So each fault costs a group only a few epochs. */
import { mostEpochsOfOneFault } from '../../epoch-bound.ts';
import { assignmentsOf } from '../recording/record.ts';
import type { Checker } from './checker.ts';

export const epochs: Checker = {
  name: 'epochs',
  check: (record) =>
    record.groups.flatMap(({ name }) => {
      const assignments = assignmentsOf(record, name);
      if (assignments.length === 0) return `deaf: no log names the owner of ${name}`;
      const faults = record.faults.filter(
        ({ reach, group }) => reach !== 'group' || group === name,
      );
      const most = Math.max(1, faults.length) * mostEpochsOfOneFault(record.nodes.length);
      const count = assignments.length - 1;
      return count > most
        ? `${name} has had ${count} new epochs, and its faults explain at most ${most}`
        : [];
    }),
};
