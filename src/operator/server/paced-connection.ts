/**
 * Stands between a client and Node's HTTP parser. By itself, the parser reads up to 2 MB of a connection at once,
 * and starts every request in them. That holds up the event loop for seconds.
 *
 * A paced connection hands over one small piece in each of its turns, and a piece has the head of one request at most.
 * It hands over nothing while a complete request waits for its answer.
 */
import type { IncomingMessage, Server, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import { Duplex } from 'node:stream';
import { Server as TlsServer } from 'node:tls';
import { assert } from '../../lib/assert.ts';
import type { Turns } from '../../linux/turns.ts';

const PIECE_BYTES = 16_384;
const END_OF_HEAD = '\r\n\r\n';

/**
 * Paces all connections of a new server. `turnsOf` returns null for a connection that must not be parsed, and then
 * ends that connection itself.
 */
export function pace(server: Server, turnsOf: (socket: Socket) => Turns | null): void {
  const event = server instanceof TlsServer ? 'secureConnection' : 'connection';
  const [parse, ...others] = server.listeners(event);
  assert(parse !== undefined && others.length === 0, 'only the parser waits for connections');
  server.removeAllListeners(event).on(event, (socket: Socket) => {
    const turns = turnsOf(socket);
    if (turns !== null) parse.call(server, new PacedConnection(socket, turns));
  });
  server.prependListener('request', (request, response) => {
    connectionOf(request).awaitAnswer(request, response);
  });
}

/** The client's own socket. `request.socket` is the paced connection. */
export function socketOf(request: IncomingMessage): Socket {
  return connectionOf(request).socket;
}

function connectionOf({ socket }: { readonly socket: Duplex }): PacedConnection {
  assert(socket instanceof PacedConnection, 'the server is paced');
  return socket;
}

class PacedConnection extends Duplex {
  readonly socket: Socket;
  readonly #pieces: AsyncGenerator<Buffer, null>;
  /** The requests without a whole answer. Each promise resolves when its answer has left. */
  readonly #unanswered = new Map<IncomingMessage, Promise<unknown>>();

  constructor(socket: Socket, turns: Turns) {
    // Pieces that were read ahead would reach the parser together.
    super({ readableHighWaterMark: 0 });
    this.socket = socket;
    this.#pieces = this.#piecesIn(turns);
    socket.on('error', (error) => this.destroy(error));
    socket.on('close', () => this.destroy());
    socket.on('timeout', () => this.emit('timeout'));
  }

  awaitAnswer(request: IncomingMessage, response: ServerResponse): void {
    const closed = new Promise((resolve) => response.once('close', resolve));
    this.#unanswered.set(
      request,
      closed.then(() => this.#unanswered.delete(request)),
    );
  }

  /** The HTTP server ends idle connections with this. */
  setTimeout(limitMs: number): this {
    this.socket.setTimeout(limitMs);
    return this;
  }

  override _read(): void {
    this.#pieces.next().then(
      ({ value }) => this.push(value),
      (error) => this.destroy(error),
    );
  }

  override _write(chunk: Buffer, _encoding: string, done: (error?: Error | null) => void): void {
    this.socket.write(chunk, done);
  }

  override _final(done: () => void): void {
    this.socket.destroySoon();
    done();
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    this.socket.destroy();
    done(error);
  }

  async *#piecesIn(turns: Turns): AsyncGenerator<Buffer, null> {
    for await (const chunk of this.socket.iterator({ destroyOnReturn: false })) {
      for (let unread: Buffer = chunk; unread.length > 0;) {
        for (const [request, answered] of this.#unanswered) if (request.complete) await answered;
        await turns.take(this);
        const at = unread.subarray(0, PIECE_BYTES).indexOf(END_OF_HEAD);
        const length = at < 0 ? PIECE_BYTES : at + END_OF_HEAD.length;
        yield unread.subarray(0, length);
        unread = unread.subarray(length);
      }
    }
    return null;
  }
}
