/**
 * Sends and reads whole Ethernet frames. No call blocks, and no IP firewall sees the frames.
 *
 * Closing a packet socket blocks for about 10 ms. So the sending socket stays open, and another thread closes the
 * others.
 *
 * Reference: packet(7).
 */
import { HoldfastError } from '../../lib/error.ts';
import { callInThreadPool, cLibrary, lastError, nativeModule } from '../native.ts';
import { SOCK_CLOEXEC, SOCK_RAW, SOL_SOCKET } from '../socket-constants.ts';
import { bytesOf, type FrameFilter } from './frame-filters.ts';
import type { Link } from './network.ts';

const AF_PACKET = 17;
const SOCK_NONBLOCK = 0o4000;
const MSG_DONTWAIT = 0x40;
const SO_ATTACH_FILTER = 26;
const SO_RCVBUFFORCE = 33;
const SOL_PACKET = 263;
const PACKET_STATISTICS = 6;
const FPROG_BYTES = 16;
const LARGE_BUFFER_BYTES = 4 * 1024 * 1024;
/** The frame is for another machine, or for a VLAN that this machine does not have. */
const PACKET_OTHERHOST = 3;
/** Frames looked at in one turn, so that a flood on the wire cannot hold the event loop. */
export const FRAMES_A_TURN = 64;

type Device = Pick<Link, 'name' | 'index'>;

let sending: number | null = null;

/** A socket that hears nothing, for any device. */
export function sender(): number {
  sending ??= packetSocket('any');
  return sending;
}

function packetSocket(device: string): number {
  const fd = cLibrary().socket(AF_PACKET, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
  if (fd < 0) throw refused('socket', device);
  return fd;
}

/** A socket that hears this protocol on this device. */
export function open(through: Device, protocol: number, filter?: FrameFilter): number {
  const libc = cLibrary();
  // Created deaf and made to listen by bind, or it would hear every device in between.
  const fd = packetSocket(through.name);
  if (filter !== undefined) attach(fd, filter);
  const address = deviceAddress(through, protocol);
  if (libc.bind(fd, address, address.length) < 0) {
    const error = refused('bind', through.name);
    libc.close(fd);
    throw error;
  }
  return fd;
}

/** If the kernel refuses, the socket only gets more frames. */
function attach(fd: number, filter: FrameFilter): void {
  // struct sock_fprog, and behind it the instructions. So they live as long as the call.
  const program = Buffer.concat([Buffer.alloc(FPROG_BYTES), bytesOf(filter)]);
  program.writeUInt16LE(filter.length, 0);
  program.writeBigUInt64LE(nativeModule().address(program) + BigInt(FPROG_BYTES), 8);
  cLibrary().setsockopt(fd, SOL_SOCKET, SO_ATTACH_FILTER, program, FPROG_BYTES);
}

/** Whether a frame has found the socket's buffer full since the last call. */
export function hasDropped(fd: number): boolean {
  // struct tpacket_stats: the frames, and the dropped ones.
  const counts = Buffer.alloc(8);
  const length = new Uint8Array(Uint32Array.of(counts.length).buffer);
  cLibrary().getsockopt(fd, SOL_PACKET, PACKET_STATISTICS, counts, length);
  return counts.readUInt32LE(4) > 0;
}

/** A socket that hears this protocol on all devices. Its buffer holds a second of frames from hundreds of them. */
export function openOnAllDevices(protocol: number, filter: FrameFilter): number {
  const fd = open({ name: 'any', index: 0 }, protocol, filter);
  const bytes = new Uint8Array(Int32Array.of(LARGE_BUFFER_BYTES).buffer);
  cLibrary().setsockopt(fd, SOL_SOCKET, SO_RCVBUFFORCE, bytes, bytes.length);
  return fd;
}

export function close(fd: number): void {
  void callInThreadPool('network', cLibrary().close, fd);
}

/** @throws HoldfastError NETWORK_CHANGE_REFUSED */
export function transmit(fd: number, frame: Buffer, through: Link): void {
  const address = deviceAddress(through, 0);
  const { sendto } = cLibrary();
  const sent = sendto(fd, frame, frame.length, MSG_DONTWAIT, address, address.length);
  if (sent < 0) throw refused('sendto', through.name);
}

/** struct sockaddr_ll */
function deviceAddress(through: Device, protocol: number): Buffer {
  const address = Buffer.alloc(20);
  address.writeUInt16LE(AF_PACKET, 0);
  address.writeUInt16BE(protocol, 2);
  address.writeInt32LE(through.index, 4);
  return address;
}

/** Each frame is valid until the next one. */
export function* received(fd: number): Generator<Buffer> {
  const frame = Buffer.alloc(2048);
  for (let i = 0; i < FRAMES_A_TURN; i += 1) {
    const count = cLibrary().recv(fd, frame, frame.length, MSG_DONTWAIT);
    if (count < 0) return;
    yield frame.subarray(0, count);
  }
}

/** The same for `openOnAllDevices`: each frame with the index of its device. */
export function* receivedOnAllDevices(
  fd: number,
): Generator<{ readonly index: number; readonly isForUs: boolean; readonly frame: Buffer }> {
  const frame = Buffer.alloc(2048);
  const from = Buffer.alloc(20);
  for (let i = 0; i < FRAMES_A_TURN; i += 1) {
    const fromLength = new Uint8Array(Uint32Array.of(from.length).buffer);
    const count = cLibrary().recvfrom(fd, frame, frame.length, MSG_DONTWAIT, from, fromLength);
    if (count < 0) return;
    const isForUs = from[10] !== PACKET_OTHERHOST;
    yield { index: from.readInt32LE(4), isForUs, frame: frame.subarray(0, count) };
  }
}

function refused(call: string, device: string): HoldfastError {
  return new HoldfastError('NETWORK_CHANGE_REFUSED', { call, device, reason: lastError() });
}
