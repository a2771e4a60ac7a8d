/**
 * Sends the proof of a teardown to every other member on every interconnect. It repeats the datagram for a second,
 * because UDP may lose it. The proof needs no signature: the log holds the hash of the secret.
 */
import { createSocket } from 'node:dgram';
import { isIPv6 } from 'node:net';
import type { Clock } from '../../lib/clock.ts';
import type { Millis } from '../../lib/ids.ts';
import { splitEndpoint } from '../../linux/network/endpoint.ts';
import type { GuardianEvidence } from './messages.ts';

/** Pauses before each sending. */
const PAUSES_MS: readonly Millis[] = [0, 20, 50, 100, 200, 300, 400];

/** Resolves after the last repetition. Failures are only logged: the cluster then waits for the lease. */
export async function publish(
  evidence: GuardianEvidence,
  to: readonly string[],
  { clock, log }: { readonly clock: Clock; readonly log: (line: string) => void },
): Promise<void> {
  const datagram = Buffer.from(JSON.stringify(evidence));
  const targets = to.flatMap((target) => splitEndpoint(target) ?? []);
  if (targets.length < to.length) log(`unreadable targets among ${to.join(' ')}`);
  const sockets = { 4: createSocket('udp4'), 6: createSocket('udp6') };
  for (const socket of Object.values(sockets)) {
    socket.on('error', (error) => log(`proof not sent: ${error.message}`));
  }
  try {
    for (const pauseMs of PAUSES_MS) {
      await clock.after(pauseMs);
      for (const { host, port } of targets) {
        sockets[isIPv6(host) ? 6 : 4].send(datagram, port, host, (error) => {
          if (error !== null) log(`proof not sent to ${host}: ${error.message}`);
        });
      }
    }
    // The last datagrams leave before the sockets close.
    await clock.after(20);
  } finally {
    for (const socket of Object.values(sockets)) socket.close();
  }
}
