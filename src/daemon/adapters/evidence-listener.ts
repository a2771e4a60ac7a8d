/**
 * Receives the UDP datagrams in which guardians publish the secret of a torn-down epoch. Any host can send
 * one. `peers/teardown-evidence.ts` believes only a secret whose hash is committed.
 */
import { createSocket, type Socket } from 'node:dgram';
import { once } from 'node:events';
import { z } from 'zod';
import type { GuardianEvidence } from '../../lease/guardian/messages.ts';
import { HoldfastError } from '../../lib/error.ts';
import { listenProblem } from '../../linux/network/listen-problem.ts';

type Receiver = (evidence: GuardianEvidence) => void;

const MAX_DATAGRAM_BYTES = 1_024;

const datagram = z.object({
  kind: z.literal('torn-down'),
  clusterId: z.string(),
  group: z.string(),
  epoch: z.int(),
  secret: z.string(),
});

export class UdpEvidenceListener {
  readonly #addresses: readonly string[];
  readonly #sockets: Socket[] = [];

  /** `host:port` of this node on each interconnect: the mesh's own addresses, but UDP. */
  constructor(addresses: readonly string[]) {
    this.#addresses = addresses;
  }

  /**
   * Listens on every address, or on none.
   * @throws HoldfastError PORT_IN_USE, ADDRESS_NOT_LOCAL, LISTEN_FAILED
   */
  async start(handler: Receiver): Promise<void> {
    try {
      for (const address of this.#addresses) this.#sockets.push(await listen(address, handler));
    } catch (error) {
      await this.stop();
      throw error;
    }
  }

  async stop(): Promise<void> {
    await Promise.all(this.#sockets.splice(0).map((socket) => socket[Symbol.asyncDispose]()));
  }
}

async function listen(address: string, handler: Receiver): Promise<Socket> {
  const separator = address.lastIndexOf(':');
  const host = address.slice(0, separator).replace(/^\[|\]$/g, '');
  const port = Number(address.slice(separator + 1));
  const socket = createSocket(host.includes(':') ? 'udp6' : 'udp4');
  const listening = once(socket, 'listening');
  socket.bind({ address: host, port, exclusive: true });
  await listening.catch((cause: NodeJS.ErrnoException) => {
    socket.close();
    const context = { address: `${address}/udp`, reason: cause.message };
    throw new HoldfastError(listenProblem(cause.code), context, { cause });
  });
  socket.on('error', () => undefined); // a lost datagram costs a lease, never the daemon
  return socket.on('message', (bytes) => {
    const evidence = parse(bytes);
    if (evidence !== null) handler(evidence);
  });
}

function parse(bytes: Uint8Array): GuardianEvidence | null {
  if (bytes.length > MAX_DATAGRAM_BYTES) return null;
  try {
    return datagram.parse(JSON.parse(new TextDecoder().decode(bytes)));
  } catch {
    return null; // An unknown peer's datagram.
  }
}
