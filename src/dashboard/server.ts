/**
 * The dashboard's HTTP server on 127.0.0.1. It serves the page, and passes `/v1/…` unchanged to the operator
 * socket. It runs in the operator's own process, with the operator's rights.
 */
import { once } from 'node:events';
import { createServer, type IncomingMessage, request, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { HoldfastError } from '../lib/error.ts';
import { send, sendProblem } from '../operator/http.ts';
import { listenProblem } from '../system/network/listen-problem.ts';
import { assetAt } from './assets.ts';
import { Entrance } from './entrance.ts';

export type DashboardOptions = {
  /** Of the daemon. */
  readonly socketPath: string;
  /** 0: any free one. */
  readonly port: number;
  /** The operator's name, for the history. */
  readonly operator: string;
};

/** The policy forbids content from other origins, inline code and framing. */
const HEADERS = {
  'content-security-policy':
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src data:; connect-src 'self'; " +
    "base-uri 'none'; form-action 'none'; frame-ancestors 'none'",
  'x-content-type-options': 'nosniff',
  'referrer-policy': 'no-referrer',
  'cache-control': 'no-store',
};
const PASSED: readonly string[] = ['content-type', 'last-event-id', 'x-holdfast-reason'];
const ORIGIN = 'http://127.0.0.1';
const MAX_CONNECTIONS = 64;

export class Dashboard {
  readonly #options: DashboardOptions;
  readonly #server = createServer((incoming, response) => this.#answer(incoming, response));
  #entrance: Entrance | null = null;

  constructor(options: DashboardOptions) {
    this.#options = options;
    this.#server.maxConnections = MAX_CONNECTIONS;
  }

  /** Resolves with the link for the browser. @throws {HoldfastError} PORT_IN_USE, LISTEN_FAILED */
  async start(): Promise<string> {
    const { port } = this.#options;
    await once(this.#server.listen(port, '127.0.0.1'), 'listening').catch((cause) => {
      const context = { port, reason: cause.message };
      throw new HoldfastError(listenProblem(cause.code), context, { cause });
    });
    this.#entrance = new Entrance((this.#server.address() as AddressInfo).port);
    return this.#entrance.link;
  }

  async stop(): Promise<void> {
    const closed = new Promise<void>((resolve) => this.#server.close(() => resolve()));
    this.#server.closeAllConnections();
    await closed;
  }

  #answer(incoming: IncomingMessage, response: ServerResponse): void {
    const method = incoming.method ?? 'GET';
    const url = URL.parse(incoming.url ?? '/', ORIGIN) ?? new URL('/malformed', ORIGIN);
    response.setHeaders(new Map(Object.entries(HEADERS)));
    const entry = this.#entrance?.judge(method, url, incoming.headers);
    if (entry === undefined || entry.kind === 'refused') {
      const why = entry?.why ?? 'token';
      sendProblem(response, new HoldfastError('DASHBOARD_LINK', { why }), 403);
    } else if (entry.kind === 'first') {
      response.writeHead(303, { 'set-cookie': entry.cookie, location: '/' }).end();
    } else if (url.pathname.startsWith('/v1/')) {
      this.#pass(incoming, response, `${url.pathname}${url.search}`);
    } else {
      sendAsset(response, method, url.pathname);
    }
  }

  #pass(incoming: IncomingMessage, response: ServerResponse, path: string): void {
    const { socketPath, operator } = this.#options;
    const named = PASSED.flatMap((name) => {
      const value = incoming.headers[name];
      return value === undefined ? [] : [[name, value] as const];
    });
    const headers = { ...Object.fromEntries(named), 'x-holdfast-operator': operator };
    const method = incoming.method ?? 'GET';
    const outgoing = request({ socketPath, method, path, headers, agent: false }, (answer) => {
      const type = answer.headers['content-type'] ?? 'application/json';
      response.writeHead(answer.statusCode ?? 502, { 'content-type': type });
      answer.pipe(response);
    });
    outgoing.on('error', (cause) => {
      const detail = cause.message;
      const problem = new HoldfastError('DAEMON_UNREACHABLE', { socket: socketPath, detail });
      if (response.headersSent) response.destroy();
      else sendProblem(response, problem, 502);
    });
    response.on('close', () => outgoing.destroy());
    incoming.pipe(outgoing);
  }
}

function sendAsset(response: ServerResponse, method: string, path: string): void {
  const asset = method === 'GET' ? assetAt(path) : null;
  if (asset === null) sendProblem(response, new HoldfastError('UNKNOWN_ROUTE', { method, path }));
  else send(response, asset.type, asset.body);
}
