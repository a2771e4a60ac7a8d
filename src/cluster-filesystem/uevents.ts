/**
 * The kernel's announcements about its objects. The caller polls, because Node's event loop cannot wait on a netlink
 * socket. Reference: netlink(7) NETLINK_KOBJECT_UEVENT.
 */
import { constants } from 'node:fs';
import { HoldfastError } from '../lib/error.ts';
import { cLibrary, lastError } from '../system/native.ts';

const AF_NETLINK = 16;
const SOCK_DGRAM = 2;
const SOCK_CLOEXEC = 0x8_0000;
const NETLINK_KOBJECT_UEVENT = 15;
const FROM_THE_KERNEL = 1;

export type Uevents = Disposable & {
  /** Reads all events since the last call. Had one of them all these lines, such as `offline@/kernel/dlm/data`? */
  has(...lines: readonly string[]): boolean;
};

/** @throws HoldfastError LOCK_MANAGER_REFUSED */
export function openUevents(): Uevents {
  const { socket, bind, recv, close } = cLibrary();
  const fd = socket(
    AF_NETLINK,
    SOCK_DGRAM | SOCK_CLOEXEC | constants.O_NONBLOCK,
    NETLINK_KOBJECT_UEVENT,
  );
  const address = Buffer.alloc(12);
  address.writeUInt16LE(AF_NETLINK, 0);
  address.writeUInt32LE(FROM_THE_KERNEL, 8);
  if (fd < 0 || bind(fd, address, address.length) < 0) {
    const detail = `uevents: ${lastError()}`;
    if (fd >= 0) close(fd);
    throw new HoldfastError('LOCK_MANAGER_REFUSED', { detail });
  }
  const event = Buffer.alloc(4096);
  const next = () => recv(fd, event, event.length, 0);
  const has = (...lines: readonly string[]) => {
    let isFound = false;
    for (let length = next(); length > 0; length = next()) {
      const said = event.toString('latin1', 0, length).split('\0');
      isFound ||= lines.every((line) => said.includes(line));
    }
    return isFound;
  };
  return { has, [Symbol.dispose]: () => void close(fd) };
}
