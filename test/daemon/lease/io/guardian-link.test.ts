/** The guardian gets each teardown list once, and a new guardian gets the right deadlines. */
import { expect, it } from 'vitest';
import { firstState } from '../../../../src/cluster/state.ts';
import { hashOfSecret } from '../../../../src/cluster/teardown-hash.ts';
import type { NodeEvent } from '../../../../src/daemon/events.ts';
import { GuardianLink } from '../../../../src/daemon/lease/io/guardian-link.ts';
import { contextOf } from '../../../../src/daemon/owner/group-context.ts';
import type { ToGuardian } from '../../../../src/lease/guardian/messages.ts';
import { isVital, timeOf } from '../../../../src/lease/guardian/undo-steps.ts';
import type { ResourceAgent } from '../../../../src/resources/agent.ts';
import { resource } from '../../../owner/a-run.ts';
import { groupNamed } from '../../a-group.ts';
import { aNode } from '../../a-node.ts';

/** Each group is registered in epoch 5. */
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
  const renew = (downByMs: number, ...names: string[]) => {
    const subjects = names.map((name) => [name, 5] as const);
    link.perform({ kind: 'renew', requestId: 1, serveUntilMs: downByMs - 60, downByMs, subjects });
  };
  for (const group of groups) {
    const context = contextOf(aNode(), { ...firstState(groupNamed(group, [])), epoch: 5 });
    link.perform({ kind: 'guard', context, publishTo: [] });
  }
  return {
    link,
    renew,
    devices,
    sent,
    events,
    first: { sent: sent.splice(0), events: events.splice(0) },
  };
}

it('the guardian gets the secret, and the driver only its hash', () => {
  const { sent, events } = aLink('db').first;
  expect(sent).toMatchObject([{ kind: 'register', secret: 'the secret' }]);
  expect(events).toEqual([
    { kind: 'guarded', group: 'db', epoch: 5, secretHash: hashOfSecret('the secret') },
  ]);
});

it('a renewal names the groups to the guardian, and no volume', () => {
  const { renew, sent } = aLink('db', 'web');
  renew(360, 'db', 'a-volume', 'web');
  expect(sent).toMatchObject([{ kind: 'renew', subjects: Object.entries({ db: 5, web: 5 }) }]);
});

it('the driver hears of a refused group, and the guardian gets its list again', () => {
  const { link, sent, events } = aLink('db', 'web');
  const answer = { kind: 'renewed', requestId: 2, refused: ['db'] } as const;
  link.receive(answer);
  expect(events).toEqual([answer]);
  expect(sent).toMatchObject([{ kind: 'register', group: 'db' }]);
});

it('the list is sent again only when it has changed, or when the guardian is new', () => {
  const { link, devices, sent } = aLink('db');
  const update = () => link.perform({ kind: 'update-teardown', group: 'db', epoch: 5 });
  update();
  expect(sent).toEqual([]);
  devices.push('d0');
  update();
  update();
  expect(sent).toMatchObject([{ kind: 'register', teardown: [{ device: 'd0' }] }]);
  link.restarted();
  link.perform({ kind: 'unregister', group: 'db', epoch: 5 });
  link.restarted();
  expect(sent.map(({ kind }) => kind)).toEqual(['register', 'register', 'unregister']);
});

it('a new guardian gets for each group its last grant, or its grace', () => {
  const { link, renew, sent } = aLink('covered', 'left-out', 'frozen');
  renew(460, 'covered', 'left-out', 'frozen');
  renew(560, 'covered');
  link.perform({ kind: 'frozen', group: 'frozen', epoch: 5, downByMs: 3_000 });
  link.restarted();
  expect(sent.slice(-3)).toMatchObject([
    { kind: 'register', serveUntilMs: 500, downByMs: 560 },
    { kind: 'register', serveUntilMs: 400, downByMs: 460 },
    { kind: 'register', serveUntilMs: 0, downByMs: 3_000 },
  ]);
});

it('a new guardian gets a grace that awaits the thaw, whatever was renewed since', () => {
  const { link, renew, sent } = aLink('db');
  link.perform({ kind: 'frozen', group: 'db', epoch: 5, downByMs: 3_000, awaitsThaw: true });
  renew(560, 'db');
  link.restarted();
  expect(sent.at(-1)).toMatchObject({ kind: 'register', downByMs: 560, graceEndMs: 3_000 });
  link.perform({ kind: 'thawed', group: 'db', epoch: 5 });
  link.restarted();
  expect(sent.slice(-2)).toMatchObject([{ kind: 'thawed' }, { kind: 'register', downByMs: 560 }]);
  expect(sent.at(-1)).not.toHaveProperty('graceEndMs');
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
  expect(
    sent.flatMap((guardian) => (guardian.kind === 'register' ? guardian.teardown : [])),
  ).toEqual([
    { ...step, timeoutMs: 2_000 },
    { ...step, timeoutMs: 2_000, isFenced: true },
  ]);
});

it('the guardian resets no machine for an optional resource, and waits only for an optional address', () => {
  const agent = { teardown: () => [{ kind: 'run-command' }] } as unknown as ResourceAgent;
  const sent: ToGuardian[] = [];
  const link = new GuardianLink({
    agents: new Map(['steps', 'ocf', 'floating-ip'].map((type) => [type, agent])),
    guardian: { send: (message) => sent.push(message) },
    secret: () => 'the secret',
    post: () => {},
  });
  const context = contextOf(aNode(), firstState(groupNamed('db', [])));
  const resources = context.resources.slice(0, 1).flatMap((any) => [
    { ...any, name: 'optional', type: 'steps', critical: false as const },
    { ...any, name: 'critical', type: 'steps' },
    { ...any, name: 'agent', type: 'ocf', critical: false as const },
    { ...any, name: 'spare', type: 'floating-ip', critical: false as const },
  ]);
  link.perform({ kind: 'guard', context: { ...context, resources }, publishTo: [] });
  const steps = sent.flatMap((message) => (message.kind === 'register' ? message.teardown : []));
  expect(steps.map(isVital)).toEqual([false, false, true, false]);
  expect(steps.map(({ isOptional }) => isOptional === true)).toEqual([false, true, false, true]);
});

it('the stop command of an optional resource holds the storage only for a short time', () => {
  const agent = { teardown: () => [{ kind: 'run-command' }] } as unknown as ResourceAgent;
  const sent: ToGuardian[] = [];
  const link = new GuardianLink({
    agents: new Map([['steps', agent]]),
    guardian: { send: (message) => sent.push(message) },
    secret: () => 'the secret',
    post: () => {},
  });
  const context = contextOf(aNode(), firstState(groupNamed('db', [])));
  const optional = { critical: false, stopTimeoutMs: 40_000 } as const;
  const resources = [
    resource('lun', 'disk', []),
    { ...resource('on-storage', 'steps', ['lun']), ...optional },
    { ...resource('beside', 'steps', []), ...optional },
  ];
  link.perform({ kind: 'guard', context: { ...context, resources }, publishTo: [] });
  const steps = sent.flatMap((message) => (message.kind === 'register' ? message.teardown : []));
  expect(steps.map(timeOf)).toEqual([5_000, 40_000]);
});

it('a new guardian repeats the teardown of an inherited group, until one has finished it', () => {
  const { link, sent } = aLink();
  const old = { group: 'old', epoch: 3 };
  const lists = { addresses: [], teardown: [], publishTo: [], secret: 'an old secret' };
  const list = { kind: 'register', ...old, serveUntilMs: 1, downByMs: 2, ...lists } as const;
  link.receive({ kind: 'ready', pid: 2, inherited: [list] });
  link.announceInherited('node1');
  expect(sent.splice(0)).toEqual([{ kind: 'tear-down', ...old }]);
  link.restarted();
  expect(sent.splice(0)).toEqual([list, { kind: 'tear-down', ...old }]);
  link.receive({ kind: 'torn-down', ...old, failures: [] });
  link.restarted();
  expect(sent).toEqual([]);
});
