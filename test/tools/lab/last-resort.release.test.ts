/** The scenarios in which a machine is reset. */
import { expect, it } from 'vitest';
import { failuresIn, play } from './play.ts';
import { stopHangs, watchdog } from './scripted/watchdog.ts';

it.each([watchdog, stopHangs])('$name: $about', async (scenario) => {
  const { checks, failed } = await play(scenario);
  expect(checks.length).toBeGreaterThan(0);
  expect(failed).toEqual([]);
});

it('without the watchdog the machine goes on (negative control)', async () => {
  expect(failuresIn(await play(watchdog, { sabotage: 'watchdog' }))).toMatch(/was reset/);
});
