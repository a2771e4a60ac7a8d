/** Many recorded histories give the same effects again. */
import { expect, it } from 'vitest';
import { replayed, traceOf } from './a-trace.ts';

it.each([1, 2, 3, 4, 5, 6])(
  'seed %i of the simulation replays from each of its checkpoints',
  async (seed) => {
    expect(replayed(await traceOf(seed)).steps).toBeGreaterThan(1_000);
  },
);
