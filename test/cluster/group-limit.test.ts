/** The state machine, `apply` and the files refuse more groups than a cluster carries. */
import { expect, test } from 'vitest';
import { type ClusterState, firstState } from '../../src/cluster/state.ts';
import { changesFor, tryChanges } from '../../src/cluster/wanted/wanted.ts';
import { checkGroupsFile } from '../../src/config/groups-file.ts';
import { definition, founded } from './a-cluster.ts';

const names = (length: number) => Array.from({ length }, (_, i) => `g${i}`);

function stateWith(count: number): ClusterState {
  const groups = names(count).map((name) => [name, firstState(definition(name))]);
  return { ...founded, groups: Object.fromEntries(groups) };
}

test('a cluster carries 1000 groups, and no more', () => {
  const most = 1_000;
  const state = stateWith(most - 1);
  const groups = [definition('last'), definition('g0', ['n2']), definition('beyond')];
  const changes = changesFor(state, { groups, gone: [], capacities: {}, prune: false }, 'ada');
  expect(tryChanges(state, changes).refused).toMatchObject({
    name: 'beyond',
    code: 'TOO_MANY_GROUPS',
  });

  const text = `groups: [${names(most + 1).map((name) => `{name: ${name}, resources: []}`)}]`;
  expect(checkGroupsFile('a.yaml', text, null).faults).toMatchObject([
    { code: 'TOO_MANY_GROUPS', detail: expect.stringContaining('is 1,000 groups') },
  ]);
});
