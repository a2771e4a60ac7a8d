/**
 * `node main.ts ADDRESS…`, run in the laboratory's namespace: says, a JSON line each, whenever a
 * guest was heard to speak for one of the addresses, with the kernel's time and the port of the
 * switch. It also asks "who has it?" by broadcast every 25 ms, since a machine that is not asked
 * does not show. It leaves out most frames of a guest that keeps speaking. It says when it has read all frames,
 * because a burst of them makes it lag. Ends with its standard input.
 */

import { readFileSync } from 'node:fs';
import { networkInterfaces } from 'node:os';
import { clientAddress } from '../../kernel/network.ts';
import { whoHas } from './frame.ts';
import { type Heard, HeardSpeech } from './heard.ts';
import { interfaceName, PacketSocket } from './packet-socket.ts';

const askIntervalMs = 25;
const drainIntervalMs = 10;
const repeatAfterMs = 10;
const frameLimit = 10_000; // A drain is bounded, whatever the load.

const addresses = process.argv.slice(2);
const index = (name: string): number =>
  Number(readFileSync(`/sys/class/net/${name}/ifindex`, 'utf8'));
const bridge = index('br3');
/** The guest at each port of the public switch, by interface index. */
const ports = new Map<number, number>();
const knownInterfaces = new Set<number>();

/** A native host gets new ports at each boot. */
function learnInterface(interfaceIndex: number): void {
  knownInterfaces.add(interfaceIndex);
  const [, guest] = /^g(\d+)n3$/.exec(interfaceName(interfaceIndex) ?? '') ?? [];
  if (guest !== undefined) ports.set(interfaceIndex, Number(guest));
}

const lastTold = new Map<string, Heard>();

function tell(speech: Heard): void {
  const last = lastTold.get(speech.address);
  const isRepetition = last?.guest === speech.guest && speech.at - last.at < repeatAfterMs;
  if (isRepetition && !speech.isAnnouncement) return;
  lastTold.set(speech.address, speech);
  process.stdout.write(`${JSON.stringify(speech)}\n`);
}

const mac = networkInterfaces()
  ['br3']?.[0]?.mac.split(':')
  .map((byte) => Number.parseInt(byte, 16));
const questions = addresses.map((address) =>
  whoHas(address, clientAddress(3), Uint8Array.from(mac ?? [])),
);

const socket = new PacketSocket();
const heard = new HeardSpeech(ports, bridge, addresses);
setInterval(() => {
  const readUpTo = Date.now();
  for (let i = 0; i < frameLimit; i += 1) {
    const arrival = socket.read();
    if (arrival === undefined) {
      process.stdout.write(`${JSON.stringify({ readUpTo })}\n`);
      return;
    }
    if (!knownInterfaces.has(arrival.interfaceIndex)) learnInterface(arrival.interfaceIndex);
    const speech = heard.observe(arrival);
    if (speech !== undefined) tell(speech);
  }
}, drainIntervalMs);
setInterval(() => {
  for (const question of questions) socket.send(bridge, question);
}, askIntervalMs);
process.stdin.on('end', () => process.exit(0)).resume();
process.stdout.write(`${JSON.stringify({ watching: addresses })}\n`);
