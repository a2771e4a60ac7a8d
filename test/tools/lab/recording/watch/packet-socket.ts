/**
 * A packet socket (packet(7)) by koffi: the frames of the public network, and all of ARP,
 * each with the interface it came in by and the kernel's own time of arrival, so that a late reader
 * measures nothing wrong.
 */

import { nativeModule } from '../../../../../src/linux/native.ts';

const koffi = nativeModule();
const libc = koffi.load('libc.so.6');
const socket = libc.func('int socket(int domain, int type, int protocol)');
const recvfrom = libc.func(
  'long recvfrom(int fd, _Out_ uint8_t *buffer, size_t length, int flags, ' +
    '_Out_ uint8_t *address, _Inout_ uint32_t *size)',
);
const sendto = libc.func(
  'long sendto(int fd, const uint8_t *buffer, size_t length, int flags, const uint8_t *address, uint32_t size)',
);
const ioctl = libc.func('int ioctl(int fd, ulong request, _Out_ int64_t *argument)');
const FILTER_PROGRAM = koffi.struct({ length: 'uint16', instructions: 'const void *' });
const setFilter = libc.func('setsockopt', 'int', [
  'int',
  'int',
  'int',
  koffi.pointer(FILTER_PROGRAM),
  'uint32',
]);
const setNumber = libc.func(
  'int setsockopt(int fd, int level, int name, const int *value, uint32_t size)',
);
const indexToName = libc.func('const char *if_indextoname(uint32_t index, _Out_ uint8_t *name)');
const closeDescriptor = libc.func('int close(int fd)');

const AF_PACKET = 17;
const SOCK_RAW_NONBLOCK = 3 | 0o4000;
const ETH_P_ALL_BIG_ENDIAN = 0x0300;
const SIOCGSTAMPNS = 0x8907;
const PACKET_OUTGOING = 4;

const [SOL_SOCKET, SO_ATTACH_FILTER, SO_RCVBUFFORCE] = [1, 26, 33];
/** Enough for many seconds, so that a reader that runs late misses nothing. */
const BUFFER_BYTES = 64 * 1024 * 1024;

/** Classic BPF: operation, jump if true, jump if false, constant. The storage's traffic would flood the reader. */
const FILTER = [
  [0x28, 0, 0, 12], // Load the frame's type.
  [0x15, 4, 0, 0x0806], // Keep ARP.
  [0x15, 0, 4, 0x0800], // Drop all else but IPv4.
  [0x20, 0, 0, 26], // Load the source address,
  [0x54, 0, 0, 0xffffff00], // and of that the network.
  [0x15, 0, 1, 0x0a630300], // Keep 10.99.3.0/24.
  [0x06, 0, 0, 64], // Keep the first 64 bytes.
  [0x06, 0, 0, 0], // Drop.
] as const;

function encodedFilter(): Buffer {
  const bytes = Buffer.alloc(8 * FILTER.length);
  for (const [at, [operation, ifTrue, ifFalse, constant]] of FILTER.entries()) {
    bytes.writeUInt16LE(operation, 8 * at);
    bytes.set([ifTrue, ifFalse], 8 * at + 2);
    bytes.writeUInt32LE(constant, 8 * at + 4);
  }
  return bytes;
}

/** Null if the interface is gone. */
export const interfaceName = (index: number): string | null =>
  indexToName(index, new Uint8Array(16));

export type Arrival = {
  readonly interfaceIndex: number;
  /** Wall clock of the arrival in ms, from the kernel. */
  readonly at: number;
  readonly frame: Uint8Array;
};

export class PacketSocket {
  readonly #descriptor: number;
  readonly #buffer = new Uint8Array(2048);
  readonly #address = new Uint8Array(20);

  constructor() {
    this.#descriptor = socket(AF_PACKET, SOCK_RAW_NONBLOCK, ETH_P_ALL_BIG_ENDIAN);
    if (this.#descriptor < 0) throw new Error('PACKET_SOCKET: needs root');
    const program = { length: FILTER.length, instructions: encodedFilter() };
    const size = koffi.sizeof(FILTER_PROGRAM);
    if (setFilter(this.#descriptor, SOL_SOCKET, SO_ATTACH_FILTER, program, size) < 0)
      throw new Error('PACKET_SOCKET: the kernel refuses the filter');
    setNumber(this.#descriptor, SOL_SOCKET, SO_RCVBUFFORCE, [BUFFER_BYTES], 4);
    ioctl(this.#descriptor, SIOCGSTAMPNS, [0, 0]); // The first call only turns the time stamps on.
  }

  /** The next frame that has come in, undefined when there is none; what this machine sends is left out. */
  read(): Arrival | undefined {
    for (;;) {
      const { length } = this.#buffer;
      const size = recvfrom(this.#descriptor, this.#buffer, length, 0, this.#address, [20]);
      if (size < 0) return undefined;
      if (this.#address[10] === PACKET_OUTGOING) continue;
      const time: [number, number] = [0, 0];
      ioctl(this.#descriptor, SIOCGSTAMPNS, time);
      return {
        interfaceIndex: new DataView(this.#address.buffer).getInt32(4, true),
        at: Number(time[0]) * 1000 + Number(time[1]) / 1e6,
        frame: this.#buffer.slice(0, Math.min(size, length)),
      };
    }
  }

  send(interfaceIndex: number, frame: Uint8Array): void {
    const address = new Uint8Array(20);
    const view = new DataView(address.buffer);
    view.setUint16(0, AF_PACKET, true);
    view.setInt32(4, interfaceIndex, true);
    view.setUint8(11, 6);
    sendto(this.#descriptor, frame, frame.length, 0, address, address.length);
  }

  close(): void {
    closeDescriptor(this.#descriptor);
  }
}
