/** The client with a real process in the guardian's place. That process only answers pings. */
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { GuardianClient } from '../../../../src/daemon/lease/io/guardian-client.ts';
import type { FromGuardian } from '../../../../src/lease/guardian/messages.ts';
import { monotonicClock } from '../../../../src/linux/clock.ts';
import type { Logger } from '../../../../src/linux/logger/logger.ts';
import { processStat } from '../../../../src/linux/process/process.ts';
import { scratch } from '../../../tools/scratch.ts';
import { until } from '../../../tools/until.ts';

const SCRIPT = `echo '{"kind":"ready","pid":'$$'}'
  while read line; do echo '{"kind":"pong"}'; done`;
const logger = { warn: vi.fn(), error: vi.fn() } as unknown as Logger;
const LIMIT = { limitMs: 20_000, intervalMs: 10 };

it('a stopped guardian is recognised, killed and replaced', async () => {
  const argv = ['/bin/sh', '-c', SCRIPT];
  const client = new GuardianClient({ clusterId: 'lab', clock: monotonicClock, logger, argv });
  const messages: FromGuardian[] = [];
  const replaced = Promise.withResolvers<void>();
  client.onExit(replaced.resolve);
  await client.start((message) => messages.push(message));
  onTestFinished(() => client.stop());
  const [pid = Number.NaN] = messages.flatMap((message) =>
    message.kind === 'ready' ? message.pid : [],
  );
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

it.each([
  ['is killed once is replaced', '[ -e "$0" ] || { : > "$0"; kill -KILL $$; }', 'started'],
  ['is killed each time fails the start', 'kill -KILL $$', 'killed'],
  ['exits by itself fails the start', '[ -e "$0" ] || { : > "$0"; exit 1; }', 'gone'],
])('a starting guardian that %s', async (_, trouble, expected) => {
  const argv = [
    '/bin/sh',
    '-c',
    `${trouble}; ${SCRIPT}`,
    join(scratch('holdfast-start-'), 'tried'),
  ];
  const client = new GuardianClient({ clusterId: 'lab', clock: monotonicClock, logger, argv });
  onTestFinished(() => client.stop());
  const result = await client.start(vi.fn()).then(
    () => 'started',
    (error) => error.context.reason,
  );
  expect(result).toBe(expected);
});
