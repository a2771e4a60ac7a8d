/** A planned move never goes to a standby whose files differ. The fault `differs` makes the start fail there. */
import { LOGIN } from '../faults/operator.ts';
import type { Checker } from './checker.ts';

export const plannedMoves: Checker = {
  name: 'planned-moves',
  check({ history, assignments }) {
    const failures = (history ?? []).filter(
      ({ event, detail }) => event === 'takeover-failed' && detail.includes(`start of ${LOGIN}:`),
    );
    return failures.flatMap(({ group, epoch, node }) => {
      const isOfRound = assignments.some((assignment) => assignment.epoch === epoch);
      const isMove = history?.some(
        (entry) => entry.event === 'assigned' && entry.epoch === epoch && entry.reason === 'move',
      );
      return isOfRound && isMove ? `${group} was moved to ${node}, and could not log in there` : [];
    });
  },
};
