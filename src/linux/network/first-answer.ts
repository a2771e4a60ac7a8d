/** Opens a TCP connection to a server on this machine, and reports the first thing that the server does with it. */
import { connect, isIPv6 } from 'node:net';
import { abortable, type Bound, withDeadline } from '../deadline.ts';
import type { Endpoint } from './endpoint.ts';
import { acceptedConnections } from './listening.ts';

export type Greeting = {
  /** Left out if the server speaks first. */
  readonly request?: string | Uint8Array;
  /** Sent after the answer, to end the session gracefully. */
  readonly farewell?: string;
  /** Connects from 127.0.0.1 or ::1, for which a server asks no name server. */
  readonly fromLoopback?: boolean;
  /** Connects from the address of the endpoint. */
  readonly fromItself?: boolean;
};

export type FirstAnswer =
  /** `text` is the first piece of the answer, read as UTF-8. */
  | { readonly kind: 'answered'; readonly text: string }
  /** The connection was accepted, and then closed or reset without an answer. */
  | { readonly kind: 'closed' }
  /** The kernel also completes connections for a program that hangs, but only the program can accept them. */
  | { readonly kind: 'silent'; readonly wasAccepted: boolean }
  | { readonly kind: 'unconnected'; readonly error: NodeJS.ErrnoException };

/** @throws the signal's reason when it aborts. */
export async function firstAnswer(
  endpoint: Endpoint,
  { request = '', farewell = '', fromLoopback, fromItself }: Greeting,
  { clock, timeoutMs, signal: outer }: Bound,
): Promise<FirstAnswer> {
  const loopback = isIPv6(endpoint.host) ? '::1' : '127.0.0.1';
  const localAddress = fromItself ? endpoint.host : fromLoopback && loopback;
  const socket = connect({ ...endpoint, ...(localAddress && { localAddress }) });
  const { promise: answer, resolve } = Promise.withResolvers<FirstAnswer>();
  socket.once('connect', () => socket.write(request));
  socket.once('data', (bytes) => {
    resolve({ kind: 'answered', text: bytes.toString() });
    socket.end(farewell);
  });
  socket.once('end', () => resolve({ kind: 'closed' }));
  socket.on('error', (error: NodeJS.ErrnoException) => {
    const wasAccepted = error.code === 'ECONNRESET' || error.code === 'EPIPE';
    resolve(wasAccepted ? { kind: 'closed' } : { kind: 'unconnected', error });
  });
  try {
    const inTime = await withDeadline<FirstAnswer | null>({
      clock,
      timeoutMs,
      outer,
      work: (signal) => abortable(answer, signal),
      late: () => null,
    });
    if (inTime !== null) return inTime;
    const accepted = await acceptedConnections(
      [endpoint.host],
      endpoint.port,
      socket.localPort ?? 0,
    );
    return { kind: 'silent', wasAccepted: accepted > 0 };
  } finally {
    socket.destroy();
  }
}
