import { expect, it } from 'vitest';
import { OK } from '../../../src/resources/agent.ts';
import { busy, failed } from '../../../src/resources/outcome.ts';
import { detachedPathOf } from '../../../src/resources/services/outside-servers.ts';
import type { Site } from '../../../src/resources/services/port.ts';
import { judgeShutdown } from '../../../src/resources/services/shutdown.ts';
import { judge } from '../../../src/resources/verdict.ts';

const REFUSED = failed('APPLICATION_NOT_ANSWERING', 'ECONNREFUSED');
const answerOf = (health: typeof OK, isShuttingDown: boolean) =>
  judgeShutdown(health, { isShuttingDown: async () => isShuttingDown }, {} as Site);

it.each([
  [REFUSED, 'suspect'],
  [busy('shutting down'), 'broken'],
])(
  'a server that shuts down has not failed, and only its own answer is proof: %#',
  async (health, verdict) => {
    const answer = await answerOf(health, true);
    expect(answer.code).toBe('APPLICATION_STOPPED');
    expect(judge({ type: 'postgresql' }, 0, answer).verdict).toBe(verdict);
    expect(await answerOf(health, false)).toBe(health);
  },
);

it.each([OK, failed('MONITOR_TIMED_OUT', '')])('any other answer stays: $code', async (health) => {
  expect(await answerOf(health, true)).toBe(health);
});

it('a server on a detached mount is sought under a name that no other server can have', async () => {
  const points = ['/srv/gone', '/srv/gone/db'];
  expect(await detachedPathOf('/srv/gone/db/holdfast-data', points)).toBe('/holdfast-data');
  for (const directory of ['/srv/gone/db', '/srv/gone/etc', '/elsewhere/data'])
    expect(await detachedPathOf(directory, points)).toBeNull();
  expect(await detachedPathOf('/proc/holdfast-data', ['/proc'])).toBeNull();
});
