import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { request } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { Client } from '../../../src/operator/cli/client.ts';
import { assetAt } from '../../../src/operator/dashboard/assets.ts';
import { LinkEntrance } from '../../../src/operator/dashboard/entrance.ts';
import { Dashboard } from '../../../src/operator/dashboard/server.ts';
import { createOperatorServer, type OperatorServer } from '../../../src/operator/server/server.ts';
import { until } from '../../tools/until.ts';
import { FakeDaemon } from '../server/fake-daemon.ts';

let directory = '';
let daemon = new FakeDaemon();
let server: OperatorServer | null = null;
let dashboard: Dashboard | null = null;
let link = new URL('http://127.0.0.1');

beforeEach(async () => {
  directory = mkdtempSync(join(tmpdir(), 'holdfast-dashboard-'));
  const socketPath = join(directory, 'holdfast.sock');
  daemon = new FakeDaemon();
  server = createOperatorServer({ daemon, socketPath });
  await server.start();
  const entrance = new LinkEntrance('ada', 'define');
  dashboard = new Dashboard({
    connect: (author) => new Client(socketPath, author?.reason, author?.name),
    entrance,
    port: 0,
    dataDirectory: null,
    log: console.error,
  });
  link = new URL(`http://127.0.0.1:${await dashboard.start()}/?token=${entrance.token}`);
});

afterEach(async () => {
  await dashboard?.stop();
  await server?.stop();
  rmSync(directory, { recursive: true, force: true });
});

type Reply = {
  readonly status: number;
  readonly headers: Readonly<Record<string, string | readonly string[] | undefined>>;
  readonly text: string;
};

function ask(
  path: string,
  options: { method?: string; headers?: Record<string, string>; body?: string } = {},
): Promise<Reply> {
  const { method = 'GET', headers = {}, body } = options;
  return new Promise((resolve, reject) => {
    const outgoing = request(
      { host: '127.0.0.1', port: link.port, path, method, headers, agent: false },
      (response) => {
        let text = '';
        response.setEncoding('utf8').on('data', (chunk: string) => {
          text += chunk;
        });
        response.on('end', () =>
          resolve({ status: response.statusCode ?? 0, headers: response.headers, text }),
        );
      },
    );
    outgoing.on('error', reject);
    outgoing.end(body);
  });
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
    const options = { host: '127.0.0.1', port: link.port, path: '/v1/events', agent: false };
    let text = '';
    const outgoing = request(
      { ...options, headers: { authorization: await session() } },
      (response) => {
        response.setEncoding('utf8').on('data', (chunk: string) => {
          text += chunk;
        });
        response.on('error', () => undefined);
      },
    );
    outgoing.on('error', () => undefined).end();
    await until(() => text.includes(': holdfast events'));
    await vi.waitFor(() => {
      daemon.emit({ kind: 'leader', leader: 'node1', term: 9 });
      expect(text).toContain('"term":9');
    }, 15_000);
    outgoing.destroy();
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

describe('the files', () => {
  it('of the page are given out without their types', () => {
    expect(assetAt('/')?.type).toContain('text/html');
    const main = assetAt('/operator/dashboard/page/main.ts');
    expect(main?.type).toContain('text/javascript');
    expect(main?.body).not.toContain('import type');
    expect(() => new Function(main?.body.replace(/^import .*$/gm, '') ?? '')).not.toThrow();
  });

  it('that it imports are all there', () => {
    const seen = new Set<string>();
    const follow = (path: string): void => {
      if (seen.has(path)) return;
      seen.add(path);
      const asset = assetAt(path);
      expect(asset, path).not.toBeNull();
      for (const [, target = ''] of asset?.body.matchAll(/from '(\.[^']+)'/g) ?? []) {
        follow(new URL(target, `http://x${path}`).pathname);
      }
    };
    follow('/operator/dashboard/page/main.ts');
    expect(seen.size).toBeGreaterThan(10);
  });

  it.each([
    '/operator/dashboard/server.ts',
    '/operator/dashboard/page/../server.ts',
    '/operator/dashboard/page/%2e%2e/server.ts',
    '/operator/server/server.ts',
    '/main.ts',
    '/../package.json',
    '/operator/dashboard/page/tsconfig.json',
    '/operator/dashboard/page/missing.ts',
  ])('%s is nobody’s business', (path) => {
    expect(assetAt(path)).toBeNull();
  });

  it('name nothing from elsewhere', () => {
    for (const name of ['index.html', 'style.css', 'wiring.css']) {
      const file = new URL(`../../../src/operator/dashboard/page/${name}`, import.meta.url);
      expect(readFileSync(file, 'utf8')).not.toMatch(/https?:\/\/|url\(/);
    }
  });
});
