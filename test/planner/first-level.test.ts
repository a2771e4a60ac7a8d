/** The feature level of a cluster that has had no epoch yet. */
import { expect, it } from 'vitest';
import { FEATURE_LEVEL, FIRST_LEVEL } from '../../src/cluster/level.ts';
import { bootstrap } from '../../src/planner/bootstrap.ts';
import { definition, founded, member } from '../cluster/a-cluster.ts';
import { alive, dead, Leader, type Seen } from './a-plan.ts';

/** n1 has founded the cluster, and the others have joined. */
function proposed(third: Seen): readonly string[] {
  const current = alive({ level: FEATURE_LEVEL });
  const leader = new Leader(founded, { n1: current, n2: current, n3: third });
  leader.bootstrapMembers = [member(1)];
  leader.bootstrapGroups = [definition('db')];
  return bootstrap(leader.input()).map(({ key }) => key);
}

it('rises before a group is defined, even if a member is not heard', () => {
  expect(proposed(dead(null))).toEqual(['set-level']);
});

it('stays while a member that has joined runs an older release', () => {
  expect(proposed(alive({ level: FIRST_LEVEL }))).toEqual(['define:db']);
});
