/** The agent `replicated`, on a leg whose directory is missing. */
import { expect, it } from 'vitest';
import { HoldfastError } from '../../../src/lib/error.ts';
import { monotonicClock } from '../../../src/linux/clock.ts';
import type { ActionContext } from '../../../src/resources/agent.ts';
import {
  type LocalReplica,
  replicatedAgent,
} from '../../../src/resources/storage/replicated/agent.ts';
import { resource } from '../../cluster/a-cluster.ts';

it.each([
  [false, null],
  [true, 'SERVICE_SETUP_FAILED'],
])('only a node with a leg needs the directory (leg: %s)', async (hasLeg, code) => {
  const replica: LocalReplica = {
    hasLeg,
    hasStandby: false,
    hasSuccessor: false,
    checkLeg: async () => null,
    loss: () => null,
    measure: () => Promise.reject(new HoldfastError('SERVICE_SETUP_FAILED', { detail: 'ENOENT' })),
    updateStandby: async () => null,
  };
  const agent = replicatedAgent({ of: () => replica }, monotonicClock);
  const context = { group: 'db' } as ActionContext;
  expect(await agent.preflight(resource('data', 'replicated'), context)).toMatchObject({ code });
});
