/**
 * Lists the TCP connections of some addresses of this machine. Other threads ask the kernel, and the kernel leaves out
 * the sockets of all other addresses. `translated-connections.ts` adds those that end in a container.
 *
 * Reference: sock_diag(7), linux/inet_diag.h.
 */
import { readFileSync } from 'node:fs';
import { HoldfastError } from '../../lib/error.ts';
import { cLibrary } from '../native.ts';
import { type Address, familyNumber, parseAddress } from './address.ts';
import { askOn, attribute, NLM_F_DUMP, openNetlink } from './netlink.ts';
import { addressesIn, type Connection } from './tcp-packets.ts';
import { forwardedPackets, readTranslated } from './translated-connections.ts';

const NETLINK_SOCK_DIAG = 4;
/** Unlike its successor, this request covers both families in one walk through the kernel's table. */
const TCPDIAG_GETSOCK = 18;
const INET_DIAG_REQ_BYTECODE = 1;
const [INET_DIAG_BC_JMP, INET_DIAG_BC_S_COND] = [1, 7];
const OPERATION_BYTES = 4;
/** ESTABLISHED, FIN_WAIT1, CLOSE_WAIT, LAST_ACK and CLOSING: the client may not know of an end yet. */
const STATES = [1, 4, 8, 9, 11].reduce((bits, state) => bits | (1 << state), 0);
/** The kernel tries the addresses one by one for each socket. With more of them, it lists all sockets. */
const MOST_IN_FILTER = 256;
/** An IPv6 socket shows the addresses of an IPv4 connection behind these hex digits. */
const MAPPED = '00000000000000000000ffff';

/** By address, as the caller wrote it. An address without connections is missing. */
type Connections = ReadonlyMap<string, readonly Connection[]>;

export class ConnectionList {
  /** `key` has the question, and the kernel's counters from before the answer. */
  #last: { readonly key: string; readonly connections: Connections } | null = null;

  /**
   * The list ends after `most` connections. It costs little while this machine opens and closes none.
   *
   * @throws HoldfastError NETWORK_CHANGE_REFUSED
   */
  async read(addresses: readonly string[], most: number): Promise<Connections> {
    const forwarded = forwardedPackets();
    const key = [...countersOfTcp(), forwarded, most, ...addresses].join();
    if (this.#last?.key !== key)
      this.#last = { key, connections: await dump(addresses, { most, isRouter: forwarded > 0 }) };
    return this.#last.connections;
  }
}

/** One of them changes whenever a connection of IPv4 or IPv6 begins or ends (RFC 4022). */
function countersOfTcp(): readonly unknown[] {
  const [names = [], values = []] = readFileSync('/proc/self/net/snmp', 'latin1')
    .split('\n')
    .flatMap((line) => (line.startsWith('Tcp:') ? [line.split(' ')] : []));
  return ['ActiveOpens', 'PassiveOpens', 'CurrEstab'].map((name) => values[names.indexOf(name)]);
}

async function dump(
  addresses: readonly string[],
  { most, isRouter }: { readonly most: number; readonly isRouter: boolean },
): Promise<Connections> {
  const parsed = new Map(addresses.map((text) => [text, parseAddress(text)]));
  const byHex = new Map(
    Array.from(parsed, ([text, { bytes }]) => [Buffer.from(bytes).toString('hex'), text]),
  );
  const found = new Map<string, Connection[]>();
  let count = 0;
  const take = (connection: Connection): 'more' | 'enough' => {
    const { server, client } = addressesIn(connection);
    const address = byHex.get(server);
    // A client at the same address, such as a probe, ends with this machine.
    if (address === undefined || client === server) return 'more';
    found.getOrInsertComputed(address, () => []).push(connection);
    count += 1;
    return count < most ? 'more' : 'enough';
  };
  await readSockets([...parsed.values()], take);
  if (isRouter && count < most) await readTranslated(take);
  return found;
}

async function readSockets(
  addresses: readonly Address[],
  take: (connection: Connection) => 'more' | 'enough',
): Promise<void> {
  const request = { type: TCPDIAG_GETSOCK, flags: NLM_F_DUMP, body: bodyOf(addresses) };
  const fd = openNetlink(NETLINK_SOCK_DIAG);
  try {
    const { refusal } = await askOn(fd, request, (socket) => take(connectionIn(socket)));
    if (refusal === null) return;
    throw new HoldfastError('NETWORK_CHANGE_REFUSED', { list: 'TCP sockets', reason: refusal });
  } finally {
    cLibrary().close(fd);
  }
}

/** struct inet_diag_req */
function bodyOf(addresses: readonly Address[]): Buffer {
  const request = Buffer.alloc(60);
  request.writeUInt32LE(STATES, 52);
  if (addresses.length > MOST_IN_FILTER) return request;
  return Buffer.concat([request, attribute(INET_DIAG_REQ_BYTECODE, anyOf(addresses))]);
}

/** The kernel accepts a socket if the program jumps exactly to its end. It is built from that end. */
function anyOf(addresses: readonly Address[]): Buffer {
  const jumpOver = (bytes: number) =>
    operation(INET_DIAG_BC_JMP, OPERATION_BYTES, OPERATION_BYTES + bytes);
  const rejection = jumpOver(OPERATION_BYTES);
  return addresses.reduce(
    (rest, address) => Buffer.concat([comparison(address), jumpOver(rest.length), rest]),
    rejection,
  );
}

/** Skips the next operation unless the socket has this address, with any port (struct inet_diag_hostcond). */
function comparison(address: Address): Buffer {
  const condition = Buffer.alloc(8);
  condition.set([familyNumber(address), 8 * address.bytes.length]);
  condition.writeInt32LE(-1, 4);
  const length = OPERATION_BYTES + condition.length + address.bytes.length;
  const head = operation(INET_DIAG_BC_S_COND, length, length + OPERATION_BYTES);
  return Buffer.concat([head, condition, address.bytes]);
}

/** struct inet_diag_bc_op, with the distances to the next operation. */
function operation(code: number, ifTrue: number, ifFalse: number): Buffer {
  const bytes = Buffer.from([code, ifTrue, 0, 0]);
  bytes.writeUInt16LE(ifFalse, 2);
  return bytes;
}

/** struct inet_diag_msg has both ports, and then 16 bytes for each address. This runs for each socket. */
function connectionIn(socket: Buffer): Connection {
  const hex = socket.toString('hex', 4, 40);
  const addressAt = (at: number): string => {
    if (socket[0] === familyNumber({ family: 4 })) return hex.slice(at, at + 8);
    return hex.slice(hex.startsWith(MAPPED, at) ? at + MAPPED.length : at, at + 32);
  };
  return [addressAt(8), hex.slice(0, 4), addressAt(40), hex.slice(4, 8)].join('');
}
