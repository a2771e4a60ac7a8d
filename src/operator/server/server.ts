/**
 * The operator server: HTTP and JSON on a Unix socket. For each request it checks the user's rights, finds the
 * route, and asks the daemon with a deadline. A refusal becomes a problem document.
 *
 * It runs in the loop that renews the leases. So clients take turns, and a user without rights is never parsed.
 *
 * It uses `node:http` directly, because a web framework costs every daemon more than 10 MB.
 */
import { createServer, type IncomingMessage, type ServerResponse, STATUS_CODES } from 'node:http';
import type { Socket } from 'node:net';
import querystring from 'node:querystring';
import type { Duplex } from 'node:stream';
import { HISTORY_LIMIT } from '../../cluster/state.ts';
import { assertDefined } from '../../lib/assert.ts';
import { HoldfastError, messageOf } from '../../lib/error.ts';
import { LIMITS, type Limit, limitText } from '../../lib/limits.ts';
import { monotonicClock as clock } from '../../linux/clock.ts';
import { withDeadline } from '../../linux/deadline.ts';
import { type PeerCredentials, peerCredentials } from '../../linux/host/peer-credentials.ts';
import { Turns } from '../../linux/turns.ts';
import { PLAIN_PATHS } from '../api/operations.ts';
import type { Daemon } from '../api/operator.ts';
import { EXPOSITION_TYPE } from '../metrics/metrics.ts';
import { type Access, type AccessRules, accessOf, OPEN, socketRights } from './access.ts';
import { authorOf } from './author.ts';
import { bytesOf, writerFor } from './disclosure.ts';
import { EventStream } from './event-stream.ts';
import { badRequest, readBody, send, sendProblem } from './http.ts';
import { pace, socketOf } from './paced-connection.ts';
import { callDaemon, findRoute } from './routes.ts';
import { listenOn } from './socket.ts';

export type OperatorServerOptions = {
  readonly daemon: Daemon;
  readonly socketPath: string;
  readonly version?: string;
  /** Default: every user who can connect may do everything. */
  readonly access?: AccessRules;
  /** Called for a bug in the daemon, never for a client's mistake. */
  readonly failed?: (error: unknown) => void;
  readonly requestLimitMs?: number;
  readonly maxWatchers?: number;
  readonly maxWaitingEvents?: number;
};

/** Longer than the daemon's own deadlines, so that its more precise refusal comes first. */
const REQUEST_LIMIT_MS = 15_000;
const MAX_WAITING_EVENTS = 256;
/** Each kind of user has its own places, so no user can lock out one with more rights. */
export const MAX_CONNECTIONS: Readonly<Record<Access, number>> = {
  admin: LIMITS.adminConnections.most,
  'read-only': LIMITS.readerConnections.most,
  none: 8,
};
/** This many further clients with rights may wait to be told of the limit. Any more only see the connection close. */
const MAX_TURNED_AWAY = 512;
/** A client has five seconds to send its request. */
const HTTP_OPTIONS = {
  requestTimeout: 5_000,
  headersTimeout: 5_000,
  connectionsCheckingInterval: 1_000,
  maxHeaderSize: LIMITS.headerBytes.most,
};
const JSON_TYPE = 'application/json; charset=utf-8';

/** The credentials of a connection cannot change, so the kernel is asked once. */
type Client = {
  readonly peer: PeerCredentials;
  readonly access: Access;
  /** Resolves when the daemon has done the work of the last request. */
  work: Promise<void>;
};

export const createOperatorServer = (options: OperatorServerOptions) => new OperatorServer(options);

export class OperatorServer {
  readonly #options: OperatorServerOptions;
  readonly #streams = new Map<EventStream, Access>();
  /** A client that hangs up keeps its place until its work is done. It could otherwise queue work without a bound. */
  readonly #clients = new Map<Socket, Client>();
  readonly #turnedAway = new Set<Socket>();
  readonly #server = createServer(HTTP_OPTIONS, (request, response) => {
    const client = assertDefined(this.#clients.get(socketOf(request)), 'an admitted connection');
    client.work = this.#answer(client, request, response).catch((error) =>
      this.#refuse(error, response),
    );
  });
  /** Readers wait for each other, but an admin does not wait for them. */
  readonly #turns = { admin: new Turns(), 'read-only': new Turns() };
  #document: string | undefined;
  #unsubscribe: () => void = () => undefined;

  constructor(options: OperatorServerOptions) {
    this.#options = options;
    pace(this.#server, (socket) => this.#admit(socket));
    this.#server.on('clientError', (error: NodeJS.ErrnoException, socket) => {
      const isTooLarge = error.code === 'HPE_HEADER_OVERFLOW';
      const detail = isTooLarge ? limitText(LIMITS.headerBytes) : error.message;
      refuseUnparsed(socket, 400, new HoldfastError('BAD_REQUEST', { detail }));
    });
  }

  /** @throws {HoldfastError} SOCKET_IN_USE, NOT_A_SOCKET, SOCKET_UNUSABLE */
  async start(): Promise<void> {
    const { daemon, socketPath, access = OPEN } = this.#options;
    await listenOn(this.#server, socketPath, socketRights(access));
    this.#unsubscribe = daemon.subscribe((event) => {
      for (const stream of this.#streams.keys()) stream.send(event);
    });
  }

  /** Ends every connection and removes the socket. */
  async stop(): Promise<void> {
    this.#unsubscribe();
    for (const stream of this.#streams.keys()) stream.stop();
    const closed = new Promise((resolve) => this.#server.close(resolve));
    for (const socket of [...this.#clients.keys(), ...this.#turnedAway]) socket.destroy();
    await closed;
  }

  #admit(socket: Socket): Turns | null {
    try {
      const peer = peerCredentials(socket);
      const access = accessOf(peer, this.#options.access ?? OPEN, process.getuid?.() ?? 0);
      const equals = [...this.#clients.values()].filter((client) => client.access === access);
      if (equals.length < MAX_CONNECTIONS[access]) {
        const client = { peer, access, work: Promise.resolve() };
        this.#clients.set(socket, client);
        socket.once('close', () => void client.work.then(() => this.#clients.delete(socket)));
        if (access !== 'none') return this.#turns[access];
        turnAway(socket, 403, new HoldfastError('NOT_PERMITTED', { uid: peer.uid, access }));
        return null;
      }
      if (access !== 'none' && this.#turnedAway.size < MAX_TURNED_AWAY) {
        this.#tellOfLimit(
          socket,
          LIMITS[access === 'admin' ? 'adminConnections' : 'readerConnections'],
        );
        return null;
      }
    } catch (error) {
      this.#options.failed?.(error);
    }
    socket.destroy();
    return null;
  }

  #tellOfLimit(socket: Socket, limit: Limit): void {
    this.#turnedAway.add(socket);
    socket.once('close', () => this.#turnedAway.delete(socket));
    turnAway(socket, 503, new HoldfastError('TOO_MANY_CONNECTIONS', { detail: limitText(limit) }));
  }

  async #answer(
    { peer, access }: Client,
    request: IncomingMessage,
    response: ServerResponse,
  ): Promise<void> {
    const { daemon, version = '0' } = this.#options;
    const { method = '', url = '', headers } = request;
    const permitted = access === 'admin' || (access === 'read-only' && method === 'GET');
    if (!permitted) throw new HoldfastError('NOT_PERMITTED', { uid: peer.uid, access, method });
    const [path = '', search = ''] = url.split(/\?(.*)/s);
    switch (`${method} ${path}`) {
      case `GET ${PLAIN_PATHS.events}`:
        return this.#watch(response, access, headers['last-event-id']?.toString());
      case `GET ${PLAIN_PATHS.metrics}`:
        return send(response, EXPOSITION_TYPE, await this.#limited(daemon.metrics()));
      case `GET ${PLAIN_PATHS.openApi}`: {
        // Most daemons are never asked for it, and save the memory of its schemas.
        const { openApiDocument } = await import('./openapi.ts');
        this.#document ??= JSON.stringify(openApiDocument(version));
        return send(response, JSON_TYPE, this.#document);
      }
    }
    const found = findRoute(method, path, response);
    const body = method === 'POST' ? await readBody(request, found.route.bodyLimit) : undefined;
    const asked = { query: querystring.parse(search), body, by: authorOf(headers, peer.uid) };
    const answer = await this.#limited(callDaemon(daemon, found, asked));
    send(response, JSON_TYPE, bytesOf(answer, access));
  }

  #watch(response: ServerResponse, access: Access, lastEventId: string | undefined): void {
    const { daemon, maxWatchers = LIMITS.watchers.most, maxWaitingEvents } = this.#options;
    if (lastEventId !== undefined && !/^\d{1,15}$/.test(lastEventId)) {
      throw badRequest('header.last-event-id', 'the index of an entry of the history');
    }
    const watchers = [...this.#streams.values()].filter((candidate) => candidate === access).length;
    if (watchers >= maxWatchers) {
      const detail = limitText({ ...LIMITS.watchers, most: maxWatchers });
      throw new HoldfastError('TOO_MANY_WATCHERS', { watchers, detail });
    }
    const stream = new EventStream(
      response,
      writerFor(access),
      maxWaitingEvents ?? MAX_WAITING_EVENTS,
    );
    this.#streams.set(stream, access);
    stream.start(() => this.#streams.delete(stream));
    if (lastEventId === undefined) return;
    stream.hold();
    this.#limited(daemon.history({ limit: HISTORY_LIMIT })).then(
      ({ data }) => stream.resume(Number(lastEventId), data),
      // A client of server-sent events reconnects by itself.
      () => stream.stop(),
    );
  }

  #limited<T>(work: Promise<T>): Promise<T> {
    const limitMs = this.#options.requestLimitMs ?? REQUEST_LIMIT_MS;
    const late = (): never => {
      throw new HoldfastError('REQUEST_TIMED_OUT', { limitMs });
    };
    return withDeadline({ clock, timeoutMs: limitMs, work: () => work, late });
  }

  #refuse(error: unknown, response: ServerResponse): void {
    const known = error instanceof HoldfastError;
    if (!known) this.#options.failed?.(error);
    const problem = known ? error : new HoldfastError('INTERNAL', { detail: messageOf(error) });
    if (response.headersSent) response.destroy();
    else sendProblem(response, problem);
  }
}

/** Answers after the first bytes. A client that writes to a closed socket would not read the refusal. */
function turnAway(socket: Socket, status: number, error: HoldfastError): void {
  socket.on('error', () => socket.destroy());
  socket.setTimeout(HTTP_OPTIONS.headersTimeout, () => socket.destroy());
  socket.once('readable', () => refuseUnparsed(socket, status, error));
}

/** Answers bytes for which Node provides no response object, and ends the connection. */
function refuseUnparsed(socket: Duplex, status: number, error: HoldfastError): void {
  const problem = JSON.stringify(error.toProblem());
  const head = `HTTP/1.1 ${status} ${STATUS_CODES[status]}\r\nconnection: close\r\n`;
  const type = 'content-type: application/problem+json\r\n';
  const length = `content-length: ${Buffer.byteLength(problem)}\r\n\r\n`;
  if (socket.writable) socket.end(head + type + length + problem, () => socket.destroy());
  else socket.destroy();
}
