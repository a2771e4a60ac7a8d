/** The negative controls that `sabotage.machines.test.ts` leaves out. */
import { expect, it } from 'vitest';
import { type Control, failuresOf } from './control.ts';
import { daemonKill } from './scenarios/daemon-kill.ts';
import { freeze } from './scenarios/freeze.ts';
import { isolate } from './scenarios/isolate.ts';

const CONTROLS: readonly Control[] = [
  { scenario: freeze, sabotage: 'fence', harm: /the disk refuses a write/ },
  { scenario: isolate, sabotage: 'self-silencing', harm: /silent before the next one spoke/ },
  { scenario: daemonKill, sabotage: 'guardian', harm: /address and application are gone/ },
  {
    scenario: freeze,
    sabotage: 'epoch',
    harm: /lets go of address|spoke for the address|two addresses/,
  },
];

it.each(CONTROLS)('an observer reports $scenario.name without $sabotage', async (control) => {
  expect(await failuresOf(control)).toMatch(control.harm);
});
