/**
 * Stories that need a laboratory of their own: a machine that is reset, an hour that goes by, two paths to
 * one disk. The long form only: each takes more than a minute.
 */
import { expect, it } from 'vitest';
import { failuresIn, play } from './play.ts';
import { disarm, restart } from './scenarios/extensions.ts';
import { freezeForAnHour } from './scenarios/freeze.ts';
import { onePath } from './scenarios/one-path.ts';
import { targetRestart } from './scenarios/target-reboot.ts';
import { stopHangs, watchdog } from './scenarios/watchdog.ts';

const STORIES = [watchdog, stopHangs, onePath, targetRestart, freezeForAnHour, restart, disarm];

it.each(STORIES)('$name: $about', async (scenario) => {
  const { checks, failed } = await play(scenario);
  expect(checks.length).toBeGreaterThan(0);
  expect(failed).toEqual([]);
});

it('without the watchdog the machine goes on (negative control)', async () => {
  expect(failuresIn(await play(watchdog, { sabotage: 'watchdog' }))).toMatch(/was reset/);
});
