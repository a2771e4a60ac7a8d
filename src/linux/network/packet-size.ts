/** Reads and limits the size of packets. Reference: ip(7), IP_MTU; ipv6(7), IPV6_MTU; tcp(7), TCP_MAXSEG. */
import type { Server } from 'node:net';
import { cLibrary } from '../native.ts';
import { type Address, familyNumber, socketAddress } from './address.ts';

const DGRAM_CLOEXEC = 2 | 0o2000000;
const [SOL_TCP, TCP_MAXSEG] = [6, 2];
const MTU_OPTIONS = { 4: { level: 0, name: 14 }, 6: { level: 41, name: 24 } } as const;

/** The largest packet that this kernel sends to the address in one piece. Null: it has no route. */
export function pathMtu(address: Address): number | null {
  const { socket, connect, getsockopt, close } = cLibrary();
  const fd = socket(familyNumber(address), DGRAM_CLOEXEC, 0);
  if (fd < 0) return null;
  const { level, name } = MTU_OPTIONS[address.family];
  const [to, mtu] = [socketAddress(address), int(0)];
  const isKnown =
    connect(fd, to, to.length) === 0 && getsockopt(fd, level, name, mtu, int(mtu.length)) === 0;
  close(fd);
  return isKnown ? mtu.readInt32LE() : null;
}

/**
 * Limits the TCP segments of each later connection to this listening server, in both directions.
 * Linux accepts 88 to 32,767 `bytes`. A system that refuses the option keeps its own size, which a sound network bears.
 */
export function limitSegments(server: Server, bytes: number): void {
  const value = int(bytes);
  const { fd } = Reflect.get(server, '_handle');
  cLibrary().setsockopt(fd, SOL_TCP, TCP_MAXSEG, value, value.length);
}

const int = (value: number) => Buffer.from(Int32Array.of(value).buffer);
