/**
 * Every node applies an entry at the same moment, in the loop that renews the leases. So no entry may take long.
 * A step is a call or a block of our code. A copy that the engine makes of a list or a table is not counted.
 */
import { execFileSync } from 'node:child_process';
import { expect, it } from 'vitest';

/** A few passes over the largest list. Work that grows with the square of the groups or locks needs millions. */
const MOST_STEPS = 400_000;

it('no command takes more than a few passes over the largest state', () => {
  const output = execFileSync(process.execPath, [`${import.meta.dirname}/cost/count-steps.ts`]);
  const costs: { kind: string; outcome: string; steps: number }[] = JSON.parse(String(output));
  // A refused command has skipped its work.
  expect(costs.filter(({ outcome }) => outcome !== 'ok')).toEqual([]);
  expect(costs.filter(({ steps }) => steps === 0 || steps > MOST_STEPS)).toEqual([]);
});
