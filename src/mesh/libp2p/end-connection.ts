/** The two ways to end a connection. Both work in any state and never throw. */
import type { Connection } from '@libp2p/interface';
import type { Millis } from '../../lib/ids.ts';

/** The time that a peer gets to read our last frame. */
export const LINGER_MS: Millis = 500;

/** Waiting frames may still leave. */
export function closeConnection(connection: Connection): void {
  const signal = AbortSignal.timeout(LINGER_MS);
  connection.close({ signal }).catch(() => abortConnection(connection, 'not closed in time'));
}

/** Sends RST: the peer sees the end at once, and waiting frames are lost. */
export function abortConnection(connection: Connection, reason: string): void {
  const error = new Error(reason);
  try {
    connection.abort(error);
  } catch {
    // libp2p can throw after it has ended the streams. The second call then reaches the socket.
    try {
      connection.abort(error);
    } catch {
      // The socket had been closed before: nothing is left to end.
    }
  }
}
