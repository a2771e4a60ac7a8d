/** Each way in which a real receiver fails has a reason for the alert, and that reason keeps the secrets. */
import { existsSync } from 'node:fs';
import { expect, it } from 'vitest';
import type { NotificationConfig } from '../../../src/config/types.ts';
import type { HoldfastError } from '../../../src/lib/error.ts';
import { trialOf } from '../../../src/operator/notify/own-notifications.ts';
import { receiverOf } from '../../../src/operator/notify/receivers.ts';
import { aChat } from './a-chat.ts';

const TRIAL = trialOf({ cluster: 'lab', from: 'node1', incarnation: 1, nowMs: 0 });
const SECRET = 'hunter2-hunter2';

/** The name and the reason, as the alert has them. */
async function outcomeOf(target: NotificationConfig['target']): Promise<string> {
  const { name, deliver } = await receiverOf({ least: 'info', target });
  const error = await deliver(TRIAL, new AbortController().signal).then(
    () => null,
    (thrown: HoldfastError) => thrown,
  );
  expect(`${name} ${error?.message}`).not.toContain(SECRET);
  return `${name}: ${error?.context['detail'] ?? 'delivered'}`;
}

it.each([
  [404, 'HTTP status 404'],
  [302, 'HTTP status 302'],
  ['never', 'no answer within 10 s'],
  ['closed', 'ECONNREFUSED'],
] as const)('a webhook that answers %s', { timeout: 60_000 }, async (answer, reason) => {
  const chat = await aChat();
  if (answer === 'closed') chat.close();
  else chat.answers.set(`/${SECRET}`, answer);
  const url = `http://ada:${SECRET}@${chat.host}/${SECRET}`;
  expect(await outcomeOf({ kind: 'webhook', url, tokenFile: null })).toBe(
    `receiver 1 (webhook ${chat.host}): ${reason}`,
  );
});

it('a webhook that speaks no TLS', async () => {
  const url = `https://${(await aChat()).host}/${SECRET}`;
  expect(await outcomeOf({ kind: 'webhook', url, tokenFile: null })).toMatch(
    /: (EPROTO|ERR_SSL_\w+)$/,
  );
});

it.each([
  [['/bin/sh', '-c', 'echo "$0" >&2; exit 22', SECRET], /\(command sh\): exit status 22$/],
  [['/nowhere/page', SECRET], /\(command page\): (COMMAND_NOT_FOUND|exit status 127)$/],
  [[`page --to chat/${SECRET}`], /\(command\): (COMMAND_NOT_FOUND|exit status 127)$/],
])('the command %j', async (argv, outcome) => {
  expect(await outcomeOf({ kind: 'command', argv })).toMatch(outcome);
});

it('syslog fails exactly if the machine has no daemon for it', async () => {
  const reason = existsSync('/dev/log') ? 'delivered' : 'exit status 1';
  expect(await outcomeOf({ kind: 'syslog' })).toBe(`receiver 1 (syslog): ${reason}`);
});
