/** The scenario `storage-stack`, with each of its faults once. `storage-stack.long.test.ts` has its control. */
import { expect, it } from 'vitest';
import { play } from './play.ts';
import { storageStack } from './scenarios/storage-stack.ts';

it(storageStack.about, { timeout: 1_200_000 }, async () => {
  const { failed, summary } = await play(storageStack, { runs: 3 });
  expect(failed).toEqual([]);
  expect(summary).toMatchObject({ rounds: 3, lost: 0, lateWrites: 0 });
});
