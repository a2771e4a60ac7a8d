/**
 * The dashboard's web server. It runs in a process of its own, never in the daemon.
 *
 * The page's files are public, and say nothing about the cluster. Everything below `/v1/` needs a session.
 */
import { once } from 'node:events';
import http, { type IncomingMessage, type ServerResponse } from 'node:http';
import https from 'node:https';
import type { AddressInfo, Socket } from 'node:net';
import querystring from 'node:querystring';
import { HoldfastError, messageOf } from '../lib/error.ts';
import { LIMITS } from '../lib/limits.ts';
import { listenProblem } from '../linux/network/listen-problem.ts';
import { sourceOf } from '../linux/network/source.ts';
import { Turns } from '../linux/turns.ts';
import type { ClusterEvent } from '../operator/api/operator.ts';
import { writerFor } from '../operator/server/disclosure.ts';
import { EventStream } from '../operator/server/event-stream.ts';
import { readBody, send, sendProblem } from '../operator/server/http.ts';
import { pace, socketOf } from '../operator/server/paced-connection.ts';
import { assetAt } from './assets.ts';
import type { Certificate } from './certificate.ts';
import type { Entrance } from './entrance.ts';
import { FollowedOrders } from './followed-orders.ts';
import type { KnownMember } from './page/other-nodes.ts';
import { answer, maySee } from './routes.ts';
import { type Connect, SharedDaemon } from './shared-daemon.ts';

export type DashboardOptions = {
  readonly connect: Connect;
  readonly entrance: Entrance;
  /** 0: any free one. */
  readonly port: number;
  /** Missing: plain HTTP on 127.0.0.1. */
  readonly network?: { readonly host: string; readonly certificate: Certificate };
  /** The page links to this address. */
  readonly grafana?: string | undefined;
  /** The members in the node's file. The page links to them if the daemon has never answered. */
  readonly members?: readonly KnownMember[];
  readonly log: (line: string) => void;
};

/** The policy forbids content from other origins, inline code and framing. */
const HEADERS = {
  'content-security-policy':
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src data:; connect-src 'self'; " +
    "base-uri 'none'; form-action 'none'; frame-ancestors 'none'",
  'x-content-type-options': 'nosniff',
  'referrer-policy': 'same-origin',
  'cache-control': 'no-store',
};
const MOST = { connections: 1_024, perSource: 64, waitingEvents: 256 };
const ORDER_ID_LENGTH = 36;
const TIMEOUTS = {
  requestTimeout: 10_000,
  headersTimeout: 10_000,
  connectionsCheckingInterval: 1_000,
};
const TLS = { minVersion: 'TLSv1.3', handshakeTimeout: 10_000 } as const;
/** Longer than the daemon's slowest answer, and than the pause between two signs of life in the events. */
const IDLE_MS = 30_000;
/** Hides the values of parameters from all roles. The role `define` gets them as YAML text. */
const write = writerFor('read-only');

export class Dashboard {
  readonly #options: DashboardOptions;
  readonly #daemon: SharedDaemon;
  readonly #orders = new FollowedOrders();
  readonly #server: http.Server;
  readonly #sources = new Map<Socket, string>();

  constructor(options: DashboardOptions) {
    const { connect, network } = options;
    this.#options = options;
    this.#daemon = new SharedDaemon(connect, options.members);
    this.#server = network
      ? https.createServer({ ...TIMEOUTS, ...TLS, ...network.certificate })
      : http.createServer(TIMEOUTS);
    this.#server.maxConnections = MOST.connections;
    this.#server.timeout = IDLE_MS;
    const turns = new Turns();
    pace(this.#server, () => turns);
    this.#server.on('connection', (socket) => this.#admit(socket));
    this.#server.on('request', (request, response) => {
      this.#answer(request, response).catch((error) => this.#refuse(error, response));
    });
  }

  /** Resolves with the port. @throws {HoldfastError} PORT_IN_USE, ADDRESS_NOT_LOCAL, LISTEN_FAILED */
  async start(): Promise<number> {
    const { port, network } = this.#options;
    await once(this.#server.listen(port, network?.host ?? '127.0.0.1'), 'listening').catch(
      (cause) => {
        const context = { port, reason: cause.message };
        throw new HoldfastError(listenProblem(cause.code), context, { cause });
      },
    );
    return (this.#server.address() as AddressInfo).port;
  }

  async stop(): Promise<void> {
    const closed = new Promise<void>((resolve) => this.#server.close(() => resolve()));
    this.#orders.stop();
    this.#daemon.stop();
    for (const socket of this.#sources.keys()) socket.destroy();
    await closed;
  }

  /** One address must not take all connections. */
  #admit(socket: Socket): void {
    const source = sourceOf(socket.remoteAddress);
    const others = [...this.#sources.values()].filter((candidate) => candidate === source);
    this.#sources.set(socket, source);
    socket.once('close', () => this.#sources.delete(socket));
    if (others.length >= MOST.perSource) socket.destroy();
  }

  async #answer(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { entrance, network } = this.#options;
    const { method = '', url = '', headers } = request;
    const [path = ''] = url.split('?');
    const source = sourceOf(socketOf(request).remoteAddress);
    const reply = (value: unknown) => send(response, 'application/json', write(value));
    response.setHeaders(new Map(Object.entries(HEADERS)));
    this.#checkOrigin(request);
    const asset = method === 'GET' ? assetAt(path) : null;
    if (asset !== null) return send(response, asset.type, asset.body);
    if (method === 'POST' && path === '/sign-in') {
      return reply({ data: await entrance.signIn(await readBody(request), source) });
    }
    const session = headers.authorization?.replace(/^Bearer /, '') ?? '';
    const user = entrance.userOf(session);
    switch (`${method} ${path}`) {
      case 'GET /v1/user':
        return reply({ data: user });
      case 'GET /v1/grafana':
        return reply({ data: this.#options.grafana ?? null });
      case 'GET /v1/known-members':
        return reply({ data: this.#daemon.knownMembers });
      case 'GET /v1/events':
        return this.#watch(response, session, user.name);
      case 'POST /sign-out':
        entrance.signOut(session);
        return reply({ data: null });
    }
    const body = method === 'POST' ? await readBody(request, LIMITS.dashboardBytes) : undefined;
    const reason = querystring.unescape(String(headers['x-holdfast-reason'] ?? ''));
    const author = { name: network ? `${user.name}@dashboard` : user.name, reason };
    const orderId = String(headers['x-holdfast-order'] ?? '').slice(0, ORDER_ID_LENGTH) || null;
    const asked = { daemon: this.#daemon, orders: this.#orders, orderId, user, author, body };
    reply(await answer(method, path, asked));
  }

  /** Refuses orders from other pages. Without TLS it also refuses other host names, against DNS rebinding. */
  #checkOrigin({ method, headers: { host = '', origin } }: IncomingMessage): void {
    const { network } = this.#options;
    const isOwnHost = network !== undefined || /^(127\.0\.0\.1|localhost)(:\d+)?$/.test(host);
    const isOwnPage = method === 'GET' || origin === `${network ? 'https' : 'http'}://${host}`;
    if (!isOwnHost || !isOwnPage) throw new HoldfastError('DASHBOARD_ORIGIN');
  }

  #watch(response: ServerResponse, session: string, name: string): void {
    const stream = new EventStream(response, write, MOST.waitingEvents);
    const seen = (event: ClusterEvent): void => {
      try {
        if (maySee(this.#options.entrance.userOf(session), event)) stream.send(event);
      } catch {
        // The session has ended since the stream began.
        stream.stop();
      }
    };
    stream.start(this.#daemon.watch({ name, seen, ended: () => stream.stop() }));
  }

  #refuse(error: unknown, response: ServerResponse): void {
    const known = error instanceof HoldfastError;
    if (!known) this.#options.log(`INTERNAL: ${messageOf(error)}`);
    if (response.headersSent) response.destroy();
    else sendProblem(response, known ? error : new HoldfastError('INTERNAL'));
  }
}
