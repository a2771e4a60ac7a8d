/** Plays a script in a test. A broken promise fails the test, which then shows the end of the score. */
import { expect } from 'vitest';
import { type Outcome, play } from './run.ts';
import type { Script } from './script.ts';

export async function expectPromisesKept(script: Script): Promise<Outcome> {
  const outcome = await play({ script });
  expect(outcome.violations, outcome.score(150)).toEqual([]);
  return outcome;
}
