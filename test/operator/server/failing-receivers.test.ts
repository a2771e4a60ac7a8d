/** A receiver that fails becomes an alert, which reaches the others once, and ends by itself. */
import { expect, it, onTestFinished } from 'vitest';
import { checkReceivers, checkTrials } from '../../../src/cli/doctor/notifications.ts';
import { HoldfastError } from '../../../src/lib/error.ts';
import type { Notification } from '../../../src/operator/notify/notification.ts';
import { Notifier, PAST_MS } from '../../../src/operator/notify/notifier.ts';
import { GIVEN_UP_MS, LONGEST_REMINDER_MS } from '../../../src/operator/notify/outbox.ts';
import { VirtualClock } from '../../tools/simulation/virtual-clock.ts';
import { QUORATE, withVerdict } from './fake-daemon.ts';

const NODES = ['node1', 'node2', 'node3'];
const MINUTE_MS = 60_000;
const REFUSED = new HoldfastError('NOTIFICATION_REFUSED', { detail: 'HTTP status 404' });
const DOWN = new HoldfastError('NOTIFICATION_FAILED', { detail: 'ECONNREFUSED' });
const ALERT = 'node3 cannot send notifications to pager';

type Fault = (receiver: string, notification: Notification) => Error | null;

/** Three notifiers with the receivers `chat` and `pager`. node3 leads. */
async function aCluster() {
  const clock = new VirtualClock();
  const world = { fault: (() => null) as Fault, isInStandby: false, attempts: 0 };
  const got: Record<string, Notification[]> = { chat: [], pager: [] };
  const statusOn = (node: string) =>
    withVerdict({
      ...QUORATE,
      node,
      leader: 'node3',
      groups: [],
      mode: world.isInStandby ? 'standby' : 'online',
      members: QUORATE.members.map((member, at) => ({
        ...member,
        state: 'alive',
        links: [],
        receivers: notifiers[at]?.report() ?? undefined,
      })),
    });
  const receivers = Object.entries(got).map(([name, list]) => ({
    name,
    least: 'warning' as const,
    deliver: async (notification: Notification) => {
      world.attempts += 1;
      const error = world.fault(name, notification);
      if (error !== null) throw error;
      list.push(notification);
    },
  }));
  const notifiers: Notifier[] = NODES.map(
    (node) =>
      new Notifier({
        cluster: 'lab',
        node,
        clock,
        receivers,
        status: () => statusOn(node),
        subscribe: () => () => undefined,
        failed: () => undefined,
        broken: () => expect.unreachable(),
      }),
  );
  for (const notifier of notifiers) {
    notifier.start();
    onTestFinished(() => notifier.stop());
  }
  const pass = (ms: number) => clock.until(() => false, ms);
  await pass(PAST_MS);
  return {
    world,
    notifiers,
    pass,
    statusOn,
    alerts: () =>
      statusOn('node1').verdict.dangers.flatMap(({ kind, text }) => (kind === 'node' ? text : [])),
    /** What the receiver has got since the last call. */
    news: (receiver: string) =>
      got[receiver]
        ?.splice(0)
        .map(({ from, topic, dangers }) => [from, topic, dangers?.[0]?.text].join(' ').trim()),
  };
}

it.each([
  ['refuses', REFUSED, 10 * MINUTE_MS, 'HTTP status 404'],
  ['is down for longer than the retries', DOWN, GIVEN_UP_MS + 5 * MINUTE_MS, 'ECONNREFUSED'],
])(
  'a receiver that %s is told once, and its end needs no other news',
  async (_, error, forMs, reason) => {
    const { world, pass, alerts, news, statusOn } = await aCluster();
    world.fault = (receiver) => (receiver === 'pager' ? error : null);
    world.isInStandby = true;
    await pass(forMs);
    const text = `${ALERT}: ${reason}`;
    expect(alerts()).toEqual([text]);
    expect(checkReceivers(statusOn('node2').members)).toMatchObject([{ level: 'warning', text }]);
    expect(news('chat')).toEqual([
      'node3 danger/warning the cluster is in standby',
      `node3 danger/warning ${text}`,
    ]);
    world.fault = () => null;
    await pass(LONGEST_REMINDER_MS + MINUTE_MS);
    expect(alerts()).toEqual([]);
    expect(news('pager')).toEqual(['node3 missed', `node3 ended/warning ${text}`]);
  },
);

it('a receiver that rejects all alerts, and accepts the reminder, causes no loop', async () => {
  const { world, pass, alerts } = await aCluster();
  world.fault = (receiver, { dangers }) => (receiver === 'pager' && dangers ? REFUSED : null);
  world.isInStandby = true;
  await pass(2 * MINUTE_MS);
  const { attempts } = world;
  await pass(11 * MINUTE_MS);
  expect([alerts(), world.attempts]).toEqual([[], attempts]);
});

it('another node tells that the leader reaches no receiver', async () => {
  const { world, pass, news } = await aCluster();
  world.fault = (_, { from }) => (from === 'node3' ? DOWN : null);
  world.isInStandby = true;
  await pass(2 * MINUTE_MS);
  expect(news('chat')).toEqual([expect.stringMatching(`^node1 danger/warning .*${ALERT}`)]);
});

it('a trial raises the alert, and the next one ends it', async () => {
  const { world, notifiers, alerts } = await aCluster();
  world.fault = (receiver) => (receiver === 'pager' ? REFUSED : null);
  const receivers = (await notifiers[2]?.trial()) ?? [];
  expect(alerts()).toEqual([`${ALERT}: HTTP status 404`]);
  const trials = [
    { node: 'node1', receivers: [], problem: 'it is not heard' },
    { node: 'node2', receivers: [], problem: null },
    { node: 'node3', receivers, problem: null },
  ];
  expect(checkTrials(trials).map(({ level, text }) => `${level}: ${text}`)).toEqual([
    'failure: node1 has not confirmed a trial alert: it is not heard',
    'failure: node2 has no receiver, so no alert is sent while it leads',
    'good: node3 has sent a trial alert to chat',
    'failure: node3 could not send a trial alert to pager: HTTP status 404',
  ]);
  world.fault = () => null;
  await notifiers[2]?.trial();
  expect(alerts()).toEqual([]);
});
