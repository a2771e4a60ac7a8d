/**
 * The user and groups at the other end of a Unix socket. The kernel records them, so the peer cannot lie.
 *
 * Reference: unix(7), SO_PEERCRED; socket(7), SO_PEERGROUPS (Linux 4.13).
 */
import type { Socket } from 'node:net';
import { HoldfastError } from '../../lib/error.ts';
import { cLibrary, lastError } from '../native.ts';
import { SOL_SOCKET } from '../socket-constants.ts';

export type PeerCredentials = {
  readonly pid: number;
  readonly uid: number;
  /** The primary group and all others. */
  readonly groups: readonly number[];
};

const SO_PEERCRED = 17;
const SO_PEERGROUPS = 59;
/** NGROUPS_MAX. */
const MAX_GROUPS = 65_536;
const INT_BYTES = 4;
const CREDENTIALS_BYTES = 3 * INT_BYTES;

/** All calls share it. A buffer of this size for each connection would keep the garbage collector busy. */
let groupsBuffer: Buffer | undefined;

/** @throws HoldfastError PEER_UNKNOWN, NATIVE_CALLS_UNAVAILABLE */
export function peerCredentials(socket: Socket): PeerCredentials {
  const fd = descriptorOf(socket);
  const credentials = option(fd, SO_PEERCRED, Buffer.alloc(CREDENTIALS_BYTES));
  groupsBuffer ??= Buffer.alloc(MAX_GROUPS * INT_BYTES);
  const groups = option(fd, SO_PEERGROUPS, groupsBuffer);
  const others = Array.from({ length: groups.length / INT_BYTES }, (_, i) =>
    groups.readUInt32LE(i * INT_BYTES),
  );
  return {
    pid: credentials.readInt32LE(0),
    uid: credentials.readUInt32LE(INT_BYTES),
    groups: [...new Set([credentials.readUInt32LE(2 * INT_BYTES), ...others])],
  };
}

/** libuv keeps the descriptor of a pipe; Node shows it on the handle only. */
function descriptorOf(socket: Socket): number {
  const fd: unknown = Reflect.get(socket, '_handle')?.fd;
  if (typeof fd === 'number' && fd >= 0) return fd;
  throw new HoldfastError('PEER_UNKNOWN', { detail: 'the connection is closed' });
}

function option(fd: number, name: number, value: Buffer): Buffer {
  const length = Buffer.alloc(INT_BYTES);
  length.writeUInt32LE(value.length);
  const status = cLibrary().getsockopt(fd, SOL_SOCKET, name, value, length);
  if (status !== 0) throw new HoldfastError('PEER_UNKNOWN', { detail: lastError() });
  return value.subarray(0, length.readUInt32LE(0));
}
