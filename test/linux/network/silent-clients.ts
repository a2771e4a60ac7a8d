/**
 * TCP clients that connect once, never send, and have no timeout. Each line of input is a request in JSON, and gets
 * one line of output: how many clients are in each state.
 */
import { connect, type Socket } from 'node:net';
import { createInterface } from 'node:readline';
import { setImmediate as nextTurn } from 'node:timers/promises';

export type Request =
  | {
      readonly kind: 'connect';
      readonly host: string;
      readonly port: number;
      readonly count: number;
    }
  | { readonly kind: 'count' | 'forget' };

/** A state is `connecting`, `open`, `closed`, or the code of an error. */
export type States = Readonly<Record<string, number>>;

const states = new Map<Socket, string>();

function addClient(host: string, port: number): void {
  const socket = connect({ host, port }).resume();
  const enter = (state: string) => states.has(socket) && states.set(socket, state);
  states.set(socket, 'connecting');
  socket.on('connect', () => enter('open'));
  socket.on('end', () => enter('closed'));
  socket.on('error', ({ code }: NodeJS.ErrnoException) => enter(String(code)));
}

for await (const line of createInterface(process.stdin)) {
  const request = JSON.parse(line) as Request;
  if (request.kind === 'connect')
    for (let made = 0; made < request.count; made += 1) addClient(request.host, request.port);
  if (request.kind === 'forget') {
    for (const socket of states.keys()) socket.destroy();
    states.clear();
  }
  // After two turns, each new client has sent its SYN, and each has heard what its kernel knew before this request.
  await nextTurn();
  await nextTurn();
  const byState = Map.groupBy(states.values(), (state) => state);
  const counts = Array.from(byState, ([state, { length }]) => [state, length]);
  console.log(JSON.stringify(Object.fromEntries(counts)));
}
process.exit(0);
