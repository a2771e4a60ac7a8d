/** The client of the demo's emulated network segment: one line of JSON in each direction. */
import { createConnection } from 'node:net';
import { addAbortSignal } from 'node:stream';
import { HoldfastError } from '../../lib/error.ts';
import type { Bound } from '../deadline.ts';
import { lines } from '../lines.ts';
import { splitEndpoint } from './endpoint.ts';

export type SegmentRequest =
  /** Like a gratuitous ARP: from now on the address's traffic goes to `target` (`host:port`). */
  | {
      readonly kind: 'announce';
      readonly address: string;
      readonly node: string;
      readonly target: string;
    }
  /** Without effect when another node has announced the address since. */
  | { readonly kind: 'withdraw'; readonly address: string; readonly node: string }
  | { readonly kind: 'who-has'; readonly address: string };

export type SegmentReply =
  | { readonly ok: true; readonly node: string | null; readonly target: string | null }
  | { readonly ok: false; readonly reason: string };

const LONGEST_REPLY = 4_096;

/**
 * Asks the segment at `segment`, the path of a Unix socket or `host:port`.
 *
 * @throws HoldfastError SEGMENT_UNREACHABLE; the signal's reason when it aborts.
 */
export async function askSegment(
  segment: string,
  request: SegmentRequest,
  { timeoutMs, signal }: Omit<Bound, 'clock'>,
): Promise<SegmentReply> {
  signal?.throwIfAborted();
  const connection = createConnection(splitEndpoint(segment) ?? { path: segment });
  if (signal !== undefined) addAbortSignal(signal, connection);
  connection.setTimeout(timeoutMs, () =>
    connection.destroy(new HoldfastError('ACTION_TIMED_OUT', { timeoutMs })),
  );
  connection.write(`${JSON.stringify(request)}\n`);
  try {
    // Leaving the loop closes the connection.
    for await (const line of lines(connection, LONGEST_REPLY)) {
      const reply: SegmentReply = JSON.parse(line);
      if ('ok' in reply) return reply;
      break;
    }
  } catch (error) {
    signal?.throwIfAborted();
    const { message: reason, code: errno } = error as NodeJS.ErrnoException;
    throw new HoldfastError('SEGMENT_UNREACHABLE', { segment, reason, errno });
  }
  throw new HoldfastError('SEGMENT_UNREACHABLE', { segment, reason: 'it sent no valid answer' });
}
