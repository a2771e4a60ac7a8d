import { join } from 'node:path';
import { text as readAll } from 'node:stream/consumers';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { LinkEntrance } from '../../src/dashboard/entrance.ts';
import { Dashboard } from '../../src/dashboard/server.ts';
import { Client } from '../../src/operator/api/client.ts';
import { createOperatorServer, type OperatorServer } from '../../src/operator/server/server.ts';
import { FakeDaemon } from '../operator/server/fake-daemon.ts';
import { respond, watchEvents } from '../operator/server/unix-client.ts';
import { scratch } from '../tools/scratch.ts';
import { until } from '../tools/until.ts';

let directory = '';
let daemon = new FakeDaemon();
let server: OperatorServer | null = null;
let dashboard: Dashboard | null = null;
let link = new URL('http://127.0.0.1');

beforeEach(async () => {
  directory = scratch('holdfast-dashboard-');
  const socketPath = join(directory, 'holdfast.sock');
  daemon = new FakeDaemon();
  server = createOperatorServer({ daemon, socketPath });
  await server.start();
  const entrance = new LinkEntrance('ada', 'define');
  dashboard = new Dashboard({
    connect: (author) => new Client(socketPath, author?.reason, author?.name),
    entrance,
    port: 0,
    log: console.error,
  });
  link = new URL(`http://127.0.0.1:${await dashboard.start()}/?token=${entrance.token}`);
});

afterEach(async () => {
  await dashboard?.stop();
  await server?.stop();
});

type Reply = {
  readonly status: number;
  readonly headers: Readonly<Record<string, string | readonly string[] | undefined>>;
  readonly text: string;
};

async function ask(
  path: string,
  options: { method?: string; headers?: Record<string, string>; body?: string } = {},
): Promise<Reply> {
  const { method = 'GET', headers = {}, body } = options;
  const target = { host: '127.0.0.1', port: link.port, path, method, headers };
  const response = await respond(target, body);
  const text = await readAll(response);
  return { status: response.statusCode ?? 0, headers: response.headers, text };
}

function signIn(token = link.searchParams.get('token')): Promise<Reply> {
  const headers = { origin: link.origin, 'content-type': 'application/json' };
  return ask('/sign-in', { method: 'POST', headers, body: JSON.stringify({ token }) });
}

const session = async () => `Bearer ${JSON.parse((await signIn()).text).data}`;

it('a target that is no URL is refused, and the dashboard goes on', async () => {
  expect((await ask('//')).status).toBe(401);
  expect((await ask('//', { headers: { authorization: await session() } })).status).toBe(404);
});

describe('whoever has the link', () => {
  it('is let in without a cookie, which other ports would get too', async () => {
    const { status, headers } = await signIn();
    expect(status).toBe(200);
    expect(headers['set-cookie']).toBeUndefined();
    const page = await ask(`/${link.search}`);
    expect(page).toMatchObject({ status: 200 });
    expect(page.text).toContain('<h1>Holdfast</h1>');
    expect(page.headers['content-security-policy']).toContain("default-src 'none'");
  });

  it('asks the daemon, and orders with name and reason', async () => {
    const headers = { authorization: await session() };
    expect((await ask('/v1/status', { headers })).text).toContain('"clusterId":"lab"');
    const order = {
      ...headers,
      origin: `http://127.0.0.1:${link.port}`,
      'content-type': 'application/json',
      'x-holdfast-reason': 'a%20fan',
    };
    const path = '/v1/groups/ledger/move';
    const moved = await ask(path, { method: 'POST', headers: order, body: '{"to":"node1"}' });
    expect(moved.status).toBe(200);
    const uid = process.getuid?.();
    expect(daemon.asked.at(-1)).toEqual([
      'move',
      { group: 'ledger', to: 'node1', locationPreferenceMs: 8 * 3_600_000 },
      `ada (uid ${uid}), because a fan`,
    ]);
  });

  it('follows the events', async () => {
    const headers = { authorization: await session() };
    const { text, close } = await watchEvents({ host: '127.0.0.1', port: link.port, headers });
    await until(() => text().includes(': holdfast events'));
    await vi.waitFor(() => {
      daemon.emit({ kind: 'leader', leader: 'node1', term: 9 });
      expect(text()).toContain('"term":9');
    }, 15_000);
    close();
  });

  it('is told when no daemon answers', async () => {
    const headers = { authorization: await session() };
    await server?.stop();
    const { status, text } = await ask('/v1/status', { headers });
    expect(status).toBe(502);
    expect(text).toContain('DAEMON_UNREACHABLE');
  });
});

describe('a link that a browser has followed', () => {
  it('lets that browser in again, and no other one', async () => {
    const headers = { authorization: await session() };
    expect(await signIn()).toMatchObject({ status: 401 });
    expect(await ask('/v1/status', { headers })).toMatchObject({ status: 200 });
    const authorization = `Bearer ${link.searchParams.get('token')}`;
    expect(await ask('/v1/status', { headers: { authorization } })).toMatchObject({ status: 401 });
  });
});

describe('is turned away, and nothing is done:', () => {
  const path = '/v1/groups/ledger/move';

  it.each<readonly [string, () => Promise<Reply>]>([
    ['nobody in particular', () => ask('/v1/status')],
    ['a wrong token', () => signIn('wrong')],
    ['a wrong session', () => ask('/v1/status', { headers: { authorization: 'Bearer wrong' } })],
    [
      'a name of a stranger that leads here',
      async () =>
        ask('/v1/status', { headers: { authorization: await session(), host: 'evil.example' } }),
    ],
    [
      'an order without a session',
      () => ask(path, { headers: { origin: link.origin }, method: 'POST', body: '{}' }),
    ],
    [
      'an order of another page',
      async () => {
        const headers = { authorization: await session(), origin: 'http://evil.example' };
        return ask(path, { method: 'POST', headers, body: '{}' });
      },
    ],
    [
      'an order of no page',
      async () =>
        ask(path, { method: 'POST', headers: { authorization: await session() }, body: '{}' }),
    ],
  ])('%s', async (_who, attempt) => {
    const { status, text } = await attempt();
    expect(`${status} ${JSON.parse(text).code}`).toMatch(
      /^(401 DASHBOARD_LINK|403 DASHBOARD_ORIGIN)$/,
    );
    expect(daemon.asked).toEqual([]);
  });
});
