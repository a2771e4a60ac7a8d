/** The port that strangers reach: what it answers, all that it refuses, and what clients can do to it. */
import { once } from 'node:events';
import { get, METHODS } from 'node:http';
import { connect, createServer, type Socket } from 'node:net';
import { expect, it, onTestFinished } from 'vitest';
import {
  MAX_CONNECTIONS,
  MetricsServer,
  type MetricsServerOptions,
} from '../../../src/operator/metrics/metrics-server.ts';
import { openApiDocument } from '../../../src/operator/server/openapi.ts';
import { silentLogger } from '../../linux/logger/silent-logger.ts';
import { freePorts } from '../../mesh/support/free-ports.ts';
import { until } from '../../tools/until.ts';

const HOST = '127.0.0.1';
const TEXT = 'holdfast_raft_term 7\n';

type Line = { readonly event: string; readonly facts: object | undefined };
type Served = {
  readonly port: number;
  readonly lines: readonly Line[];
  readonly asked: () => number;
};

async function serve(options: Partial<MetricsServerOptions> = {}, port?: number): Promise<Served> {
  const [free = 0] = port === undefined ? await freePorts(HOST, 1) : [port];
  const lines: Line[] = [];
  const note = (event: string, facts?: object): number => lines.push({ event, facts });
  let asked = 0;
  const server = new MetricsServer({
    host: HOST,
    port: free,
    text: () => {
      asked += 1;
      return Promise.resolve(TEXT);
    },
    logger: { ...silentLogger, info: note, error: note },
    ...options,
  });
  server.start();
  onTestFinished(() => server.stop());
  await until(() => lines.length > 0);
  return { port: free, lines, asked: () => asked };
}

/** A connection, and what has come back on it; it is ended with the test. */
async function open(
  port: number,
): Promise<{ readonly socket: Socket; readonly text: () => string }> {
  const socket = connect(port, HOST);
  onTestFinished(() => void socket.destroy());
  let text = '';
  socket.setEncoding('utf8').on('data', (piece: string) => {
    text += piece;
  });
  socket.on('error', () => undefined);
  await once(socket, 'connect');
  return { socket, text: () => text };
}

async function ask(port: number, request: string): Promise<string> {
  const { socket, text } = await open(port);
  socket.write(request);
  await once(socket, 'close');
  return text();
}

const line = (method: string, path: string): string =>
  `${method} ${path} HTTP/1.1\r\nhost: x\r\n\r\n`;

it('answers GET and HEAD of /metrics, as an HTTP client reads it', async () => {
  const { port } = await serve();
  const [response] = await once(get({ host: HOST, port, path: '/metrics?all=1' }), 'response');
  expect(response.statusCode).toBe(200);
  expect(response.headers['content-type']).toBe('text/plain; version=0.0.4; charset=utf-8');
  expect((await response.toArray()).join('')).toBe(TEXT);
  const head = await ask(port, line('HEAD', '/metrics'));
  expect(head).toMatch(/^HTTP\/1\.1 200 OK\r\n/);
  expect(head).toMatch(new RegExp(`content-length: ${TEXT.length}\r\n[^]*\r\n\r\n$`));
});

it('refuses every path of the operator socket, with every method', async () => {
  const { port, asked } = await serve();
  const { paths } = openApiDocument('0') as { readonly paths: object };
  const others = Object.keys(paths).filter((path) => path !== '/metrics');
  expect(others).toContain('/v1/apply');
  const near = ['/', '/metrics/', '/metricsx', '/x/../metrics', '//metrics', '*'];
  for (const method of METHODS) {
    await Promise.all(
      [...others, ...near].map(async (path) => {
        const refusal = await ask(port, line(method, path));
        expect(refusal, `${method} ${path}`).toMatch(/^HTTP\/1\.1 404 /);
      }),
    );
    if (method === 'GET' || method === 'HEAD') continue;
    const refusal = await ask(port, line(method, '/metrics'));
    expect(refusal, method).toMatch(/^HTTP\/1\.1 405 .*\r\nallow: GET, HEAD\r\n/);
  }
  expect(asked()).toBe(0);
});

it.each([
  ['no HTTP', '\x16\x03\x01\x00\xff\r\n\r\n'],
  ['another version of it', 'PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n'],
  ['a long line that is none', `GET /${'y'.repeat(60_000)}\r\n\r\n`],
  ['a path without a method', '/metrics HTTP/1.1\r\n\r\n'],
  ['a request without an end', `GET /metrics HTTP/1.1\r\nx: ${'y'.repeat(20_000)}`],
])('refuses %s', async (_what, request) => {
  const { port, asked } = await serve();
  expect(await ask(port, request)).toMatch(/^HTTP\/1\.1 400 /);
  expect(asked()).toBe(0);
});

it('answers one request of a connection, however many it sends', async () => {
  const { port } = await serve();
  const answers = await ask(port, line('GET', '/metrics').repeat(100));
  expect(answers.match(/HTTP\/1\.1/g)).toHaveLength(1);
});

it('ends clients that say nothing, or half of it, and answers others meanwhile', async () => {
  const { port } = await serve({ connectionLimitMs: 300 });
  const silent = await open(port);
  const half = await open(port);
  half.socket.write('GET /metrics HTTP/1.1\r\n');
  const ended = Promise.all([once(silent.socket, 'close'), once(half.socket, 'close')]);
  expect(await ask(port, line('GET', '/metrics'))).toContain(TEXT);
  await ended;
  expect(silent.text() + half.text()).toBe('');
});

it('ends a client that does not read its answer', async () => {
  const answer = 'x'.repeat(64 << 20);
  const { port } = await serve({ text: () => Promise.resolve(answer), connectionLimitMs: 300 });
  const { socket, text } = await open(port);
  socket.pause();
  socket.write(line('GET', '/metrics'));
  // It came later and has as long: when its time is over, that of the first one is.
  await once((await open(port)).socket, 'close');
  socket.resume();
  await once(socket, 'close');
  expect(text().length).toBeLessThan(answer.length);
});

it('asks the daemon once for all who come within a second', async () => {
  const { port, asked } = await serve();
  const answers = await Promise.all(
    Array.from({ length: 50 }, () => ask(port, line('GET', '/metrics'))),
  );
  expect(answers.filter((answer) => answer.endsWith(TEXT))).toHaveLength(50);
  expect(asked()).toBeLessThan(50);
});

it('keeps its port under a flood, and ends only the connections of the flooding source', async () => {
  const { port } = await serve();
  const early = await open(port);
  const flood = Array.from({ length: 2 * MAX_CONNECTIONS }, () =>
    connect({ port, host: HOST, localAddress: '127.0.0.2' }).on('error', () => undefined),
  );
  onTestFinished(() => {
    for (const socket of flood) socket.destroy();
  });
  await until(() => flood.filter(({ closed }) => !closed).length < MAX_CONNECTIONS);
  const [error] = await once(createServer().unref().listen(port, HOST), 'error');
  expect(error).toMatchObject({ code: 'EADDRINUSE' });
  early.socket.write(line('GET', '/metrics'));
  await once(early.socket, 'close');
  expect(early.text()).toContain(TEXT);
  expect(await ask(port, line('GET', '/metrics'))).toContain(TEXT);
});

it('says in its answer that the daemon had none, and in the log why', async () => {
  const { port, lines } = await serve({ text: () => Promise.reject(new Error('no loop')) });
  expect(await ask(port, line('GET', '/metrics'))).toMatch(/^HTTP\/1\.1 503 /);
  expect(lines.at(-1)).toMatchObject({ facts: { error: 'Error: no loop' } });
});

it('a port in use is logged once, and taken when it is free', async () => {
  const other = createServer().listen(0, HOST);
  await once(other, 'listening');
  const { port } = other.address() as { readonly port: number };
  const { lines } = await serve({ retryMs: 10 }, port);
  expect(lines[0]).toMatchObject({ facts: { code: 'PORT_IN_USE', host: HOST, port } });
  other.close();
  await until(() => lines.length > 1);
  expect(lines.map(({ event }) => event)).toEqual([
    'failed to serve metrics',
    'metrics are served',
  ]);
  expect(await ask(port, line('GET', '/metrics'))).toContain(TEXT);
});

it('can be stopped at once, also while it opens the port or waits for it', async () => {
  const [port = 0] = await freePorts(HOST, 1);
  const options = { host: HOST, port, text: () => Promise.resolve(TEXT), logger: silentLogger };
  const early = new MetricsServer(options);
  early.start();
  await early.stop();
  await expect(open(port)).rejects.toMatchObject({ code: 'ECONNREFUSED' });
  const other = createServer().listen(port, HOST);
  await once(other, 'listening');
  const late = new MetricsServer({ ...options, retryMs: 1 });
  late.start();
  await late.stop();
  other.close();
  await once(other, 'close');
  await expect(open(port)).rejects.toMatchObject({ code: 'ECONNREFUSED' });
});

it('an address of another machine is named as such', async () => {
  const { lines } = await serve({ host: '192.0.2.1' });
  expect(lines[0]).toMatchObject({ facts: { code: 'ADDRESS_NOT_LOCAL' } });
});
