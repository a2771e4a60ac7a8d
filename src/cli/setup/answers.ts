/**
 * Checks the names and addresses that `init`, `join` and `restore` are given. A wrong flag ends the command. A wrong
 * answer on a terminal is explained, and the question comes again.
 */
import { once } from 'node:events';
import { createServer, isIP } from 'node:net';
import { hostname, networkInterfaces } from 'node:os';
import { createInterface } from 'node:readline/promises';
import { isName, NAME_RULE } from '../../cluster/name.ts';
import { HoldfastError } from '../../lib/error.ts';
import { listenProblem } from '../../linux/network/listen-problem.ts';
import { refuseLoopbackNames } from '../../linux/network/own-name.ts';
import { isUnspecific, parseEndpoint } from '../../resources/values.ts';
import { usage } from '../command.ts';
import { renderError } from '../render/faults.ts';
import { terminalOf } from '../render/terminal.ts';

/** `host:port` for each interconnect. */
export type Addresses = Readonly<Record<string, string>>;

const USUAL_PORT = 7400;

/** @throws {HoldfastError} USAGE if a flag is not given and stdin is no terminal */
export function expectAnswers(flags: Readonly<Record<string, unknown>>): void {
  const missing = Object.keys(flags).filter((flag) => flags[flag] === undefined);
  if (missing.length === 0 || process.stdin.isTTY === true) return;
  throw usage(`missing: ${missing.join(', ')}`);
}

/** Asks until `check` accepts the answer. An empty answer means `usual`. @throws USAGE after Ctrl-D */
export async function ask<T>(text: string, usual: string, check: (answer: string) => T) {
  for (;;) {
    const terminal = createInterface(process.stdin, process.stderr);
    terminal.on('SIGINT', () => process.kill(process.pid, 'SIGINT'));
    const prompt = usual === '' ? `${text}: ` : `${text} [${usual}]: `;
    const answer = await terminal.question(prompt).catch(() => null);
    terminal.close();
    if (answer === null) throw usage(`no answer: ${text}`);
    try {
      return await check(answer.trim() || usual);
    } catch (error) {
      if (!(error instanceof HoldfastError)) throw error;
      const lines = renderError(terminalOf(process.stderr, process.env), error);
      process.stderr.write(`${lines.join('\n')}\n`);
    }
  }
}

/** @throws {HoldfastError} NAME_INVALID, DUPLICATE_NAME */
export function checkName(name: string, taken: readonly string[] = []): string {
  if (!isName(name)) throw new HoldfastError('NAME_INVALID', { name, detail: NAME_RULE });
  if (taken.includes(name))
    throw new HoldfastError('DUPLICATE_NAME', { name, taken: taken.join(', ') });
  return name;
}

export function askNode(taken: readonly string[]): Promise<string> {
  return ask('Name of this node', hostname().split('.')[0] ?? '', (name) => checkName(name, taken));
}

/** Asks for an address on each interconnect that `known` lacks. */
export async function askAddresses(interconnects: readonly string[], known: Addresses) {
  let addresses = known;
  process.stderr.write(`The addresses of this machine: ${ownAddresses()}\n`);
  for (const over of interconnects.filter((name) => !Object.hasOwn(known, name))) {
    const text = `Address on interconnect ${over} (IP or IP:PORT)`;
    addresses = await ask(text, '', (answer) => addressesOf([`${over}=${answer}`], addresses));
  }
  return addresses;
}

/** Asks for an address on an interconnect that the cluster can do without. */
export async function askSecondAddress(over: string, known: Addresses): Promise<Addresses> {
  const text = `Address on a second interconnect, ${over} (leave it empty if there is none)`;
  return await ask(text, '', async (answer) =>
    answer === '' ? known : await addressesOf([`${over}=${answer}`], known),
  );
}

/**
 * Adds arguments such as `lan-a=10.1.0.1:7400` to `known`, and tries to listen on each address.
 * @throws {HoldfastError} ADDRESS_*, NAME_*, DUPLICATE_*, PORT_IN_USE, LISTEN_FAILED
 */
export async function addressesOf(argv: readonly string[], known: Addresses = {}) {
  const addresses = { ...known };
  for (const word of argv) {
    const [over = '', text = ''] = word.split(/=(.*)/s);
    const host = isIP(text) === 6 ? `[${text}]` : text;
    const address = isIP(text) === 0 ? text : `${host}:${USUAL_PORT}`;
    const parsed = parseEndpoint(address);
    if (over === '' || parsed === null || isUnspecific(parsed.host)) {
      const expected = 'INTERCONNECT=IP or INTERCONNECT=HOST:PORT';
      throw new HoldfastError('ADDRESS_INVALID', { address: word, expected });
    }
    checkName(over, Object.keys(addresses));
    if (Object.values(addresses).includes(address)) {
      throw new HoldfastError('DUPLICATE_ADDRESS', { address });
    }
    addresses[over] = address;
  }
  await refuseLoopbackNames(addresses);
  for (const address of Object.values(addresses)) await tryListening(address);
  return addresses;
}

async function tryListening(address: string): Promise<void> {
  const server = createServer((socket) => socket.destroy()).listen(parseEndpoint(address));
  await once(server, 'listening').catch((cause: NodeJS.ErrnoException) => {
    const context = { address, detail: cause.message, available: ownAddresses() };
    throw new HoldfastError(listenProblem(cause.code), context, { cause });
  });
  await once(server.close(), 'close');
}

function ownAddresses(): string {
  const found = Object.entries(networkInterfaces()).flatMap(([device, all = []]) =>
    all
      .filter((info) => !info.internal && !info.scopeid)
      .map((info) => `${info.address} (${device})`),
  );
  return found.join(', ') || 'only loopback';
}
