/**
 * Builds and reads the few TCP packets with which clients follow an address to its next owner.
 *
 * A *tickle* is a packet of a connection with wrong sequence numbers. The client corrects it with an ACK that has the
 * right ones. A kernel that does not know the connection answers that ACK with a reset, which the client accepts. A
 * kernel that does know it ignores the ACK, so a tickle never harms a living connection.
 *
 * Reference: RFC 9293 §3.1 and §3.10.7.4; RFC 5961 §4.2 (challenge ACK); RFC 8200 §8.1.
 */
import { checksum } from './announcement-frames.ts';

/** One end of a connection: 4 or 16 bytes, and a port. */
type End = { readonly address: Buffer; readonly port: number };

/** In hex: the server's address and port, and then those of the client. */
export type Connection = string;

/** An IP packet, and where it goes. */
export type Packet = { readonly bytes: Buffer; readonly to: Buffer };

/** The first packet of a client, without its data. */
export type Syn = { readonly server: End; readonly client: End; readonly header: Buffer };

const TCP = 6;
const [FIN, SYN, RST, ACK] = [0x01, 0x02, 0x04, 0x10];
const [IPV4_HEADER, IPV6_HEADER, TCP_HEADER] = [20, 40, 20];
const HOP_LIMIT = 64;
const WINDOW = 1_024;
/** "More fragments", and the offset. */
const FRAGMENT_BITS = 0x3fff;

/**
 * A firewall that follows sequence numbers drops the plain ACK. Linux' connection tracking, and so its NAT, lets the
 * SYN-ACK pass. That one alone would not do, because older clients answer only a thousand of them in a second.
 */
export const TICKLES = [ACK, SYN | ACK] as const;

export function connectionOf(server: End, client: End): Connection {
  const hex = ({ address, port }: End) =>
    address.toString('hex') + port.toString(16).padStart(4, '0');
  return hex(server) + hex(client);
}

/** In hex. */
export function addressesIn(connection: Connection): Readonly<Record<'server' | 'client', string>> {
  const half = connection.length / 2;
  return { server: connection.slice(0, half - 4), client: connection.slice(half, -4) };
}

/** `sequence` is any 32-bit number. */
export function tickleOf(
  connection: Connection,
  { flags, sequence }: { readonly flags: (typeof TICKLES)[number]; readonly sequence: number },
): Packet {
  const bytes = Buffer.from(connection, 'hex');
  const server = endIn(bytes.subarray(0, bytes.length / 2));
  const client = endIn(bytes.subarray(bytes.length / 2));
  const header = Buffer.alloc(TCP_HEADER);
  header.writeUInt16BE(server.port, 0);
  header.writeUInt16BE(client.port, 2);
  header.writeUInt32BE(sequence, 4);
  header.writeUInt8((TCP_HEADER / 4) << 4, 12);
  header.writeUInt8(flags, 13);
  header.writeUInt16BE(WINDOW, 14);
  return packetOf({ from: server.address, to: client.address }, header);
}

/** Null: the IP packet is no SYN, or it is cut short, is a fragment, or has extension headers. */
export function readSyn(packet: Buffer): Syn | null {
  const found = tcpIn(packet);
  if (found === null || found.segment.length < TCP_HEADER) return null;
  const { from, to, segment } = found;
  const length = 4 * (segment.readUInt8(12) >> 4);
  if (length < TCP_HEADER || length > segment.length) return null;
  if ((segment.readUInt8(13) & (FIN | SYN | RST | ACK)) !== SYN) return null;
  return {
    client: { address: from, port: segment.readUInt16BE(0) },
    server: { address: to, port: segment.readUInt16BE(2) },
    header: segment.subarray(0, length),
  };
}

/** The checksum is made again, because a virtual NIC leaves it unfinished. */
export function synPacket({ client, server, header }: Syn): Packet {
  return packetOf({ from: client.address, to: server.address }, header);
}

function endIn(bytes: Buffer): End {
  return { address: bytes.subarray(0, -2), port: bytes.readUInt16BE(bytes.length - 2) };
}

function tcpIn(packet: Buffer): Readonly<Record<'from' | 'to' | 'segment', Buffer>> | null {
  if (packet.length < IPV4_HEADER + TCP_HEADER) return null;
  const version = packet.readUInt8(0) >> 4;
  if (version === 6 && packet[6] === TCP) {
    const segment = packet.subarray(IPV6_HEADER);
    return { from: packet.subarray(8, 24), to: packet.subarray(24, 40), segment };
  }
  if (version !== 4 || packet[9] !== TCP || packet.readUInt16BE(6) & FRAGMENT_BITS) return null;
  const segment = packet.subarray(4 * (packet.readUInt8(0) & 0xf));
  return { from: packet.subarray(12, 16), to: packet.subarray(16, 20), segment };
}

/** The kernel fills in the checksum of an IPv4 header. */
function packetOf({ from, to }: Readonly<Record<'from' | 'to', Buffer>>, header: Buffer): Packet {
  const start =
    to.length === 4
      ? [0x45, 0, 0, IPV4_HEADER + header.length, 0, 0, 0, 0, HOP_LIMIT, TCP, 0, 0]
      : [0x60, 0, 0, 0, 0, header.length, TCP, HOP_LIMIT];
  const bytes = Buffer.concat([Buffer.from(start), from, to, header]);
  const checksumAt = bytes.length - header.length + 16;
  bytes.writeUInt16BE(0, checksumAt);
  const restOfPseudoHeader = Buffer.from([0, TCP, 0, header.length]);
  const sum = checksum(Buffer.concat([bytes.subarray(start.length), restOfPseudoHeader]));
  bytes.writeUInt16BE(sum, checksumAt);
  return { bytes, to };
}
