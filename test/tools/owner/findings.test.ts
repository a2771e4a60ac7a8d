/** Faults that the owner must not have again, each as the shortest script that would show it. */
import { expect, it } from 'vitest';
import { SCRIPTS, type ScriptName } from './named-scripts.ts';
import { play } from './play.ts';

/** `extras`: what the group's definition has in the end. `running`: the applications that run beside `app`. */
type Finding = { name: ScriptName; extras: readonly string[]; running: readonly string[] };

it.each<Finding>([
  // An optional resource that cannot stop must not get the critical application killed at a lapse.
  { name: 'a blackout beside a missing program', extras: ['exporter'], running: [] },
  { name: 'a blackout beside a wrong stop', extras: ['exporter'], running: ['exporter'] },
  // Nor may it hold up a later edit. The process that no stop can end is left to an operator.
  { name: 'an edit after the removal of a missing program', extras: ['second'], running: [] },
  { name: 'an edit after the removal of a wrong stop', extras: ['second'], running: ['exporter'] },
  // The failed addition is rolled back, so the next owner neither checks nor retries it.
  { name: 'a power loss after a failed addition', extras: [], running: [] },
  // The new program stays, because it may have converted the data. Only the addition is rolled back.
  { name: 'a power loss right after an upgrade', extras: [], running: [] },
  { name: 'an upgrade with a mistaken addition', extras: [], running: [] },
  // The lapse kills the optional resource and only freezes `app`. The optional resource starts again afterwards.
  {
    name: 'a blackout beside an optional resource without the disk',
    extras: ['mailer'],
    running: ['mailer'],
  },
])('serves the group after $name', async ({ name, extras, running }) => {
  const { violation, end, story } = await play(SCRIPTS[name]);
  expect(violation, story()).toBeNull();
  expect(end, story()).toEqual({
    isServed: true,
    resources: ['app', 'data', 'ip', 'lun', ...extras].sort(),
    running: ['app', ...running],
  });
});
