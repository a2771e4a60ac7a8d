/** Runs the simulation in a test. A broken guarantee fails the test. */
import { expect, onTestFinished } from 'vitest';
import type { Cluster } from './cluster.ts';
import { type Outcome, play } from './run.ts';
import type { Script } from './script.ts';

/** A failure shows the end of the score. */
export async function expectGuaranteesKept(script: Script): Promise<Outcome> {
  const outcome = await play({ script });
  expect(outcome.violations, outcome.score(150)).toEqual([]);
  return outcome;
}

/** Starts the cluster, and ends it with the test. */
export function startChecked(cluster: Cluster): void {
  onTestFinished(() => {
    cluster.end();
    expect(cluster.violations).toEqual([]);
  });
  cluster.start();
}
