/** The client with a real process in the guardian's place. That process only answers pings. */
import { expect, it, onTestFinished, vi } from 'vitest';
import { GuardianClient } from '../../../src/daemon/adapters/guardian-client.ts';
import type { FromGuardian } from '../../../src/lease/guardian/messages.ts';
import { monotonicClock } from '../../../src/linux/clock.ts';
import type { Logger } from '../../../src/linux/logger/logger.ts';
import { processStat } from '../../../src/linux/process/process.ts';
import { until } from '../../tools/until.ts';

const SCRIPT = `echo '{"kind":"ready","pid":'$$'}'; while read line; do echo '{"kind":"pong"}'; done`;
const LIMIT = { limitMs: 20_000, intervalMs: 10 };

it('a stopped guardian is recognised, killed and replaced', async () => {
  const logger = { warn: vi.fn(), error: vi.fn() } as unknown as Logger;
  const argv = ['/bin/sh', '-c', SCRIPT];
  const client = new GuardianClient({ clusterId: 'lab', clock: monotonicClock, logger, argv });
  const messages: FromGuardian[] = [];
  const replaced = Promise.withResolvers<void>();
  client.onExit(replaced.resolve);
  await client.start((message) => messages.push(message));
  onTestFinished(() => client.stop());
  const [pid = Number.NaN] = messages.flatMap((one) => (one.kind === 'ready' ? one.pid : []));
  await until(() => client.condition() === 'asleep', LIMIT);

  process.kill(pid, 'SIGSTOP');
  await until(() => client.condition() === 'stopped', LIMIT);
  client.kill();
  expect(client.condition()).toBe('gone');
  await replaced.promise;
  expect(processStat(pid)).toBeNull();

  client.send({ kind: 'ping' });
  await until(() => messages.length === 3, LIMIT);
  expect(messages.map(({ kind }) => kind)).toEqual(['ready', 'ready', 'pong']);
});
