/** The scenario `two-servers`, with each of its faults once. */
import { expect, it } from 'vitest';
import { play } from './play.ts';
import { twoServers } from './scenarios/two-servers.ts';

it('two servers and a disk witness lose nothing, and never both serve', async () => {
  const { failed, summary } = await play(twoServers, { runs: 5 });
  expect(failed).toEqual([]);
  expect(summary).toMatchObject({ rounds: 5, lost: 0, twoServed: 0, stuck: 0 });
});
