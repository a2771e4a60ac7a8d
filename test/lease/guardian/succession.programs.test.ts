/** Two guardians and a real socket. Whatever breaks, a group is guarded or torn down. */
import { once } from 'node:events';
import { rmSync, statSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { Guardian } from '../../../src/lease/guardian/guardian.ts';
import { writeLeftOver } from '../../../src/lease/guardian/left-over.ts';
import type { RegisteredGroup } from '../../../src/lease/guardian/messages.ts';
import { inheritGroups, offerGroups } from '../../../src/lease/guardian/succession.ts';
import { monotonicClock as clock } from '../../../src/linux/clock.ts';
import { isAlive } from '../../linux/support/alive.ts';
import { scratch, suiteScratch } from '../../tools/scratch.ts';
import { until } from '../../tools/until.ts';
import { destroy, GuardianProcess, killing, startVictim } from './support/guardian-process.ts';

const directory = suiteScratch('holdfast-succession-');
const path = join(directory, 'next');
const nothing = async () => {};

function aGuardian() {
  const proven: string[] = [];
  const guardian = new Guardian({
    clusterId: 'c',
    clock,
    undo: nothing,
    tell: nothing,
    log: nothing,
    filter: {
      suspend: async () => {},
      open: async () => true,
      block: nothing,
      forget: nothing,
    },
    hasAddress: async () => false,
    publish: async ({ group }) => void proven.push(group),
  });
  return { guardian, proven };
}

function registered(group: string): RegisteredGroup {
  const ends = { serveUntilMs: clock.now() + 600_000, downByMs: clock.now() + 601_000 };
  const lists = { addresses: [], teardown: [], publishTo: [] };
  return { kind: 'register', group, epoch: 1, secret: 's', ...ends, ...lists };
}

test('the next guardian gets the groups with a handover, and the old one tears the others down', async () => {
  const [old, next] = [aGuardian(), aGuardian()];
  const kept = { ...registered('kept'), handover: 'text' };
  await old.guardian.receive(kept, registered('other'));
  expect(old.guardian.keepForNextDaemon()).toBe(true);
  const { promise, resolve: listening } = Promise.withResolvers<void>();
  const offer = { path, clock, listening, found: nothing, isOvertaken: () => false };
  const offered = offerGroups(old.guardian, offer);
  await promise;
  expect(statSync(path).mode & 0o777).toBe(0o600);
  await inheritGroups(next.guardian, path, nothing);
  await offered;
  await old.guardian.tearDownAll();
  expect(next.guardian.groups).toMatchObject([kept]);
  expect(next.guardian.groups[0]?.staysUntilMs).toBeLessThan(clock.now() + 40_000);
  expect([old.proven, next.proven]).toEqual([['other'], []]);
});

test('a guardian whose socket is removed, as by `systemctl stop`, tears its groups down', async () => {
  const { guardian, proven } = aGuardian();
  await guardian.receive({ ...registered('kept'), handover: 'text' });
  guardian.keepForNextDaemon();
  const listening = () => rmSync(path);
  await offerGroups(guardian, { path, clock, listening, found: nothing, isOvertaken: () => false });
  await until(() => proven.includes('kept'));
});

test.each([
  ['is not confirmed is torn down', '', ['g']],
  ['comes with an unknown message is left to the old guardian', '{"kind":"later"}\n', []],
])('a group that %s', async (_, more, tornDown) => {
  const server = createServer((socket) =>
    socket.resume().end(`${JSON.stringify(registered('g'))}\n${more}\n`),
  );
  await once(server.listen(path), 'listening');
  const { guardian, proven } = aGuardian();
  await inheritGroups(guardian, path, nothing);
  await once(server.close(), 'close');
  expect(guardian.groups).toEqual([]);
  await guardian.tearDownAll();
  expect(proven).toEqual(tornDown);
});

async function aProcess(environment = {}): Promise<GuardianProcess> {
  const started = await GuardianProcess.start({ socketPath: path, environment });
  onTestFinished(() => started.destroy());
  return started;
}

async function aProcessWithAHandover(environment = {}): Promise<GuardianProcess> {
  const old = await aProcess(environment);
  old.grant({ handover: 'text' });
  await old.registered(1);
  return old;
}

test('a guardian that offers its group in time keeps it for the next one', async () => {
  const old = await aProcessWithAHandover();
  old.closePipe();
  await until(() => old.has({ kind: 'staying' }), { what: 'the old guardian stays' });
  const next = await aProcess();
  await old.ended;
  expect(next.heard).toMatchObject([{ kind: 'ready', inherited: [{ group: 'db' }] }]);
  expect(old.errors).not.toContain('tearing down');
});

test('a guardian that was stopped during its wait is continued, and hands its group over', async () => {
  const environment = { RUNTIME_DIRECTORY: directory };
  const old = await aProcessWithAHandover(environment);
  old.closePipe();
  await until(() => old.has({ kind: 'staying' }), { what: 'the old guardian stays' });
  process.kill(old.pid, 'SIGSTOP');
  const next = await aProcess(environment);
  expect(next.heard).toMatchObject([{ kind: 'ready', inherited: [{ group: 'db' }] }]);
});

test.each([
  ['hangs is killed, and its group is torn down', false, false],
  ['sends an unknown message keeps its group', true, true],
])('a waiting guardian that %s', async (_, answers, livesOn) => {
  const [old, application] = [await startVictim(), await startVictim()];
  onTestFinished(async () => void (await Promise.all([old, application].map(destroy))));
  const server = createServer((socket) => {
    socket.resume();
    if (answers) socket.end('{"kind":"later"}\n\n');
  });
  rmSync(path, { force: true });
  await once(server.listen(path), 'listening');
  onTestFinished(() => void server.close());
  const runtime = scratch('holdfast-hung-guardian-');
  writeLeftOver(join(runtime, 'left-over.json'), {
    clusterId: 'c',
    guardian: old.mark,
    groups: [{ group: 'db', epoch: 7, teardown: [killing(application)] }],
    isStaying: true,
  });
  await aProcess({ RUNTIME_DIRECTORY: runtime });
  expect([isAlive(old.mark.pid), isAlive(application.mark.pid)]).toEqual([livesOn, livesOn]);
});

test('a guardian that the next one has overtaken tears its group down', async () => {
  const old = await aProcessWithAHandover();
  process.kill(old.pid, 'SIGSTOP');
  old.closePipe();
  const next = await aProcess();
  expect(next.heard).toMatchObject([{ kind: 'ready', inherited: [] }]);
  process.kill(old.pid, 'SIGCONT');
  // The wait is shorter than the 35 s after which any guardian gives up.
  await until(() => old.has({ kind: 'torn-down' }), { what: 'the teardown' });
  expect(old.heard).toContainEqual({ kind: 'torn-down', group: 'db', epoch: 7, failures: [] });
});
