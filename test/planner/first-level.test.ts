/** The feature level of a cluster that has had no epoch yet. */
import { expect, it } from 'vitest';
import { FEATURE_LEVEL, FIRST_LEVEL, MINIMUM_LEVEL } from '../../src/cluster/level.ts';
import { bootstrap } from '../../src/planner/bootstrap.ts';
import { applyAll, definition, founded, member } from '../cluster/a-cluster.ts';
import { alive, dead, Leader, type Seen } from './a-plan.ts';

/** n1 has founded the cluster, and the others have joined. */
function proposed(third: Seen): readonly string[] {
  const current = alive({ level: FEATURE_LEVEL });
  const leader = new Leader(founded, { n1: current, n2: current, n3: third });
  leader.bootstrapMembers = [member(1)];
  leader.bootstrapGroups = [definition('db')];
  return bootstrap(leader.input()).map(({ key, command }) =>
    command.kind === 'set-level' ? `level ${command.level}` : key,
  );
}

it('rises before a group is defined, even if a member is not heard', () => {
  expect(proposed(dead(null))).toEqual([`level ${FEATURE_LEVEL}`]);
});

it('rises only to the level of a member that runs the previous release', () => {
  expect(proposed(alive({ level: MINIMUM_LEVEL }))).toEqual([`level ${MINIMUM_LEVEL}`]);
});

it('stays while a member that has joined knows no higher one', () => {
  expect(proposed(alive({ level: FIRST_LEVEL }))).toEqual(['define:db']);
});

it('comes with an identity that does not follow from the files', () => {
  const input = new Leader(founded, { n1: alive({ level: FEATURE_LEVEL }) }).input();
  const [first, second] = [1, 2].map((incarnation) => {
    const commands = bootstrap({ ...input, incarnation }).map(({ command }) => command);
    return applyAll(founded, ...commands).identity;
  });
  expect(new Set([first, second, undefined]).size).toBe(3);
});
