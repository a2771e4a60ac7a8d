/**
 * Receives the UDP datagrams in which guardians publish the secret of a torn-down epoch. Any host can send
 * one. `lease/teardown-evidence.ts` believes only a secret whose hash is committed.
 */
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { z } from 'zod';
import type { GuardianEvidence } from '../../../lease/guardian/messages.ts';
import { HoldfastError } from '../../../lib/error.ts';
import { parseJson } from '../../../lib/json.ts';
import { listenProblem } from '../../../linux/network/listen-problem.ts';
import { parseAddress } from '../../../mesh/address.ts';

type Receiver = (evidence: GuardianEvidence) => void;

const MAX_DATAGRAM_BYTES = 1_024;

const datagram = z.object({
  kind: z.literal('torn-down'),
  clusterId: z.string(),
  group: z.string(),
  epoch: z.int(),
  secret: z.string(),
});

/** `address` is the mesh's own, but for UDP. @throws HoldfastError PORT_IN_USE, ADDRESS_NOT_LOCAL, LISTEN_FAILED */
export async function listenForEvidence(address: string, handler: Receiver) {
  const { host, port } = parseAddress(address);
  // Encrypted data arrive at this port too, on sockets that outlive the daemon (`linux/network/esp-socket.ts`).
  const socket = createSocket({ type: host.includes(':') ? 'udp6' : 'udp4', reusePort: true });
  const listening = once(socket, 'listening');
  socket.bind({ address: host, port, exclusive: true });
  await listening.catch((cause: NodeJS.ErrnoException) => {
    socket.close();
    const context = { address: `${address}/udp`, reason: cause.message };
    throw new HoldfastError(listenProblem(cause.code), context, { cause });
  });
  socket.on('error', () => undefined); // a lost datagram costs a lease, never the daemon
  socket.on('message', (bytes) => {
    if (bytes.length > MAX_DATAGRAM_BYTES) return;
    const evidence = datagram.safeParse(parseJson(String(bytes)));
    if (evidence.success) handler(evidence.data);
  });
  return { stop: () => socket[Symbol.asyncDispose]() };
}
