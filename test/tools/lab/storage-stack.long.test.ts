/** The negative control of `storage-stack.machines.test.ts`. */
import { expect, it } from 'vitest';
import { play } from './play.ts';
import { storageStack } from './scenarios/storage-stack.ts';

const LIMIT = { timeout: 1_200_000 };

it('without the fence, a thawed node writes through its old volumes', LIMIT, async () => {
  const { summary } = await play(storageStack, { sabotage: 'fence', runs: 5 });
  expect(summary?.['lateWrites']).toBeGreaterThan(0);
});
