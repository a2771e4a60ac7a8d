/** The negative controls of fence, lease and ledger. `sabotage.long.test.ts` has the others. */
import { expect, it } from 'vitest';
import { type Control, failuresOf } from './control.ts';
import { majorityLoss } from './scenarios/majority-loss.ts';
import { powerLoss } from './scenarios/power-loss.ts';
import { takeovers } from './scenarios/takeovers.ts';

const CONTROLS: readonly Control[] = [
  {
    scenario: takeovers,
    sabotage: 'fence',
    fault: 'freeze',
    harm: /lateWrites: 0(.*\n)*splitOwnership: 0/,
  },
  { scenario: majorityLoss, sabotage: 'lease', harm: /nothing is served without a majority/ },
  { scenario: powerLoss, sabotage: 'fsync', harm: /every acknowledged record is there/ },
];

it.each(CONTROLS)('an observer reports $scenario.name without $sabotage', async (control) => {
  expect(await failuresOf(control)).toMatch(control.harm);
});
