/** The state machine, `apply` and the files refuse more groups than the times carry. */
import { expect, test } from 'vitest';
import { groupsCarriedBy } from '../../src/cluster/group-limit.ts';
import { type ClusterState, firstState } from '../../src/cluster/state.ts';
import { firstTiming, type WantedTimes, wantedOf } from '../../src/cluster/timing.ts';
import { changesFor, tryChanges } from '../../src/cluster/wanted.ts';
import { checkGroupsFile } from '../../src/config/groups-file.ts';
import { LEAST_DELAYS, leastDelaysFor, nextAssumed } from '../../src/config/measured-times.ts';
import { ASSUMED, defaultTimes, timesFor } from '../../src/config/times.ts';
import { whyTimes } from '../../src/observability/story/why-times.ts';
import { definition, founded, refusal } from './a-cluster.ts';

const FAST = wantedOf({ times: defaultTimes('fast') });
const SAFE = wantedOf({ times: defaultTimes('safe') });
const MEASURED = wantedOf({ times: defaultTimes('safe'), measured: ASSUMED.safe });

const names = (length: number) => Array.from({ length }, (_, i) => `g${i}`);

function stateWith(count: number, times: WantedTimes): ClusterState {
  const groups = names(count).map((name) => [name, firstState(definition(name))]);
  return { ...founded, groups: Object.fromEntries(groups), timing: firstTiming(times) };
}

test.each([
  ['profile: fast', 30, FAST],
  ['profile: safe', 400, SAFE],
  ['times: measured', 1_000, MEASURED],
])('`%s` carries %i groups, and no more', (line, most, times) => {
  const state = stateWith(most - 1, times);
  const groups = [definition('last'), definition('g0', ['n2']), definition('beyond')];
  const changes = changesFor(state, { groups, gone: [], capacities: {}, prune: false }, 'ada');
  expect(tryChanges(state, changes).refused).toMatchObject({
    name: 'beyond',
    code: 'TOO_MANY_GROUPS',
  });

  const text = `${line}\ngroups: [${names(most + 1).map((name) => `{name: ${name}, resources: []}`)}]`;
  expect(checkGroupsFile('a.yaml', text, null).faults).toMatchObject([
    { code: 'TOO_MANY_GROUPS', detail: expect.stringContaining(`at most ${most}`) },
  ]);
});

test('times that are too short for the groups are refused', () => {
  const command = { kind: 'set-times', wanted: FAST, expectedRevision: null, by: 'ada' } as const;
  expect(refusal(stateWith(31, SAFE), command)).toContain('TOO_MANY_GROUPS');
});

test('measured times carry every allowed number of groups, and `why times` says so', () => {
  const idle = [{ latenessMs: 0, roundTripMs: 0, syncMs: 0 }];
  for (let groups = 0; groups <= 1_000; groups += 1) {
    const grown = nextAssumed(LEAST_DELAYS, idle, false, leastDelaysFor(groups));
    expect(groupsCarriedBy(timesFor(grown, 3))).toBeGreaterThanOrEqual(groups);
    expect(nextAssumed(grown, idle, true, leastDelaysFor(groups))).toEqual(grown);
  }
  expect(JSON.stringify(whyTimes(firstTiming(MEASURED), [], 350))).toMatch(/350 groups.* 400 ms/);
});
