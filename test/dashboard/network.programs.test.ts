/** Attacks on the dashboard from the network: by strangers, and by accounts that want more than their role. */
import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { chmodSync, copyFileSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, describe, expect, it, vi } from 'vitest';
import { certificateFor } from '../../src/dashboard/certificate.ts';
import { GuessLimit } from '../../src/dashboard/guess-limit.ts';
import { ROLES } from '../../src/dashboard/page/roles.ts';
import { hashPassword } from '../../src/dashboard/password.ts';
import { SharedDaemon } from '../../src/dashboard/shared-daemon.ts';
import { sourceOf } from '../../src/linux/network/source.ts';
import { loadOrCreateIdentity } from '../../src/mesh/identity.ts';
import { ROUTES } from '../../src/operator/server/routes.ts';
import { QUORATE } from '../operator/server/fake-daemon.ts';
import { HISTORY } from '../operator/server/fake-history.ts';
import { until } from '../tools/until.ts';
import { aDashboard, PASSWORD } from './a-dashboard.ts';

let the: Awaited<ReturnType<typeof aDashboard>>;
let session = '';
const ADA = { name: 'ada', password: PASSWORD };
const MOVE = '/v1/groups/ledger/move';
const signIn = async (): Promise<string> =>
  JSON.parse((await the.ask('', '/sign-in', ADA)).text).data;
const statusOf = async (...asked: Parameters<typeof the.ask>) => (await the.ask(...asked)).status;
const standby = (subject: object) => ({ subject, mode: 'standby' });
const maintain = (subject: object) => ({ subject, mode: 'maintenance' });
const fileOf = (name: string, more = '') => ({
  text: `groups: [{name: ${name}, resources: []}]\n${more}`,
  dryRun: false,
  yes: true,
});

beforeAll(async () => {
  the = await aDashboard();
  const groups = QUORATE.groups.flatMap((group) => [
    { ...group, served: false },
    { ...group, group: 'web' },
  ]);
  the.daemon.clusterStatus = {
    ...QUORATE,
    groups,
    refused: [{ key: 'ledger', code: 'X', detail: '' }],
  };
  session = await signIn();
});
beforeEach(() => {
  the.grant({ define: ['*'] });
  the.daemon.asked.length = 0;
});
afterAll(() => the.stop());

async function watch() {
  const response = await the.open(session, '/v1/events');
  const stream = { text: '', response };
  response.on('data', (chunk) => {
    stream.text += chunk;
  });
  await vi.waitFor(() => {
    the.daemon.emit({ kind: 'leader', leader: 'node1', term: 1 });
    expect(stream.text).toContain('leader');
  }, 15_000);
  return stream;
}

describe('a stranger', () => {
  it('reaches no route of the daemon', async () => {
    for (const { method, path } of [...ROUTES, { method: 'GET', path: '/v1/events' }]) {
      expect(
        await statusOf('forged', path.replace(/\{.*\}/, 'ledger'), undefined, { method }),
      ).toBe(401);
    }
    expect(the.daemon.asked).toEqual([]);
  });

  it('does not learn which names exist, and leaves a line in the journal', async () => {
    const wrong = await the.ask('', '/sign-in', { ...ADA, password: 'wrong' });
    expect(wrong.status).toBe(401);
    expect(await the.ask('', '/sign-in', { ...ADA, name: 'x\nforged line' })).toEqual(wrong);
    expect(the.world.journal.slice(-2)).toEqual([
      'sign-in refused for ada from 127.0.0.1',
      'sign-in refused for an unknown name from 127.0.0.1',
    ]);
  });

  it('gets at most ten guesses, even in parallel', async () => {
    const from = { localAddress: '127.0.0.2' };
    const guesses = Array.from({ length: 14 }, (_, at) =>
      statusOf('', '/sign-in', { ...ADA, password: `${at}` }, from),
    );
    const statuses = await Promise.all(guesses);
    // Recent failures of other addresses count too.
    expect(statuses.filter((status) => status === 401).length).toBeLessThanOrEqual(10);
    expect(new Set(statuses)).toEqual(new Set([401, 429]));
    expect(await statusOf('', '/sign-in', ADA, from)).toBe(429);
  }, 60_000);

  it('who floods from a few networks costs few checks, and keeps no new address out', async () => {
    const limit = new GuessLimit();
    const guess = (source: string, isRight: boolean) =>
      limit.run({ name: 'ada', source, atMs: 0 }, async () => isRight);
    const flood = Array.from({ length: 1_000 }, (_, at) =>
      guess(sourceOf(at % 2 === 0 ? `192.0.2.${at % 16}` : `2001:db8:1:${at}::1`), false),
    );
    const [results, isIn] = await Promise.all([
      Promise.allSettled(flood),
      guess('192.0.2.99', true),
    ]);
    expect(results.filter(({ status }) => status === 'fulfilled')).toHaveLength(13);
    expect(isIn).toBe(true);
  });

  it('who guesses does not turn the typos of an operator into a lockout', async () => {
    const limit = new GuessLimit();
    const guess = (source: string, isRight: boolean) =>
      limit.run({ name: 'ada', source, atMs: 0 }, async () => isRight);
    for (let at = 0; at < 10; at++) await guess('bot', false);
    for (let at = 0; at < 2; at++) await guess('home', false);
    expect(await guess('home', true)).toBe(true);
    for (let at = 0; at < 3; at++) await guess('other', false);
    await expect(guess('other', true)).rejects.toThrow('TOO_MANY_REQUESTS');
  });

  it('with many addresses gets seventy guesses, and does not lock the operator out', async () => {
    const limit = new GuessLimit();
    const guess = (source: string, isRight: boolean, atMs = 0) =>
      limit.run({ name: 'ada', source, atMs }, async () => isRight);
    await guess('home', true);
    for (let at = 0; at < 70; at++) await guess(`bot${at}`, false);
    await expect(guess('new', true)).rejects.toThrow('TOO_MANY_REQUESTS');
    expect(await guess('home', true)).toBe(true);
    expect(await guess('new', true, 300_000)).toBe(true);
    expect(sourceOf('2001:db8::1')).toBe(sourceOf('2001:db8::5:6:7:8'));
    expect(sourceOf('2001:db8::1')).not.toBe(sourceOf('2001:db8:0:1::1'));
    expect(sourceOf('::ffff:10.0.0.1')).toBe('10.0.0.1');
  });

  it('cannot take all connections', async () => {
    const options = { host: '127.0.0.1', port: the.port, localAddress: '127.0.0.3' };
    const silent = Array.from({ length: 70 }, () => connect(options).on('error', () => undefined));
    await until(() => silent.filter(({ closed }) => closed).length === 6);
    expect(await statusOf(session, '/v1/user')).toBe(200);
    for (const socket of silent) socket.destroy();
  });

  it('gets nowhere with odd bodies, old TLS or paths to other files', async () => {
    for (const body of [null, { name: 'ada' }, { ...ADA, password: [PASSWORD] }, { token: '' }]) {
      expect(await statusOf('', '/sign-in', body)).toBe(400);
    }
    expect(await statusOf('', '/sign-in', 'x'.repeat(20_000))).toBe(413);
    expect(await statusOf('', '/lib/../main.ts')).toBe(401);
    await expect(the.ask('', '/', undefined, { maxVersion: 'TLSv1.2' })).rejects.toThrow(/version/);
  });

  it.each(['https://evil.example', 'https://127.0.0.1:1', 'null', ''])(
    'cannot order from the page "%s"',
    async (origin) => {
      expect(await statusOf(session, MOVE, {}, { headers: { origin } })).toBe(403);
      expect(await statusOf('', '/sign-in', ADA, { headers: { origin } })).toBe(403);
    },
  );
});

describe('an account', () => {
  it.each([
    ['look', 'ledger', '/v1/groups/ledger/why', undefined],
    ['move', 'ledger', '/v1/groups/ledger/output', undefined],
    ['move', 'ledger', MOVE, {}],
    ['move', 'ledger', '/v1/mode', standby({ kind: 'group', group: 'ledger' })],
    [
      'move',
      'ledger',
      '/v1/mode',
      standby({ kind: 'resource', group: 'ledger', resource: 'disk' }),
    ],
    ['move', '*', '/v1/mode', standby({ kind: 'node', node: 'node1' })],
    ['move', '*', '/v1/mode', standby({ kind: 'cluster' })],
    ['define', 'ledger', '/v1/mode', maintain({ kind: 'group', group: 'ledger' })],
    ['define', '*', '/v1/mode', maintain({ kind: 'node', node: 'node1' })],
    ['define', 'web', '/v1/groups/web/definition', undefined],
    ['define', 'web', '/v1/groups/web/definition', fileOf('web')],
  ] as const)('needs %s for %s at %s', async (role, group, path, body) => {
    const lower = ROLES.slice(0, ROLES.indexOf(role)).map((lowerRole) => [lowerRole, ['*']]);
    the.grant({ ...Object.fromEntries(lower), define: ['other'] });
    expect(await statusOf(session, path, body)).toBe(403);
    expect(the.daemon.asked).toEqual([]);
    the.grant({ [role]: [group] });
    expect(await the.ask(session, path, body)).toMatchObject({ status: 200 });
  });

  it.each([
    [404, '/v1/invitations', {}],
    [404, '/v1/members/node1/role', { role: 'leaving' }],
    [404, '/v1/apply', { prune: true }],
    [404, '/v1/plan/snapshot', undefined],
    [404, '/v1/groups', undefined],
    [404, '/metrics', undefined],
    [403, '/v1/groups/ledger/cleanup', {}],
    [404, '/v1/groups/web/../ledger/move', {}],
    [404, '/v1/groups/web%2f..%2fledger/move', {}],
    [400, '/v1/groups/web/move', { group: 'ledger' }],
    [400, '/v1/mode', standby({ kind: 'cluster', group: 'web' })],
    [400, '/v1/groups/web/definition', fileOf('ledger')],
    [400, '/v1/groups/web/definition', fileOf('web', 'delete: [ledger]')],
    [400, '/v1/groups/web/definition', { ...fileOf('web'), prune: true }],
  ])('gets %d for a way around its role at %s', async (status, path, body) => {
    the.grant({ define: ['web'] });
    expect(await statusOf(session, path, body)).toBe(status);
    expect(the.daemon.asked.filter(([what]) => what !== 'status')).toEqual([]);
  });

  it.each(['status', 'history?group=ledger', 'members/node1/why'])(
    'sees no other group in %s',
    async (path) => {
      expect((await the.ask(session, `/v1/${path}`)).text).toContain('ledger');
      the.grant({ look: ['web'] });
      expect(await the.ask(session, `/v1/${path}`)).toEqual({
        status: 200,
        text: expect.not.stringContaining('ledger'),
      });
    },
  );

  it('gets only its own events, without parameters, and only while it exists', async () => {
    the.grant({ look: ['web'] });
    const stream = await watch();
    const defined = { definition: { resources: [{ parameters: { command: 'hunter2' } }] } };
    for (const entry of HISTORY) the.daemon.emit({ kind: 'history', entry });
    the.daemon.emit({ kind: 'local', group: 'ledger', epoch: 1, state: 'serving', detail: '' });
    the.daemon.emit({ kind: 'history', entry: { index: 9_000, group: 'web', defined } as never });
    await until(() => stream.text.includes('"command"'));
    the.file.writeAccounts([]);
    the.daemon.emit({ kind: 'leader', leader: 'too-late', term: 2 });
    await once(stream.response, 'end');
    expect(stream.text).not.toMatch(/ledger|hunter2|too-late/);
  });

  it("cannot use up the daemon's watchers, of which there are two here", async () => {
    const streams = await Promise.all(Array.from({ length: 16 }, watch));
    expect(await statusOf(session, '/v1/events')).toBe(503);
    for (const { response } of streams) response.destroy();
  });

  it('cannot flood the daemon', async () => {
    const call = vi.fn().mockResolvedValue({});
    const shared = new SharedDaemon(() => ({ call, watch: vi.fn() }));
    const both = () => [
      shared.get('status', {}),
      shared.post('arm', {}, { name: 'ada', reason: '' }),
    ];
    await Promise.allSettled(Array.from({ length: 100 }, both).flat());
    const countOf = (wanted: string) => call.mock.calls.filter(([name]) => name === wanted).length;
    expect([countOf('status'), countOf('arm')]).toEqual([1, 60]);
  });

  it('orders under its own name only', async () => {
    await the.ask(
      session,
      MOVE,
      {},
      { headers: { 'x-holdfast-operator': 'root', 'x-holdfast-reason': 'a%20fan' } },
    );
    expect(the.daemon.asked[0]?.[2]).toMatch(/^ada@dashboard \(uid \d+\), because a fan$/);
  });

  it("reads the end of a program's output", async () => {
    const { data } = JSON.parse((await the.ask(session, '/v1/groups/ledger/output')).text);
    expect(data).toMatchObject([{ node: 'node2' }, { node: 'node1' }]);
    expect(data[0].tails).toContainEqual({ resource: 'server', text: 'ready\n' });
  });

  it('loses its session by signing out, by a new password, and after twelve hours', async () => {
    const second = await signIn();
    await the.ask(second, '/sign-out', {});
    expect(await statusOf(second, '/v1/user')).toBe(401);
    the.grant({ password: await hashPassword(PASSWORD) });
    expect(await statusOf(session, '/v1/user')).toBe(401);
    the.grant({});
    expect(await the.ask(session, '/v1/user')).toEqual({
      status: 200,
      text: expect.not.stringContaining('scrypt'),
    });
    the.world.nowMs += 12 * 3_600_000;
    expect(await statusOf(session, '/v1/user')).toBe(401);
    the.world.nowMs = 0;
  });
});

it('the settings hold no password, and count only while they are private', () => {
  expect(readFileSync(the.file.path, 'utf8')).not.toContain(PASSWORD);
  expect(() => the.grant({ password: PASSWORD })).toThrow('CONFIG_INVALID');
  chmodSync(the.file.path, 0o660);
  expect(() => the.file.read()).toThrow('DASHBOARD_SETTINGS');
  chmodSync(the.file.path, 0o600);
});

it("the certificate follows from the node's key, stays the same, and gives way to the operator's own", async () => {
  const node = { node: 'node3', dataDirectory: the.dataDirectory };
  const path = join(the.dataDirectory, 'dashboard.crt');
  expect(new X509Certificate(the.certificate.cert)).toMatchObject({
    ca: false,
    subject: expect.stringContaining(the.peerId),
  });
  expect(await certificateFor(node, undefined)).toEqual(the.certificate);
  rmSync(path);
  expect((await certificateFor(node, undefined)).key).toBe(the.certificate.key);

  const dataDirectory = join(the.dataDirectory, 'other');
  const own = {
    certificate: join(dataDirectory, 'dashboard.crt'),
    key: join(dataDirectory, 'key'),
  };
  await loadOrCreateIdentity(dataDirectory);
  copyFileSync(path, own.certificate);
  const other = await certificateFor({ node: 'node4', dataDirectory }, undefined);
  expect(readdirSync(dataDirectory)).toEqual(['dashboard.crt', 'identity.key']);
  writeFileSync(own.key, other.key);
  expect(await certificateFor(node, own)).toEqual(other);
  await expect(certificateFor(node, { ...own, certificate: path })).rejects.toThrow(
    'DASHBOARD_CERTIFICATE',
  );
});
