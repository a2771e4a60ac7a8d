/**
 * Answers `GET /metrics` on its own TCP port, and nothing else. Any host may reach this port, while an order on the
 * operator socket runs commands as root. So the two servers share no routes.
 *
 * Clients must not delay the event loop, which renews the leases. Node's HTTP server parses all pipelined requests
 * of a connection at once. So this server reads one request, answers, and closes the connection. Clients
 * take turns. If all places are taken, the source with the most connections loses its oldest one.
 *
 * The port stays open under any load, because another local process could take a closed port.
 *
 * If the port cannot be opened, the server logs that and tries again. Monitoring never ends the daemon.
 */
import { createServer, type Server, type Socket } from 'node:net';
import type { Millis } from '../../lib/ids.ts';
import type { Logger } from '../../linux/logger/logger.ts';
import { listenProblem } from '../../linux/network/listen-problem.ts';
import { sourceOf } from '../../linux/network/source.ts';
import { Turns } from '../../linux/turns.ts';
import { EXPOSITION_TYPE } from './metrics.ts';

export type MetricsServerOptions = {
  readonly host: string;
  readonly port: number;
  /** The text exposition format; asked once a second at most. */
  readonly text: () => Promise<string>;
  readonly logger: Logger;
  /** From the connection to the last byte of the answer. */
  readonly connectionLimitMs?: Millis;
  /** Until a port that could not be opened is tried again. */
  readonly retryMs?: Millis;
};

export const MAX_CONNECTIONS = 128;
const SHARED_MS: Millis = 1_000;
/** The default scrape timeout of Prometheus. */
const CONNECTION_LIMIT_MS: Millis = 10_000;
const RETRY_MS: Millis = 10_000;
/** Clients send a request in one piece; one with long headers may come in a few. */
const MAX_PIECES = 8;
const MAX_REQUEST_BYTES = 16_384;

/** A response. All clients within one second share the same body. */
type Answer = { readonly head: string; readonly body: Buffer };

function answer(status: string, text: string, header = 'content-type: text/plain'): Answer {
  const body = Buffer.from(text);
  const length = `content-length: ${body.length}`;
  return {
    head: [`HTTP/1.1 ${status}`, header, length, 'connection: close\r\n\r\n'].join('\r\n'),
    body,
  };
}

const ONLY = 'Only GET /metrics is answered here.\n';
const BAD_REQUEST = answer('400 Bad Request', ONLY);
const NOT_FOUND = answer('404 Not Found', ONLY);
const NOT_ALLOWED = answer('405 Method Not Allowed', ONLY, 'allow: GET, HEAD');
const UNAVAILABLE = answer('503 Service Unavailable', 'The log of the daemon says why.\n');

export class MetricsServer {
  readonly #options: MetricsServerOptions;
  readonly #server: Server;
  /** With their sources, oldest first. */
  readonly #sockets = new Map<Socket, string>();
  readonly #turns = new Turns();
  #running = false;
  /** Rings when a port that could not be opened is tried again. */
  #timer: NodeJS.Timeout | undefined;
  #metrics: { readonly answer: Promise<Answer>; readonly atMs: Millis } | null = null;
  /** Why the port is not open, as it was logged; null: it is open. */
  #trouble: string | null = 'not yet opened';

  constructor(options: MetricsServerOptions) {
    this.#options = options;
    this.#server = createServer((socket) => this.#serve(socket));
    this.#server.on('listening', () => this.#opened());
    this.#server.on('error', (error: NodeJS.ErrnoException) => this.#failed(error));
  }

  /** Returns at once. The log says whether the port could be opened. */
  start(): void {
    this.#running = true;
    this.#open();
  }

  /** Ends every connection. */
  async stop(): Promise<void> {
    this.#running = false;
    clearTimeout(this.#timer);
    const closed = new Promise<void>((resolve) => this.#server.close(() => resolve()));
    for (const socket of this.#sockets.keys()) socket.destroy();
    await closed;
  }

  #open(): void {
    const { host, port } = this.#options;
    if (!this.#server.listening) this.#server.listen(port, host);
  }

  #openAfter(ms: Millis): void {
    clearTimeout(this.#timer);
    if (this.#running) this.#timer = setTimeout(() => this.#open(), ms);
  }

  #opened(): void {
    if (this.#trouble === null) return;
    this.#trouble = null;
    const { host, port, logger } = this.#options;
    logger.info('metrics are served', { host, port });
  }

  #failed(error: NodeJS.ErrnoException): void {
    const { host, port, logger, retryMs = RETRY_MS } = this.#options;
    const code = listenProblem(error.code);
    if (this.#trouble !== code) {
      logger.error('failed to serve metrics', { code, host, port, reason: error.message, retryMs });
    }
    this.#trouble = code;
    this.#openAfter(retryMs);
  }

  #serve(socket: Socket): void {
    this.#sockets.set(socket, sourceOf(socket.remoteAddress));
    if (this.#sockets.size > MAX_CONNECTIONS) this.#freeUpSpace();
    const limitMs = this.#options.connectionLimitMs ?? CONNECTION_LIMIT_MS;
    const limit = setTimeout(() => socket.destroy(), limitMs);
    socket.once('close', () => {
      clearTimeout(limit);
      this.#sockets.delete(socket);
    });
    // A client that went away needs no answer; `close` follows.
    socket.on('error', () => undefined);
    this.#read(socket);
  }

  #freeUpSpace(): void {
    const sources = Map.groupBy(this.#sockets.keys(), (socket) => this.#sockets.get(socket));
    const [oldest] = [...sources.values()].reduce((a, b) => (b.length > a.length ? b : a));
    oldest?.destroy();
  }

  #read(socket: Socket): void {
    let request = '';
    let pieces = 0;
    socket.setEncoding('latin1');
    socket.on('data', (piece: string) => {
      request += piece;
      pieces += 1;
      const whole = request.includes('\r\n\r\n');
      if (!whole && pieces < MAX_PIECES && request.length < MAX_REQUEST_BYTES) return;
      // Further requests on this connection are never read.
      socket.pause();
      socket.removeAllListeners('data');
      void this.#answer(socket, whole ? request : '');
    });
  }

  async #answer(socket: Socket, request: string): Promise<void> {
    await this.#turns.take(socket);
    const line = request.slice(0, request.indexOf('\r\n'));
    const [method, target = '', version = ''] = line.split(' ', 3);
    const isHttp = version === 'HTTP/1.1' || version === 'HTTP/1.0';
    const reads = method === 'GET' || method === 'HEAD';
    let { head, body } = isHttp ? NOT_FOUND : BAD_REQUEST;
    if (isHttp && target.split('?', 1)[0] === '/metrics') {
      ({ head, body } = reads ? await this.#current() : NOT_ALLOWED);
    }
    socket.write(head);
    if (method !== 'HEAD') socket.write(body);
    socket.destroySoon();
  }

  #current(): Promise<Answer> {
    const { text, logger } = this.#options;
    const atMs = performance.now();
    if (this.#metrics !== null && atMs - this.#metrics.atMs < SHARED_MS)
      return this.#metrics.answer;
    const current = text()
      .then((metrics) => answer('200 OK', metrics, `content-type: ${EXPOSITION_TYPE}`))
      .catch((error: unknown) => {
        logger.error('failed to collect metrics', { error: String(error) });
        return UNAVAILABLE;
      });
    this.#metrics = { answer: current, atMs };
    return current;
  }
}
