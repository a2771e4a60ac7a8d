/** What the manual says about chats and the payload, against what a webhook really gets. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { checkConfig } from '../../../src/config/load.ts';
import {
  type Notification,
  notificationOfAlerts,
} from '../../../src/operator/notify/notification.ts';
import { receiverOf } from '../../../src/operator/notify/receivers.ts';
import { VALID } from '../../config/fixture.ts';
import { blockUnder } from '../../tools/lab/first-hour/manual.ts';
import { ROOT } from '../../tools/tiers.ts';
import { aChat } from './a-chat.ts';
import { QUORATE, withVerdict } from './fake-daemon.ts';

/** The compiler keeps this list complete. */
const FIELDS = Object.keys({
  id: true,
  cluster: true,
  from: true,
  severity: true,
  topic: true,
  text: true,
  group: true,
  volume: true,
  node: true,
  epoch: true,
  index: true,
  outage: true,
  dangers: true,
  ended: true,
} satisfies Record<keyof Notification, true>);

/** Slack or Mattermost would act on these fields. */
const OF_CHATS = [
  'attachments',
  'blocks',
  'channel',
  'icon_emoji',
  'icon_url',
  'mrkdwn',
  'priority',
  'props',
  'thread_ts',
  'type',
  'username',
];

it("a webhook gets the manual's example", async () => {
  const members = QUORATE.members.map((member) => ({
    ...member,
    state: 'alive' as const,
    links: [],
    mode: member.node === 'node2' ? ('standby' as const) : member.mode,
  }));
  const status = withVerdict({ ...QUORATE, incarnation: 77, members });
  const report = {
    level: 'warning',
    ended: false,
    dangers: status.verdict.dangers.slice(0, 1),
  } as const;
  const notification = notificationOfAlerts(report, status, { cluster: 'lab', nowMs: 86_400_000 });
  const chat = await aChat();
  const target = { kind: 'webhook', url: `${chat.url}/good`, tokenFile: null } as const;
  await (await receiverOf({ least: 'info', target })).deliver(
    notification,
    new AbortController().signal,
  );
  expect(chat.got('/good')).toEqual([JSON.parse(blockUnder('The payload', 'json'))]);
});

it('the table names each field, and none means something else to a chat', () => {
  const [, section = ''] = readFileSync(join(ROOT, 'docs/operate/notifications.md'), 'utf8').split(
    '## The payload',
  );
  expect(section.match(/(?<=^\| `)\w+/gm)).toEqual(FIELDS);
  expect(FIELDS.filter((field) => OF_CHATS.includes(field))).toEqual([]);
});

it('the example for chats is valid, and the names of its receivers keep the secrets', async () => {
  const { config } = checkConfig(
    'holdfast.yaml',
    VALID + blockUnder('Send alerts to a chat', 'yaml'),
  );
  const receivers = await Promise.all((config?.notifications ?? []).map(receiverOf));
  expect(receivers.map(({ name }) => name)).toEqual([
    'receiver 1 (webhook hooks.slack.com)',
    'receiver 2 (webhook mattermost.example.org)',
    'receiver 3 (webhook discord.com)',
  ]);
});
