/** What the link to the guardian carries from one daemon to the next. */
import { expect, it } from 'vitest';
import type { NodeEvent } from '../../../../src/daemon/events.ts';
import { GuardianLink } from '../../../../src/daemon/lease/io/guardian-link.ts';
import { contextOf } from '../../../../src/daemon/owner/group-context.ts';
import { handoverSchema } from '../../../../src/daemon/owner/handover.ts';
import type { RegisteredGroup, ToGuardian } from '../../../../src/lease/guardian/messages.ts';
import type { ResourceAgent } from '../../../../src/resources/agent.ts';
import { group, serving } from '../../../cluster/a-cluster.ts';
import { aNode } from '../../a-node.ts';

const WEB = { group: 'web', epoch: 1 } as const;
const ENDS = { serveUntilMs: 11_000, downByMs: 11_040 };
const HANDOVER = {
  node: 'n1',
  nodeNumber: 1,
  state: handoverSchema.shape.state.parse(group(serving)),
  awaitsDaemon: false,
  isExtended: true,
};

/** Its agent knows the process `pid`, and its secret is `secret`. */
function aDaemon(pid: number, secret: string, inherited: readonly RegisteredGroup[] = []) {
  const sent: ToGuardian[] = [];
  const events: NodeEvent[] = [];
  const agent: Partial<ResourceAgent> = {
    teardown: () => [{ kind: 'kill-process-group', pid, startTicks: 1 }],
    note: () => ({ pid }),
    freezeSteps: () => [{ kind: 'freeze-cgroup', path: secret }],
  };
  const link = new GuardianLink({
    agents: new Map([['application', agent as ResourceAgent]]),
    guardian: { send: (message) => sent.push(message) },
    secret: () => secret,
    post: (event) => events.push(event),
  });
  link.receive({ kind: 'ready', pid: 1, inherited });
  const guard = (epoch: number) => {
    const context = contextOf(aNode(), { ...group(serving), epoch });
    link.perform({ kind: 'guard', context, publishTo: [`told to ${secret}`] });
    link.perform({ kind: 'renew', requestId: 1, ...ENDS, subjects: [['web', epoch]] });
  };
  const lastRegister = () =>
    sent.findLast((guardian) => guardian.kind === 'register') ?? expect.fail('no register');
  return { agent, link, sent, events, guard, lastRegister };
}

function leftWithTheGuardian(): RegisteredGroup {
  const { link, guard, lastRegister } = aDaemon(4711, 'old');
  guard(1);
  link.perform({ kind: 'handover', ...WEB, handover: HANDOVER });
  return lastRegister();
}

const aNewDaemon = (changes: Partial<RegisteredGroup> = {}) =>
  aDaemon(99, 'new', [{ ...leftWithTheGuardian(), ...changes }]);

it('the new daemon gets the handover, the notes of the agents, and unchanged deadlines', () => {
  const { link, events, sent } = aNewDaemon();
  link.announceInherited('n1');
  expect(events).toEqual([{ kind: 'inherited', handover: HANDOVER, ...ENDS }]);
  expect([link.noteOf('web', 'app'), sent]).toEqual([{ pid: 4711 }, []]);
});

it.each([
  ['belongs to a node with another name', 'n2', {}],
  ['is of an unknown format', 'n1', { handover: '{"handover":{"node":"n1"},"notes":{}}' }],
  ['is no JSON', 'n1', { handover: 'text' }],
])('the guardian tears a group down whose handover %s', (_, node, changes) => {
  const { link, events, sent } = aNewDaemon(changes);
  link.announceInherited(node);
  expect([events, sent]).toEqual([[], [{ kind: 'tear-down', ...WEB }]]);
});

it('an inherited group keeps its secret for good, and its teardown list until it is adopted', () => {
  const { link, guard, lastRegister } = aNewDaemon();
  guard(1);
  link.perform({ kind: 'update-teardown', ...WEB });
  expect(lastRegister()).toEqual(leftWithTheGuardian());
  link.perform({ kind: 'handover', ...WEB, handover: null });
  expect(lastRegister()).toMatchObject({ secret: 'old', teardown: [{ pid: 99 }] });
  expect(lastRegister().handover).toBeUndefined();
});

it('the next epoch gets nothing of an inherited one, whose secret may be public', () => {
  const { guard, lastRegister } = aNewDaemon();
  guard(2);
  expect(lastRegister()).toMatchObject({ epoch: 2, secret: 'new', teardown: [{ pid: 99 }] });
  expect(lastRegister().handover).toBeUndefined();
});

it('a restarted guardian gets no handover for a group whose adoption has failed', () => {
  const { link, guard, lastRegister } = aNewDaemon();
  guard(1);
  link.perform({ kind: 'tear-down', ...WEB });
  link.restarted();
  expect(lastRegister().handover).toBeUndefined();
});

const FREEZE = { steps: [{ kind: 'freeze-cgroup', path: 'old' }], forMs: 600_000 } as const;

it('the guardian knows how to freeze a group only while its handover says so', () => {
  const { link, guard, lastRegister } = aDaemon(4711, 'old');
  guard(1);
  link.perform({ kind: 'handover', ...WEB, handover: HANDOVER, freezes: 'behind-fence' });
  expect(lastRegister().freeze).toEqual(FREEZE);
  link.perform({ kind: 'handover', ...WEB, handover: null });
  expect(lastRegister().freeze).toBeUndefined();
});

it.each([
  ['behind-fence', true],
  ['completely', false],
] as const)('whether the guardian freezes %s what is no process: %s', (freezes, expected) => {
  const { agent, link, guard, lastRegister } = aDaemon(4711, 'old');
  agent.freezeSteps = () => [];
  guard(1);
  link.perform({ kind: 'handover', ...WEB, handover: HANDOVER, freezes });
  expect('freeze' in lastRegister()).toBe(expected);
});

it.each([
  ['application', true],
  ['ocf', false],
  ['power-fence', false],
])('whether the guardian can freeze a group with a further %s: %s', (type, expected) => {
  const { link, events } = aDaemon(4711, 'old');
  const context = contextOf(aNode(), group(serving));
  const further = context.resources
    .slice(-1)
    .map((resource) => ({ ...resource, name: 'more', type }));
  const resources = [...context.resources, ...further];
  link.perform({ kind: 'guard', context: { ...context, resources }, publishTo: [] });
  expect(events.map((event) => 'canFreeze' in event)).toEqual([expected]);
});

it.each([true, false])('a lapse tells the driver if the freeze is gone: %s', (isGone) => {
  const { agent, link, guard, events } = aDaemon(4711, 'old');
  guard(1);
  link.perform({ kind: 'handover', ...WEB, handover: HANDOVER, freezes: 'behind-fence' });
  if (isGone) agent.freezeSteps = () => null;
  link.perform({ kind: 'frozen', ...WEB, downByMs: 600_000, awaitsThaw: true });
  expect(events.slice(1)).toEqual(isGone ? [{ kind: 'unfreezable', ...WEB }] : []);
});

it('a group in its grace is inherited without a lease, even if a renewal has reached it', () => {
  const { link, events } = aNewDaemon({ freeze: FREEZE, graceEndMs: 600_000 });
  link.announceInherited('n1');
  expect(events).toMatchObject([{ serveUntilMs: 0, canFreeze: true }]);
});

it('a new guardian repeats the freeze of an inherited group, until that group thaws', () => {
  const { link, sent, guard, lastRegister } = aNewDaemon({ freeze: FREEZE });
  const afterRestart = () => {
    sent.length = 0;
    link.restarted();
    return sent.map(({ kind }) => kind);
  };
  guard(1);
  link.perform({ kind: 'freeze', ...WEB });
  link.perform({ kind: 'frozen', ...WEB, downByMs: 600_000, awaitsThaw: true });
  expect(afterRestart()).toEqual(['register', 'freeze', 'frozen']);
  link.perform({ kind: 'thawed', ...WEB });
  expect(afterRestart()).toEqual(['register']);
  expect([lastRegister().freeze, lastRegister().handover]).toEqual([FREEZE, undefined]);
});
