/** Orders that come too early, or a second time. */
import { expect, it, vi } from 'vitest';
import type { Command } from '../../../src/cluster/command.ts';
import { type ClusterState, emptyState, type GroupState } from '../../../src/cluster/state.ts';
import type { Runtime } from '../../../src/daemon/runtime.ts';
import { assertDefined } from '../../../src/lib/assert.ts';
import {
  createOperatorView,
  type OperatorViewOptions,
} from '../../../src/operator/operator-view.ts';
import { serving } from '../../cluster/a-cluster.ts';
import { aNode } from '../../daemon/a-node.ts';

/** `later` is the state after any wait. */
function aDaemon(state: ClusterState, { isQuorate = true, later = state } = {}) {
  const submitted: Command[] = [];
  const runtime = {
    driver: aNode({ replica: { state } }),
    world: { clock: { now: () => 0 }, wallMs: () => 0 },
    confirmRead: async () => isQuorate,
    until: vi.fn(async (holds: () => boolean) => {
      runtime.driver = aNode({ replica: { state: later } });
      return holds();
    }),
    submit: async (command: Command) => submitted.push(command) > 0 && { ok: true },
  };
  const view = createOperatorView(runtime as unknown as Runtime, {} as OperatorViewOptions);
  return { view, submitted, until: runtime.until };
}

const withWeb = (changes: Partial<GroupState>): ClusterState => ({
  ...serving,
  groups: { web: { ...assertDefined(serving.groups['web'], 'web'), ...changes } },
});
const moveTo = (to: string) => ({ group: 'web', to, locationPreferenceMs: 1_000 });

it('an order before the founding waits for it, and a later one waits for nothing', async () => {
  const { view, submitted, until } = aDaemon(emptyState, { later: serving });
  await view.stopGroup({ group: 'web' }, 'ada');
  await view.startGroup({ group: 'web' }, 'ada');
  expect(submitted).toMatchObject([{ mode: 'standby' }, { mode: 'online' }]);
  expect(until).toHaveBeenCalledOnce();
});

it('if the founding does not come, nothing is submitted', async () => {
  const { view, submitted } = aDaemon(emptyState);
  await expect(view.unmove({ group: 'web' }, 'ada')).rejects.toThrow(/^NO_(QUORUM|CLUSTER)/);
  expect(submitted).toEqual([]);
});

it.each([
  ['is there', {}, 'n1', 'n1'],
  ['is stopping for that move', { phase: 'releasing', releaseTo: 'n2' }, 'n1', 'n2'],
  ['has stopped for that move', { owner: null, releaseTo: 'n2' }, null, 'n2'],
] as const)('a move of a group that %s orders nothing', async (_, changes, from, to) => {
  const { view, submitted } = aDaemon(withWeb(changes));
  expect((await view.move(moveTo(to), 'ada')).data).toEqual({ group: 'web', from, to });
  expect(submitted).toEqual([]);
});

it('a node without a majority does not say that the group is there', async () => {
  const { view } = aDaemon(serving, { isQuorate: false });
  await expect(view.move(moveTo('n1'), 'ada')).rejects.toMatchObject({ code: 'NO_QUORUM' });
});

it('a move to the owner ends the preference for another node', async () => {
  const locationPreference = { node: 'n2', expiresAtMs: 1, by: 'bob' };
  const { view, submitted } = aDaemon(withWeb({ locationPreference }));
  await view.move(moveTo('n1'), 'ada');
  expect(submitted).toEqual([{ kind: 'clear-location-preference', group: 'web', by: 'ada' }]);
});

it('a deleted group can be deleted again, and a mistyped one cannot', async () => {
  const { view, submitted } = aDaemon({ ...serving, deleted: ['old'] });
  await view.deleteGroup({ group: 'old' }, 'ada');
  await expect(view.deleteGroup({ group: 'odl' }, 'ada')).rejects.toThrow(/^UNKNOWN_GROUP/);
  expect(submitted).toEqual([]);
});

it('a removed member can be removed again, but not promoted', async () => {
  const removed = [{ node: 'n9', number: 9, peerId: 'peer' }];
  const { view, submitted } = aDaemon({ ...serving, removed });
  const request = { node: 'n9', role: 'leaving', force: false } as const;
  expect((await view.setRole(request, 'ada')).data).toMatchObject({ from: 'leaving' });
  await expect(view.setRole({ ...request, role: 'voter' }, 'ada')).rejects.toThrow();
  expect(submitted).toEqual([]);
});

it.each([
  ['cancelled', 0],
  ['done', 1],
] as const)('after a reboot that is %s, a cancel submits %i commands', async (end, count) => {
  const n1 = { ...assertDefined(serving.members['n1'], 'n1'), lastReboot: { end, detail: '' } };
  const { view, submitted } = aDaemon({ ...serving, members: { ...serving.members, n1 } });
  await view.cancelReboot({ node: 'n1' }, 'ada');
  expect(submitted).toHaveLength(count);
});
