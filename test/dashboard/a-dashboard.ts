/** A dashboard with TLS and accounts, in front of a real operator socket and a fake daemon. */
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { type RequestOptions, request } from 'node:https';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { certificateFor } from '../../src/dashboard/certificate.ts';
import { AccountEntrance } from '../../src/dashboard/entrance.ts';
import { hashPassword } from '../../src/dashboard/password.ts';
import { Dashboard } from '../../src/dashboard/server.ts';
import type { Account } from '../../src/dashboard/settings.ts';
import { SettingsFile } from '../../src/dashboard/settings.ts';
import { loadOrCreateIdentity } from '../../src/mesh/identity.ts';
import { Client } from '../../src/operator/api/client.ts';
import { createOperatorServer } from '../../src/operator/server/server.ts';
import { FakeDaemon } from '../operator/server/fake-daemon.ts';

export const PASSWORD = 'a long enough password';
export const GRAFANA = 'https://grafana.example.org/d/holdfast';

export async function aDashboard() {
  const dataDirectory = mkdtempSync(join(tmpdir(), 'holdfast-dashboard-'));
  const { peerId } = await loadOrCreateIdentity(dataDirectory);
  const certificate = await certificateFor({ node: 'node3', dataDirectory }, undefined);
  const socketPath = join(dataDirectory, 'holdfast.sock');
  const daemon = new FakeDaemon();
  const server = createOperatorServer({ daemon, socketPath, maxWatchers: 2 });
  await server.start();
  const file = new SettingsFile(join(dataDirectory, 'dashboard.yaml'));
  const ada = {
    name: 'ada',
    password: await hashPassword(PASSWORD),
    look: [],
    move: [],
    define: [],
  };
  const grant = (change: Partial<Account>) => file.writeAccounts([{ ...ada, ...change }]);
  grant({ define: ['*'] });
  const world = { nowMs: 0, journal: [] as string[] };
  const log = (line: string) => void world.journal.push(line);
  const dashboard = new Dashboard({
    connect: (author) => new Client(socketPath, author?.reason, author?.name),
    entrance: new AccountEntrance({
      accounts: () => file.read().accounts,
      now: () => world.nowMs,
      log,
    }),
    network: { host: '127.0.0.1', certificate },
    grafana: GRAFANA,
    port: 0,
    log,
  });
  const port = await dashboard.start();
  const origin = `https://127.0.0.1:${port}`;

  /** Trusts only the node's certificate. With a body, the request is a POST. */
  async function open(session: string, path: string, body?: unknown, more: RequestOptions = {}) {
    const headers = {
      origin,
      authorization: `Bearer ${session}`,
      'content-type': 'application/json',
      ...more.headers,
    };
    const method = body === undefined ? 'GET' : 'POST';
    const options = { path, method, ca: certificate.cert, agent: false, ...more, headers };
    const outgoing = request(origin, options as RequestOptions).on('error', () => undefined);
    return (await once(outgoing.end(JSON.stringify(body)), 'response'))[0] as IncomingMessage;
  }
  async function ask(...asked: Parameters<typeof open>) {
    const response = await open(...asked);
    return { status: response.statusCode, text: await text(response) };
  }
  async function stop() {
    await dashboard.stop();
    await server.stop();
    rmSync(dataDirectory, { recursive: true, force: true });
  }
  return {
    dataDirectory,
    socketPath,
    peerId,
    certificate,
    daemon,
    file,
    world,
    port,
    origin,
    grant,
    open,
    ask,
    stop,
  };
}
