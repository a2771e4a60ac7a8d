/**
 * Programs of classic BPF, with which the kernel drops frames before they fill the buffer of a packet socket.
 * They only save work: the reader of the socket still checks each frame.
 *
 * Reference: Linux, Documentation/networking/filter.rst.
 */
import type { Address } from './address.ts';
import { ETHERNET_HEADER, ETHERTYPE_IPV6 } from './announcement-frames.ts';

/** A comparison skips `ifTrue` or `ifFalse` instructions. */
type Instruction = readonly [code: number, ifTrue: number, ifFalse: number, value: number];
export type FrameFilter = readonly Instruction[];

const [LOAD_WORD, LOAD_HALF_WORD, RETURN] = [0x20, 0x28, 0x06];
const [IS_EQUAL, IS_ABOVE, IS_AT_LEAST] = [0x15, 0x25, 0x35];
/** SKF_AD_OFF + SKF_AD_PKTTYPE */
const LOAD_PACKET_TYPE: Instruction = [LOAD_WORD, 0, 0, 0xffff_f004];
const [PACKET_BROADCAST, PACKET_OUTGOING] = [1, 4];
const ACCEPT: Instruction = [RETURN, 0, 0, 0xffff];
const DROP: Instruction = [RETURN, 0, 0, 0];

/** Where the destination address lies in a frame. */
export const DESTINATIONS = [
  { family: 4, etherType: 0x0800, begin: ETHERNET_HEADER + 16, end: ETHERNET_HEADER + 20 },
  { family: 6, etherType: ETHERTYPE_IPV6, begin: ETHERNET_HEADER + 24, end: ETHERNET_HEADER + 40 },
] as const;

export const BROADCASTS: FrameFilter = [
  LOAD_PACKET_TYPE,
  [IS_EQUAL, 0, 1, PACKET_BROADCAST],
  ACCEPT,
  DROP,
];

/**
 * Arriving IP packets whose destination ends within the range in which these addresses end. So the program has the
 * same size for one address as for a thousand.
 */
export function packetsNear(addresses: readonly Address[]): FrameFilter {
  const checks = DESTINATIONS.flatMap(({ family, etherType, end }): FrameFilter => {
    const endings = addresses
      .filter((address) => address.family === family)
      .map(({ bytes }) => Buffer.from(bytes).readUInt32BE(bytes.length - 4));
    if (endings.length === 0) return [];
    return [
      [LOAD_HALF_WORD, 0, 0, 12],
      [IS_EQUAL, 0, 4, etherType],
      [LOAD_WORD, 0, 0, end - 4],
      [IS_AT_LEAST, 0, 2, Math.min(...endings)],
      [IS_ABOVE, 1, 0, Math.max(...endings)],
      ACCEPT,
    ];
  });
  return [LOAD_PACKET_TYPE, [IS_EQUAL, checks.length, 0, PACKET_OUTGOING], ...checks, DROP];
}

/** An array of `struct sock_filter`. */
export function bytesOf(filter: FrameFilter): Buffer {
  const bytes = Buffer.alloc(8 * filter.length);
  for (const [at, [code, ifTrue, ifFalse, value]] of filter.entries()) {
    bytes.writeUInt16LE(code, 8 * at);
    bytes.set([ifTrue, ifFalse], 8 * at + 2);
    bytes.writeUInt32LE(value, 8 * at + 4);
  }
  return bytes;
}
