/** One answer for any address holds the group back. A pause then keeps the next probe from following at once. */
import { expect, it } from 'vitest';
import type { GroupContext } from '../../../../src/daemon/effects.ts';
import { probeAddresses } from '../../../../src/daemon/owner/io/address-probe.ts';
import type { ResourceAgent } from '../../../../src/resources/agent.ts';
import { resource } from '../../../cluster/a-cluster.ts';
import { VirtualClock } from '../../../tools/simulation/virtual-clock.ts';

const agents = new Map<string, Partial<ResourceAgent>>([
  ['disk', {}],
  ['free', { isAnswered: async () => false }],
  ['taken', { isAnswered: async () => true }],
  ['broken', { isAnswered: () => Promise.reject(new Error('no device')) }],
]) as Map<string, ResourceAgent>;

it.each([
  ['disk', false, 1_000],
  ['taken', true, 1_010],
  ['broken', true, 1_010],
])('a free address and a %s resource count as answered: %s', async (type, isAnswered, atMs) => {
  const clock = new VirtualClock();
  const posted: object[] = [];
  const post = (event: object) => posted.push({ ...event, atMs: clock.now() });
  const resources: GroupContext['resources'] = [resource('a', 'free'), resource('b', type)];
  const context = { group: 'web', epoch: 3, resources } as GroupContext;
  void probeAddresses({ agents, clock, post }, { kind: 'probe-addresses', context, timeoutMs: 20 });
  await clock.advance(50);
  expect(posted).toEqual([{ kind: 'addresses-probed', group: 'web', epoch: 3, isAnswered, atMs }]);
});
