/** The simulation of `simulation.test.ts` with more seeds, and its negative controls. */
import { expect, test } from 'vitest';
import type { Sabotage } from './simulation/host.ts';
import { runSeed } from './simulation/run.ts';
import { checkSeeds } from './simulation/seeds.ts';

test('no seed of 300 breaks an invariant or fails to recover', () => {
  checkSeeds({ first: 1, seeds: 300 });
});

/** With a mechanism switched off, the checkers must find the harm, and call it by its name. */
const CONTROLS: readonly { readonly sabotage: Sabotage; readonly finds: RegExp }[] = [
  { sabotage: 'messages-before-sync', finds: /CommittedOnQuorum|OneVotePerTerm/ },
  { sabotage: 'durable-before-sync', finds: /CommittedOnQuorum|OneVotePerTerm/ },
  { sabotage: 'vote-forgotten-at-restart', finds: /OneVotePerTerm|ElectionSafety/ },
  { sabotage: 'no-log-check', finds: /LeaderCompleteness/ },
  { sabotage: 'acknowledged-unseen', finds: /CommittedOnQuorum/ },
  { sabotage: 'echoes-unseen-round', finds: /Horizon|ReadIndex/ },
  { sabotage: 'quiet-overstated', finds: /Horizon/ },
  { sabotage: 'change-without-joint', finds: /StateMachineSafety|SameState|LeaderCompleteness/ },
  { sabotage: 'only-new-half-asked', finds: /CommittedOnQuorum/ },
];

for (const { sabotage, finds } of CONTROLS) {
  test(`control: ${sabotage} is found`, () => {
    const found: string[] = [];
    for (let seed = 1; seed <= 3000 && !found.some((scenario) => finds.test(scenario)); seed += 1) {
      found.push(...runSeed(seed, sabotage).violations);
    }
    expect(
      found.some((scenario) => finds.test(scenario)),
      found.join('\n'),
    ).toBe(true);
  });
}
