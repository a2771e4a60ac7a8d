/** The network witness's listener. It answers one request at a time on each connection, and closes it at any fault. */
import { type KeyObject, randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { messageOf } from '../../../../lib/error.ts';
import { monotonicClock } from '../../../../linux/clock.ts';
import { Records } from './records.ts';
import { UnknownPeers } from './unknown-peers.ts';
import {
  isRequest,
  isSigned,
  jsonIn,
  keyText,
  MAX_LINE_LENGTH,
  PROTOCOL,
  publicKeyOf,
  signedLine,
} from './wire.ts';

export type WitnessOptions = {
  /** Undefined: all addresses. */
  readonly host: string | undefined;
  readonly port: number;
  readonly directory: string;
  readonly maxClusters: number;
};

type Shared = {
  readonly records: Records;
  readonly key: KeyObject;
  readonly unknownPeers: UnknownPeers;
};

const MAX_CONNECTIONS = 4_096;
/** Nodes ask every few seconds, so a connection that is silent for this long is dead. */
const IDLE_MS = 300_000;

/** Each signature leaves native memory that V8 does not count, and that only a full collection frees. */
const REQUESTS_PER_COLLECTION = 400;
let requests = 0;

/** `clock` measures how long an unknown peer may stay connected. */
export async function startWitness(
  { host, port, directory, maxClusters }: WitnessOptions,
  clock = monotonicClock,
) {
  const records = new Records(directory, maxClusters);
  const key = await records.open();
  const sockets = new Set<Socket>();
  const unknownPeers = new UnknownPeers(clock);
  const server = createServer({ noDelay: true }, (socket) => {
    sockets.add(socket.on('close', () => sockets.delete(socket)));
    serve(socket, { records, key, unknownPeers });
  });
  server.maxConnections = MAX_CONNECTIONS;
  await once(server.listen({ host, port }), 'listening');
  return {
    key: keyText(key),
    secretPath: records.secretPath,
    port: (server.address() as AddressInfo).port,
    async stop(): Promise<void> {
      for (const socket of sockets) socket.destroy();
      await new Promise((resolve) => server.close(resolve));
    },
  };
}

/** It uses plain events, which need less memory than `linux/lines.ts`. Requests are ASCII. */
function serve(socket: Socket, { records, key, unknownPeers }: Shared): void {
  // A broken connection or an unknown peer's garbage is not worth a line in the log.
  const end = (): void => void socket.destroy();
  unknownPeers.add(socket);
  const greeting = `${PROTOCOL} ${keyText(key)} ${randomBytes(16).toString('base64url')}`;
  let received = '';
  const answer = async (line: string): Promise<void> => {
    if (++requests % REQUESTS_PER_COLLECTION === 0) globalThis.gc?.();
    const request: unknown = JSON.parse(jsonIn(line));
    if (!isRequest(request) || !isSigned(line, greeting, publicKeyOf(request.key))) return end();
    const reply = await records.answer(request).catch((error: unknown) => ({
      refused: `it cannot use the cluster's file: ${messageOf(error)}`,
    }));
    const answered = `${signedLine(reply, line, key)}\n`;
    if ('refused' in reply) return void socket.end(answered, end);
    unknownPeers.remove(socket);
    received = '';
    // A node that reads no replies must not fill the memory.
    if (!socket.write(answered)) end();
  };
  socket.on('data', (chunk: Buffer) => {
    const isBusy = received.endsWith('\n');
    received += chunk.toString('latin1');
    if (isBusy || received.length > MAX_LINE_LENGTH) end();
    else if (received.endsWith('\n'))
      unknownPeers.run(socket, () => void answer(received.slice(0, -1)).catch(end));
  });
  socket.on('error', end).on('close', () => unknownPeers.remove(socket));
  socket.setTimeout(IDLE_MS, end).write(`${greeting}\n`);
}
