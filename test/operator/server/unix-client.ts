/** A client that sends exactly the bytes that a test means, over a Unix socket. */
import { once } from 'node:events';
import { type IncomingMessage, type RequestOptions, request } from 'node:http';
import { connect, type Socket } from 'node:net';
import type { Readable } from 'node:stream';
import { text as readAll } from 'node:stream/consumers';

export type Reply = {
  readonly status: number;
  readonly type: string;
  readonly headers: Readonly<Record<string, unknown>>;
  readonly text: string;
  readonly json: Record<string, unknown>;
};

export async function ask(
  socketPath: string,
  method: string,
  path: string,
  options: {
    readonly body?: string | Buffer;
    readonly headers?: Readonly<Record<string, string>>;
  } = {},
): Promise<Reply> {
  const { body, headers } = options;
  const type = body === undefined ? {} : { 'content-type': 'application/json' };
  const response = await respond(
    { socketPath, method, path, headers: { ...type, ...headers } },
    body,
  );
  const text = await readAll(response);
  const contentType = response.headers['content-type'] ?? '';
  const json = /json/.test(contentType) ? JSON.parse(text) : {};
  return {
    status: response.statusCode ?? 0,
    type: contentType,
    headers: response.headers,
    text,
    json,
  };
}

/** Sends raw bytes and answers what comes back until the other side closes. */
export async function sendBytes(socketPath: string, bytes: string | Buffer): Promise<string> {
  const socket: Socket = connect(socketPath);
  const text = collect(socket);
  socket.write(bytes);
  await once(socket, 'close');
  return text();
}

/** Sends a request on a connection of its own. Resolves when the head of the response has come. */
export function respond(options: RequestOptions, body?: string | Buffer): Promise<IncomingMessage> {
  return new Promise((resolve, reject) => {
    request({ ...options, agent: false }, resolve)
      .on('error', reject)
      .end(body);
  });
}

/** Opens the stream of events. */
export async function watchEvents(options: RequestOptions) {
  const response = await respond({ ...options, path: '/v1/events' });
  return { text: collect(response), close: () => void response.destroy() };
}

/** Returns a function that gives all text so far. An error only ends the text. */
function collect(stream: Readable): () => string {
  const chunks: string[] = [];
  stream.setEncoding('utf8').on('data', (chunk: string) => chunks.push(chunk));
  stream.on('error', () => undefined);
  return () => chunks.join('');
}
