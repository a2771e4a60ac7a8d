/** The wait for free space on a full file system. `../../full-filesystem.test.ts` has the scenarios. */
import { expect, it } from 'vitest';
import { waitForFreeSpace } from '../../../../src/daemon/owner/io/free-space.ts';
import type { ActionContext, ResourceAgent } from '../../../../src/resources/agent.ts';
import { resource } from '../../../owner/a-run.ts';
import { VirtualClock } from '../../../tools/simulation/virtual-clock.ts';

it('a wait that is interrupted while the file system hangs does not end as if there were free space', async () => {
  const clock = new VirtualClock();
  const hanging: Partial<ResourceAgent> = { checkFreeSpace: () => new Promise(() => {}) };
  const agents = new Map([['filesystem', hanging as ResourceAgent]]);
  const application = resource('app', 'application', ['data']);
  const stop = new AbortController();
  const context: Partial<ActionContext> = {
    resources: [resource('data', 'filesystem', []), application],
    signal: stop.signal,
  };
  const end = waitForFreeSpace({ clock, agents }, application, context as ActionContext).then(
    () => 'free space',
    (reason: unknown) => reason,
  );
  stop.abort('interrupted');
  await clock.advance(10_000);
  expect(await end).toBe('interrupted');
});
