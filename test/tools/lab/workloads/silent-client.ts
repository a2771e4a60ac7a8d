/**
 * A client that waits for an answer: it connects, sends nothing more, and has no timeout or keepalive. Only a FIN or a
 * reset ends its wait. Each round has a new one for each group.
 */
import { once } from 'node:events';
import { setTimeout as pause } from 'node:timers/promises';
import type { Lab } from '../lab.ts';
import type { Wait } from '../recording/record.ts';

/** The other nodes know a connection of this age. A guest needs longer. */
const KNOWN_AFTER_MS = { native: 1_000, kernel: 3_000 };
const CONNECT_LIMIT_MS = 10_000;
const WAIT = 'exec 3<>/dev/tcp/$0/$1 && echo connected && exec cat <&3 >/dev/null';

type Target = { readonly group: string; readonly address: string; readonly port: number };

/** Resolves when the connection is old enough for a fault. The result ends the client, and tells how it has fared. */
export async function waitSilently(
  lab: Lab,
  { group, address, port }: Target,
): Promise<() => Wait> {
  const program = lab.client.spawn(['bash', '--norc', '-c', WAIT, address, `${port}`]);
  let endedAt: number | null = null;
  const ended = once(program, 'exit').then(() => {
    endedAt = Date.now();
  });
  const connectedAt = await Promise.race([
    once(program.stdout, 'data').then(Date.now),
    ended.then(() => null),
    pause(CONNECT_LIMIT_MS, null, { ref: false }),
  ]);
  await pause(KNOWN_AFTER_MS[lab.kind]);
  return () => {
    program.kill('SIGKILL');
    return { group, connectedAt, endedAt };
  };
}
