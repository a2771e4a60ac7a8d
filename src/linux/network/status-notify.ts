/**
 * Tells an NFSv3 client that its server has restarted (SM_NOTIFY). The client then reclaims its locks.
 * sm-notify(8) does the same, but it refuses a source address that has no host name.
 *
 * Reference: RFC 5531 (RPC), RFC 1833 (rpcbind); Open Group XNFS, "Network Status Monitor Protocol".
 */
import { randomInt } from 'node:crypto';
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { isIPv6 } from 'node:net';

export type Restart = {
  /** The address that the client has mounted. The notice comes from it. */
  readonly server: string;
  readonly client: string;
  /** Odd, and different for each start. A client ignores the number that it has heard last. */
  readonly state: number;
  readonly rpcbindPort?: number;
};

const STATUS = [100_024, 1];
const NOTIFY = [...STATUS, 6];
const GET_ADDRESS = [100_000, 3, 3];

/** One attempt, until the signal aborts. False: the client has not confirmed, or the address is not up yet. */
export async function notifyOfRestart(restart: Restart, signal: AbortSignal): Promise<boolean> {
  const { server, client, state, rpcbindPort = 111 } = restart;
  const socket = createSocket(isIPv6(server) ? 'udp6' : 'udp4');
  socket.on('error', () => {}); // `once` reports an error that matters.
  const call = async (port: number, procedure: number[], values: (number | string)[]) => {
    const id = randomInt(2 ** 31);
    // A call of RPC version 2, without credentials and verifier.
    socket.send(xdr([id, 0, 2, ...procedure, 0, 0, 0, 0, ...values]), port, client);
    const [reply] = (await once(socket, 'message', { signal })) as [Buffer];
    const success = xdr([id, 1, 0, 0, 0, 0]);
    return reply.subarray(0, success.length).equals(success)
      ? reply.subarray(success.length)
      : null;
  };
  try {
    await once(socket.bind(0, server), 'listening', { signal });
    const transport = isIPv6(server) ? 'udp6' : 'udp';
    const address = await call(rpcbindPort, GET_ADDRESS, [...STATUS, transport, '', '']);
    const [, high, low] = /\.(\d+)\.(\d+)\0*$/.exec(address?.toString('latin1') ?? '') ?? [];
    if (high === undefined) return false;
    return (await call(256 * Number(high) + Number(low), NOTIFY, [server, state])) !== null;
  } catch {
    return false; // The caller tries again.
  } finally {
    socket.close();
  }
}

/** Numbers take four bytes. A text is its length and its letters, padded to four bytes. */
function xdr(values: readonly (number | string)[]): Buffer {
  const parts = values.map((value) => {
    const text = typeof value === 'string' ? value : '';
    const part = Buffer.alloc(4 + 4 * Math.ceil(text.length / 4));
    part.writeUInt32BE(typeof value === 'string' ? value.length : value);
    part.write(text, 4, 'latin1');
    return part;
  });
  return Buffer.concat(parts);
}
