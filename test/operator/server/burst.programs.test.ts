/**
 * Sends the same burst to every listener, and counts the work that it causes in one turn of the event loop.
 * A daemon renews its leases in that loop. The guardian's socket admits no other user: see `test/lease/guardian`.
 */
import { spawn } from 'node:child_process';
import { createSocket } from 'node:dgram';
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { once } from 'node:events';
import { chmodSync } from 'node:fs';
import { connect, Socket } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { listenForEvidence } from '../../../src/daemon/lease/io/evidence-listener.ts';
import { parseAddress } from '../../../src/mesh/address.ts';
import { MetricsServer } from '../../../src/operator/metrics/metrics-server.ts';
import {
  createOperatorView,
  type OperatorViewOptions,
} from '../../../src/operator/operator-view.ts';
import { createOperatorServer, MAX_CONNECTIONS } from '../../../src/operator/server/server.ts';
import { aDashboard } from '../../dashboard/a-dashboard.ts';
import { silentLogger } from '../../linux/logger/silent-logger.ts';
import { NAMES } from '../../mesh/support/cluster.ts';
import { freePorts } from '../../mesh/support/free-ports.ts';
import { Libp2pCluster } from '../../mesh/support/libp2p-cluster.ts';
import { scratch } from '../../tools/scratch.ts';
import { ScenarioCluster } from '../../tools/simulation/scenario-cluster.ts';
import { until } from '../../tools/until.ts';
import { FakeDaemon } from './fake-daemon.ts';
import { sendBytes } from './unix-client.ts';

const HOST = '127.0.0.1';
const CONNECTIONS = 8;
const REQUESTS = 100;
const READERS = 5_002;
const LIMIT_MS = 60_000;

/** Counts calls of `count`: in all, and the most in one turn of the loop. */
function aCounter() {
  const counted = { all: 0, mostInTurn: 0 };
  let inTurn = 0;
  const turn = (): void => {
    inTurn = 0;
    next = setImmediate(turn);
  };
  let next = setImmediate(turn);
  onTestFinished(() => clearImmediate(next));
  const count = (): void => {
    counted.all += 1;
    counted.mostInTurn = Math.max(counted.mostInTurn, ++inTurn);
  };
  return { counted, count };
}

/** The requests that any HTTP server of this process parses. */
function parsedRequests() {
  const { counted, count } = aCounter();
  subscribe('http.server.request.start', count);
  onTestFinished(() => void unsubscribe('http.server.request.start', count));
  return counted;
}

/** The writes to connections that were accepted at `port`. */
function writesAt(port: number) {
  const { counted, count } = aCounter();
  const { write } = Socket.prototype;
  const spy = vi.spyOn(Socket.prototype, 'write');
  spy.mockImplementation(function (this: Socket, ...args) {
    if (this.localPort === port) count();
    return write.apply(this, args);
  });
  onTestFinished(() => spy.mockRestore());
  return counted;
}

const SCRIPT = `
const { to, bytes, connections } = JSON.parse(process.argv[1]);
const secure = to.ca !== undefined;
const greet = (socket) => socket.write(to.greeting) && events.once(socket, 'data');
const sockets = Array.from({ length: connections }, () => (secure ? tls : net).connect(to));
for (const socket of sockets) socket.on('error', () => {}).on('data', (got) => process.stdout.write(got));
Promise.all(sockets.map((socket) => events.once(socket, secure ? 'secureConnect' : 'connect')))
  .then(() => to.greeting && Promise.all(sockets.map(greet)))
  .then(() => sockets.forEach((socket) => socket.write(bytes)));`;

/**
 * Another process opens all connections, and then sends `bytes` on each. Resolves with all answers at the end.
 * With `to.greeting`, it first sends that, and waits for an answer on each connection.
 */
function burst(to: object, bytes: string, gid?: number): Promise<string> {
  const argument = JSON.stringify({ to, bytes, connections: CONNECTIONS });
  const user = gid === undefined ? {} : { uid: gid, gid };
  const child = spawn(process.execPath, ['-e', SCRIPT, argument], { ...user, cwd: '/' });
  onTestFinished(() => void child.kill('SIGKILL'));
  return text(child.stdout);
}

/** The last request ends the connection. */
function pipelined(line: string, body = ''): string {
  const head = `${line} HTTP/1.1\r\nhost: x\r\ncontent-length: ${body.length}\r\n`;
  return `${`${head}\r\n${body}`.repeat(REQUESTS - 1)}${head}connection: close\r\n\r\n${body}`;
}

const countOf = (answers: string, status: number) =>
  answers.split(`HTTP/1.1 ${status} `).length - 1;

async function anOperatorSocket(daemon = new FakeDaemon(), requestLimitMs = 1) {
  const directory = scratch('holdfast-burst-');
  chmodSync(directory, 0o755);
  const path = join(directory, 'socket');
  const access = { adminGroup: null, readOnlyGroup: READERS };
  const server = createOperatorServer({ daemon, socketPath: path, access, requestLimitMs });
  await server.start();
  onTestFinished(() => server.stop());
  return { path };
}

describe('the operator socket', { timeout: LIMIT_MS }, () => {
  it('parses nothing of a user without rights, and tells why', async () => {
    const parsed = parsedRequests();
    const answers = await burst(await anOperatorSocket(), pipelined('GET /v1/status'), 7_777);
    expect([countOf(answers, 403), parsed.all]).toEqual([CONNECTIONS, 0]);
    expect(answers).toContain('NOT_PERMITTED');
  });

  it.each([
    ['questions', pipelined('GET /v1/status'), 200],
    ['orders', pipelined('POST /v1/arm', '{}'), 403],
  ])('takes the %s of a reader one in each turn', async (_what, bytes, status) => {
    const parsed = parsedRequests();
    const answers = await burst(await anOperatorSocket(), bytes, READERS);
    expect([countOf(answers, status), parsed.mostInTurn]).toEqual([CONNECTIONS * REQUESTS, 1]);
  });

  it('takes the next request of a connection only after the answer', async () => {
    const daemon = new FakeDaemon();
    daemon.mute = true;
    const parsed = parsedRequests();
    let [answered, mostOpen] = [0, 0];
    const finished = (): void => {
      mostOpen = Math.max(mostOpen, parsed.all - answered++);
    };
    subscribe('http.server.response.finish', finished);
    onTestFinished(() => void unsubscribe('http.server.response.finish', finished));
    const answers = await burst(await anOperatorSocket(daemon), pipelined('GET /v1/status'));
    expect([countOf(answers, 504), parsed.mostInTurn]).toEqual([CONNECTIONS * REQUESTS, 1]);
    expect(mostOpen).toBeLessThanOrEqual(CONNECTIONS);
  });

  it('keeps the place of a client that hangs up, until the daemon has answered', async () => {
    const daemon = new FakeDaemon();
    const status = await daemon.status({ current: true });
    const held = Promise.withResolvers<typeof status>();
    const asked = vi.spyOn(daemon, 'status').mockReturnValue(held.promise);
    const { path } = await anOperatorSocket(daemon, LIMIT_MS);
    const request = 'GET /v1/status?current=true HTTP/1.1\r\nhost: x\r\nconnection: close\r\n\r\n';
    for (let sent = 0; sent < MAX_CONNECTIONS.admin + CONNECTIONS; sent++) {
      const socket = connect(path).on('error', () => undefined);
      await new Promise((closed) => socket.end(request).resume().on('close', closed));
    }
    expect(asked).toHaveBeenCalledTimes(MAX_CONNECTIONS.admin);
    held.resolve(status);
    expect(countOf(await sendBytes(path, request), 200)).toBe(1);
  });

  it('builds one status in each turn, also if a majority confirms many reads at once', async () => {
    const cluster = new ScenarioCluster({ nodes: 1 });
    onTestFinished(() => cluster.end());
    cluster.start();
    await cluster.clock.until(() => cluster.serving() !== null, 10_000);
    const { runtime } = cluster.machine('node1');
    vi.spyOn(runtime, 'confirmRead').mockResolvedValue(true);
    const view = createOperatorView(runtime, {} as OperatorViewOptions);
    const { counted, count } = aCounter();
    const ask = () => view.status({ current: true }).then(count);
    await Promise.all(Array.from({ length: CONNECTIONS }, ask));
    expect(counted).toEqual({ all: CONNECTIONS, mostInTurn: 1 });
  });
});

describe('a port that strangers reach', { timeout: LIMIT_MS }, () => {
  it('of the metrics writes one answer in each turn, and one for each connection', async () => {
    const [port = 0] = await freePorts(HOST, 1);
    const info = vi.fn();
    const logger = { ...silentLogger, info };
    const server = new MetricsServer({ host: HOST, port, text: async () => 'x 1\n', logger });
    server.start();
    onTestFinished(() => server.stop());
    await until(() => info.mock.calls.length > 0);
    const written = writesAt(port);
    await burst({ host: HOST, port }, pipelined('GET /metrics'));
    // An answer is a head and a body.
    expect(written).toEqual({ all: 2 * CONNECTIONS, mostInTurn: 2 });
  });

  it('of the dashboard takes one request in each turn', async () => {
    const { port, certificate, stop } = await aDashboard();
    onTestFinished(stop);
    const parsed = parsedRequests();
    await burst({ host: HOST, port, ca: String(certificate.cert) }, pipelined('GET /v1/status'));
    expect(parsed).toEqual({ all: CONNECTIONS * REQUESTS, mostInTurn: 1 });
  });

  async function writesOfMesh(greeting: string, bytes: string) {
    const cluster = await Libp2pCluster.create(false);
    onTestFinished(() => cluster.end());
    await cluster.start(NAMES[0], { connectTimeoutMs: LIMIT_MS });
    const { host, port } = parseAddress(cluster.members[0]?.addresses['red'] ?? '');
    const written = writesAt(port);
    await burst({ host, port, greeting }, bytes);
    return written;
  }

  // multistream-select and Noise put a length before each message. The answer to each of these two takes two writes.
  const [GREETING, NOISE] = ['\x13/multistream/1.0.0\n', '\x07/noise\n'];
  const KEYS = `\x00\x20${'k'.repeat(32)}`.repeat(REQUESTS);
  it.each([
    ['HTTP', pipelined('GET /v1/status'), 0],
    ['offers of protocols', '\x02x\n'.repeat(10 * REQUESTS), 14],
    ['keys', NOISE + KEYS, 6],
  ])(
    'of the mesh answers one connection in each turn that sends %s',
    async (_what, bytes, writesEach) => {
      expect(await writesOfMesh(GREETING, bytes)).toEqual({
        all: CONNECTIONS * (2 + writesEach),
        mostInTurn: Math.max(2, writesEach),
      });
    },
  );

  it('of the mesh does not answer more bytes than a handshake needs', async () => {
    // One long message, because TCP may deliver a first part alone. Whole messages in that part would get answers.
    const longKey = `\x70\x00${'k'.repeat(0x7000)}`;
    expect(await writesOfMesh(GREETING + NOISE, longKey + KEYS)).toEqual({
      all: CONNECTIONS * 4,
      mostInTurn: 4,
    });
  });

  it('of the evidence reads 32 datagrams in each turn', async () => {
    const [port = 0] = await freePorts(HOST, 1);
    const { counted, count } = aCounter();
    const listener = await listenForEvidence(`${HOST}:${port}`, count);
    onTestFinished(() => listener.stop());
    const sender = createSocket('udp4');
    onTestFinished(() => void sender.close());
    sender.connect(port, HOST);
    await once(sender, 'connect');
    const evidence = { kind: 'torn-down', clusterId: 'c', group: 'g', epoch: 1, secret: '' };
    for (let sent = 0; sent < REQUESTS; sent++) sender.send(JSON.stringify(evidence));
    await until(() => counted.all === REQUESTS);
    expect(counted.mostInTurn).toBeLessThanOrEqual(32);
  });
});
