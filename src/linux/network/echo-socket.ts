/**
 * A raw socket for ICMP echo, which never blocks. It also gets a copy of each request that the kernel answers.
 *
 * Reference: raw(7), socket(7); RFC 792; RFC 4443 §4.
 */

import { cLibrary, nativeModule } from '../native.ts';
import { SOL_SOCKET } from '../socket-constants.ts';
import { type Address, familyNumber, socketAddress } from './address.ts';
import { checksum } from './announcement-frames.ts';

const RAW_NONBLOCK_CLOEXEC = 3 | 0o4000 | 0o2000000;
const [SO_ATTACH_FILTER, SO_SNDBUFFORCE, SO_RCVBUFFORCE] = [26, 32, 33];
/** Requests to a dead neighbour wait in this buffer for seconds. They must leave space for the others. */
const SEND_BUFFER_BYTES = 8 * 1024 * 1024;
/** It fills while this process stalls. */
const RECEIVE_BUFFER_BYTES = 1024 * 1024;
/** "HF" */
const IDENTIFIER = 0x4846;
const HEADER_BYTES = 8;
/** More than the receive buffer holds. A flood cannot hold the event loop. */
const MOST_READS = 8_192;
/** `skip`: the IP header, which only an IPv4 socket shows. */
const ICMP = {
  4: { protocol: 1, request: 8, reply: 0, skip: 20 },
  6: { protocol: 58, request: 128, reply: 129, skip: 0 },
} as const;

export class EchoSocket {
  readonly #fd: number;
  readonly #icmp: (typeof ICMP)[Address['family']];
  readonly #packet = Buffer.alloc(128);
  /** A `sockaddr_in` or `sockaddr_in6`, its length, and the address inside it. */
  readonly #sender = Buffer.alloc(28);
  readonly #senderLength = new Uint8Array(Uint32Array.of(this.#sender.length).buffer);
  readonly #source: Buffer;

  private constructor(fd: number, family: Address['family']) {
    this.#fd = fd;
    this.#icmp = ICMP[family];
    this.#source = family === 4 ? this.#sender.subarray(4, 8) : this.#sender.subarray(8, 24);
  }

  /** Null: this process lacks CAP_NET_RAW, or the kernel lacks the family. The options only help under load. */
  static open(family: Address['family']): EchoSocket | null {
    const { socket, setsockopt } = cLibrary();
    const fd = socket(familyNumber({ family }), RAW_NONBLOCK_CLOEXEC, ICMP[family].protocol);
    if (fd < 0) return null;
    // Classic BPF, four words for each instruction: load the identifier, compare it, accept, drop.
    const load = [0x28, 0, ICMP[family].skip + 4, 0];
    const filter = Uint16Array.of(...load, 0x15, 0x100, IDENTIFIER, 0, 6, 0, 0xffff, 0, 6, 0, 0, 0);
    const program = BigUint64Array.of(4n, nativeModule().address(filter));
    const set = (name: number, { buffer }: ArrayBufferView) =>
      setsockopt(fd, SOL_SOCKET, name, new Uint8Array(buffer), buffer.byteLength);
    set(SO_ATTACH_FILTER, program);
    set(SO_SNDBUFFORCE, Int32Array.of(SEND_BUFFER_BYTES));
    set(SO_RCVBUFFORCE, Int32Array.of(RECEIVE_BUFFER_BYTES));
    return new EchoSocket(fd, family);
  }

  /** `data`: an even number of bytes. A request that cannot leave is lost. */
  send(address: Address, data: Uint8Array): void {
    const packet = Buffer.alloc(HEADER_BYTES + data.length);
    packet.writeUInt8(this.#icmp.request);
    packet.writeUInt16BE(IDENTIFIER, 4);
    packet.set(data, HEADER_BYTES);
    // For IPv6, the kernel replaces it.
    packet.writeUInt16BE(checksum(packet), 2);
    const to = socketAddress(address);
    cLibrary().sendto(this.#fd, packet, packet.length, 0, to, to.length);
  }

  /**
   * Passes on each packet that has arrived. `data` may end after 100 bytes, and `source` is the sender's address of
   * 4 or 16 bytes. Both are valid only during the call.
   */
  receive(take: (data: Buffer, isReply: boolean, source: Buffer) => void): void {
    const { request, reply, skip } = this.#icmp;
    for (let reads = 0; reads < MOST_READS; reads += 1) {
      const length = cLibrary().recvfrom(
        this.#fd,
        this.#packet,
        this.#packet.length,
        0,
        this.#sender,
        this.#senderLength,
      );
      if (length < 0) return;
      const type = this.#packet[skip];
      if (type === request || type === reply)
        take(this.#packet.subarray(skip + HEADER_BYTES, length), type === reply, this.#source);
    }
  }

  close(): void {
    cLibrary().close(this.#fd);
  }
}
