/** The guardian gets each teardown list once, and its answers reach the right leases. */
import { expect, it } from 'vitest';
import { hashOfSecret } from '../../../src/cluster/pledge.ts';
import { firstState } from '../../../src/cluster/state.ts';
import type { ToGuardian } from '../../../src/guardian/messages.ts';
import { GuardianLink } from '../../../src/node/adapters/guardian-link.ts';
import type { NodeEvent } from '../../../src/node/events.ts';
import { contextOf } from '../../../src/node/owner/owned-group.ts';
import type { ResourceAgent } from '../../../src/resources/agent.ts';
import { groupNamed } from '../a-group.ts';
import { aNode } from '../a-node.ts';

/** Each group is armed in epoch 5, with the request ids 1, 2 and so on. */
function aLink(...groups: string[]) {
  const devices: string[] = [];
  const sent: ToGuardian[] = [];
  const events: NodeEvent[] = [];
  const teardown = () => devices.map((device) => ({ kind: 'delete-link', device }));
  const link = new GuardianLink({
    agents: new Map([['floating-ip', { teardown } as unknown as ResourceAgent]]),
    guardian: { send: (message) => sent.push(message) },
    secret: () => 'the secret',
    post: (event) => events.push(event),
  });
  const arm = (group: string, requestId: number | null, downByMs = 360) =>
    link.perform({ kind: 'arm', group, epoch: 5, serveUntilMs: 300, downByMs, requestId });
  for (const group of groups) {
    const context = contextOf(aNode(), { ...firstState(groupNamed(group, [])), epoch: 5 });
    link.perform({ kind: 'guard', context, publishTo: [] });
    arm(group, null);
  }
  return {
    link,
    arm,
    devices,
    sent,
    events,
    first: { sent: sent.splice(0), events: events.splice(0) },
  };
}

it('the guardian gets the secret, and the driver only its hash', () => {
  const { sent, events } = aLink('db').first;
  expect(sent).toMatchObject([{ kind: 'arm', secret: 'the secret' }]);
  expect(events).toEqual([
    { kind: 'guarded', group: 'db', epoch: 5, secretHash: hashOfSecret('the secret') },
  ]);
});

it('groups with the same deadlines share a message, and its answer counts once, for them alone', () => {
  const { link, arm, sent, events } = aLink('db', 'web', 'mail');
  arm('db', 11);
  arm('web', 12);
  arm('mail', 13, 2_360);
  link.flush();
  link.flush();
  expect(sent).toMatchObject([
    { kind: 'renew', requestId: 4, subjects: Object.entries({ db: 5, web: 5 }) },
    { kind: 'renew', downByMs: 2_360, subjects: [['mail', 5]] },
  ]);
  for (const requestId of [1, 4, 4, 99]) link.receive({ kind: 'renewed', requestId, refused: [] });
  expect(events).toEqual([
    { kind: 'armed', group: 'db', epoch: 5, requestId: 11 },
    { kind: 'armed', group: 'web', epoch: 5, requestId: 12 },
  ]);
});

it.each([
  { kind: 'refused', requestId: 2, reason: 'an older epoch is being torn down' },
  { kind: 'renewed', requestId: 2, refused: ['db'] },
] as const)(
  'a refusal ($kind) arms no lease, and the next message has the whole list',
  (answer) => {
    const { link, arm, sent, events } = aLink('db');
    arm('db', 11);
    link.flush();
    link.receive(answer);
    arm('db', 12);
    link.flush();
    expect(events).toEqual([]);
    expect(sent.map(({ kind }) => kind)).toEqual(['renew', 'arm']);
  },
);

it('the list is sent again only when it has changed, or when the guardian is new', () => {
  const { link, devices, sent } = aLink('db');
  const update = () => link.perform({ kind: 'update-teardown', group: 'db', epoch: 5 });
  update();
  expect(sent).toEqual([]);
  devices.push('d0');
  update();
  update();
  expect(sent).toMatchObject([{ kind: 'arm', serveUntilMs: 300, teardown: [{ device: 'd0' }] }]);
  link.restarted();
  link.perform({ kind: 'disarm', group: 'db', epoch: 5 });
  link.restarted();
  expect(sent.map(({ kind }) => kind)).toEqual(['arm', 'arm', 'disarm']);
});

it('a new guardian gets the deadlines of the common lease, and its refusal ends that lease', () => {
  const { link, sent, events } = aLink('db');
  const renewal = { kind: 'arm-common', number: 3, serveUntilMs: 400, downByMs: 460 } as const;
  link.perform({ ...renewal, requestId: 1, subjects: [['db', 5]] });
  link.perform({ ...renewal, requestId: 2, serveUntilMs: 500, downByMs: 560 });
  link.restarted();
  expect(sent).toMatchObject([
    { kind: 'renew-common', subjects: [['db', 5]] },
    { kind: 'renew-common', requestId: 3 },
    { kind: 'arm', group: 'db', serveUntilMs: 500, downByMs: 560 },
  ]);
  link.receive({ kind: 'refused', requestId: 3, reason: 'it knows no common lease' });
  expect(events).toEqual([{ kind: 'common-armed', number: 3, requestId: 2, isRefused: true }]);
});

it('a group that has left the common lease keeps the deadlines that it had', () => {
  const { link, sent } = aLink('db');
  const renewal = { kind: 'arm-common', number: 3, serveUntilMs: 400, downByMs: 460 } as const;
  link.perform({ ...renewal, requestId: 1, subjects: [['db', 5]] });
  link.perform({ kind: 'leave-common', group: 'db', epoch: 5 });
  link.perform({ ...renewal, requestId: 2, serveUntilMs: 500, downByMs: 560 });
  link.restarted();
  expect(sent[1]).toEqual({ kind: 'leave-common', group: 'db' });
  expect(sent.at(-1)).toMatchObject({ kind: 'arm', serveUntilMs: 400, downByMs: 460 });
});

it('the guardian learns the stop timeout of a command, and whether a fence makes its resource harmless', () => {
  const step = { kind: 'run-command', argv: ['stop'], environment: [] };
  const agent = { teardown: () => [step] } as unknown as ResourceAgent;
  const sent: ToGuardian[] = [];
  const link = new GuardianLink({
    agents: new Map(['floating-ip', 'application'].map((type) => [type, agent])),
    guardian: { send: (message) => sent.push(message) },
    secret: () => 'the secret',
    post: () => {},
  });
  const context = contextOf(aNode(), { ...firstState(groupNamed('db', [])), epoch: 5 });
  link.perform({ kind: 'guard', context, publishTo: [] });
  link.perform({ kind: 'arm', group: 'db', epoch: 5, serveUntilMs: 1, downByMs: 2, requestId: 1 });
  expect(sent.flatMap((one) => (one.kind === 'arm' ? one.teardown : []))).toEqual([
    { ...step, timeoutMs: 2_000 },
    { ...step, timeoutMs: 2_000, isFenced: true },
  ]);
});
