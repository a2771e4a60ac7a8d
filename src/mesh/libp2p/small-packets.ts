/**
 * libp2p's TCP transport, with packets that fit through a network with a wrong MTU.
 *
 * Such a network drops large packets silently. One lost packet would stop its whole connection, and a snapshot would
 * never arrive. The listener's limit holds for both directions, so the dialling side needs none.
 */
import type { Server } from 'node:net';
import { tcp } from '@libp2p/tcp';
import { limitSegments } from '../../linux/network/packet-size.ts';

/** With its headers, a segment stays below 1280 bytes, the least MTU of IPv6 (RFC 8200 §5). */
const SEGMENT_BYTES = 1200;

export const tcpWithSmallPackets: typeof tcp = (options) => (components) => {
  const transport = tcp(options)(components);
  const createListener = transport.createListener.bind(transport);
  transport.createListener = (listening) => {
    const listener = createListener(listening);
    const server: Server = Reflect.get(listener, 'server');
    server.on('listening', () => limitSegments(server, SEGMENT_BYTES));
    return listener;
  };
  return transport;
};
