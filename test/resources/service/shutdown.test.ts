import { expect, it } from 'vitest';
import { OK } from '../../../src/resources/agent.ts';
import { busy, failed } from '../../../src/resources/outcome.ts';
import { includesProcessOf } from '../../../src/resources/service/outside-servers.ts';
import type { Site } from '../../../src/resources/service/port.ts';
import { judgeShutdown } from '../../../src/resources/service/shutdown.ts';
import { judge } from '../../../src/resources/verdict.ts';

const REFUSED = failed('APPLICATION_NOT_ANSWERING', 'ECONNREFUSED');
const answerOf = (health: typeof OK, isShuttingDown: boolean) =>
  judgeShutdown(health, { isShuttingDown: async () => isShuttingDown }, {} as Site);

it.each([REFUSED, busy('shutting down')])(
  'a server that shuts down has not failed, and gets its time: $code',
  async (health) => {
    const answer = await answerOf(health, true);
    expect(answer.code).toBe('APPLICATION_STOPPED');
    expect(judge({ type: 'postgresql' }, 0, answer).verdict).toBe('suspect');
    expect(await answerOf(health, false)).toBe(health);
  },
);

it.each([OK, failed('MONITOR_TIMED_OUT', '')])('any other answer stays: $code', async (health) => {
  expect(await answerOf(health, true)).toBe(health);
});

it("only a tool of the service's own user delays a stop", async () => {
  expect(await includesProcessOf('root', [{ uid: 1_000 }])).toBe(false);
  expect(await includesProcessOf('root', [{ uid: 1_000 }, { uid: 0 }])).toBe(true);
});
