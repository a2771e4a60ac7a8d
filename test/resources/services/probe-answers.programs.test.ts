/** How probes judge answers that no healthy server gives on demand. */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { describe, expect, it, onTestFinished } from 'vitest';
import { acceptedConnections } from '../../../src/linux/network/listening.ts';
import { ask, cannotRun, refuses, untilReady } from '../../../src/resources/programs/readiness.ts';
import { choose, NOTHING_INSTALLED } from '../../../src/resources/services/installation.ts';
import { service as mariadbService } from '../../../src/resources/services/mariadb/program.ts';
import { probe as nginx } from '../../../src/resources/services/nginx/probe.ts';
import { probe as opensmtpd } from '../../../src/resources/services/opensmtpd/probe.ts';
import type { Site } from '../../../src/resources/services/port.ts';
import { probe as postgresql } from '../../../src/resources/services/postgresql/probe.ts';
import { probe as samba } from '../../../src/resources/services/samba/probe.ts';
import { scratch } from '../../tools/scratch.ts';
import { until } from '../../tools/until.ts';

const mariadb = mariadbService.probe;
const bound = { timeoutMs: 10_000, signal: new AbortController().signal };
const CANNOT_RUN = { status: 190, code: 'PROBE_CANNOT_RUN' };
const DEGRADED = { status: 190, code: 'APPLICATION_DEGRADED' };
const REFUSED = { status: 1, code: 'APPLICATION_NOT_ANSWERING' };
const SILENT = { status: 1, code: 'MONITOR_TIMED_OUT' };

const NEVER_ACCEPTS = `const server = net.createServer().listen(0, '127.0.0.1', () => {
  fs.writeSync(1, String(server.address().port));
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0);
});`;

async function serve(accept: (socket: Socket) => void) {
  const server = createServer((socket) => accept(socket.on('error', () => {}).resume()));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  const { port } = server.address() as AddressInfo;
  const endpoint = `127.0.0.1:${port}`;
  const site: Site = {
    group: 'web',
    directory: '/none',
    run: '/none',
    cache: '/none',
    addresses: [],
    ips: ['127.0.0.1'],
    endpoints: [endpoint],
    port,
    ...choose(mariadbService, { user: 'daemon' }, NOTHING_INSTALLED, null),
  };
  return { server, site, endpoint };
}

describe("an operator's probe", () => {
  it.each([
    ['http', 401, DEGRADED],
    ['http', 403, DEGRADED],
    ['http', 404, REFUSED],
    ['http', 503, REFUSED],
    ['https', 400, DEGRADED],
  ])('asks by %s, and gets a plain %i', async (scheme, status, outcome) => {
    const { endpoint } = await serve((socket) =>
      socket.once('data', () => socket.end(`HTTP/1.0 ${status} No\r\n\r\n`)),
    );
    expect(await ask(['http', `${scheme}://${endpoint}/`], bound)).toMatchObject(outcome);
  });

  it.each([
    ['/no/such/program'],
    ['sh', '-c', 'no-such-program'],
    ['setpriv', '--reuid=no-such-user', 'true'],
  ])('cannot run: %s', async (...argv) => {
    expect(await ask(['command', ...argv], bound)).toMatchObject(CANNOT_RUN);
  });

  it('is silent only if the change of its user has ended', async () => {
    const behind = (script: string) =>
      ask(['command', 'sleep', '600'], {
        ...bound,
        timeoutMs: 500,
        prefix: ['sh', '-c', script, '--init-groups'],
      });
    expect(await behind('sleep 600')).toMatchObject(CANNOT_RUN);
    await until(async () => (await behind('exec "$@"')).code === SILENT.code);
  });

  it('holds up a start until it has been unable to run for half of the timeout', async () => {
    let nowMs = 0;
    const probe = async () => {
      nowMs += 1_000;
      return nowMs === 3_000 ? refuses('not yet') : cannotRun('no memory');
    };
    const failure = await untilReady(probe, {
      ...bound,
      clock: { now: () => nowMs, after: async () => {} },
      untilMs: 60_000,
      action: { startTimeoutMs: 10_000 },
      leastPauseMs: 0,
      ended: async () => null,
    });
    expect({ failure, nowMs }).toEqual({ failure: null, nowMs: 8_000 });
  });
});

describe("a service's probe", () => {
  const clientPrints = (message: string) => ({
    ...bound,
    prefix: ['sh', '-c', 'echo "$0" >&2; exit 1', message],
  });

  it('does not take the exit of a server for an answer', async () => {
    const { server, site } = await serve((socket) => {
      server.close();
      socket.destroy();
    });
    expect(await nginx(site, bound)).toMatchObject(REFUSED);
  });

  it.each(Object.entries({ nginx, opensmtpd, samba }))(
    'lets %s be silent with few clients, but only while it accepts them',
    async (_, probe) => {
      const cgroup = scratch('holdfast-cgroup-');
      writeFileSync(`${cgroup}/cgroup.procs`, `${process.pid}\n`);
      const brief = { ...bound, cgroup, timeoutMs: 200 };
      const { site } = await serve(() => {});
      await until(async () => (await probe(site, brief)).code === DEGRADED.code);

      const deadlocked = spawn(process.execPath, ['-e', NEVER_ACCEPTS]);
      onTestFinished(() => void deadlocked.kill());
      const port = Number(await once(deadlocked.stdout, 'data'));
      expect(await probe({ ...site, port }, brief)).toMatchObject(SILENT);
    },
  );

  it('believes an answer on the socket, even if the port is closed', async () => {
    const { server, site } = await serve(() => {});
    server.close();
    expect(await mariadb(site, clientPrints('ERROR 1045 (28000)'))).toMatchObject(DEGRADED);
    expect(await mariadb(site, clientPrints('ERROR 2002 (HY000)'))).toMatchObject(REFUSED);
  });

  it('recognises the recovery of PostgreSQL in any language', async () => {
    const { site } = await serve((socket) => socket.end('E\0\0\0\x1cSFATAL\0C57P03\0Mstartet\0\0'));
    expect(await postgresql(site, clientPrints('FATAL:  startet'))).toMatchObject({
      code: 'APPLICATION_STARTING',
      detail: 'startet',
    });
  });

  it('fails on an answer that is listed as fatal', async () => {
    const { site } = await serve((socket) => socket.end('R'));
    const lost = 'FATAL:  could not open shared memory segment "/x": No such file or directory';
    expect(await postgresql(site, clientPrints(lost))).toMatchObject(REFUSED);
    expect(await postgresql(site, clientPrints('FATAL:  unheard of'))).toMatchObject(DEGRADED);
  });
});

it('a connection counts from its acceptance until its client leaves, and only for its address', async () => {
  const { site } = await serve(() => {});
  const client = connect(site.port, '127.0.0.1');
  await until(async () => (await acceptedConnections(site.ips, site.port)) === 1);
  expect(await acceptedConnections(['127.0.0.2', '::1'], site.port)).toBe(0);
  client.destroy();
  await until(async () => (await acceptedConnections(site.ips, site.port)) === 0);
});
