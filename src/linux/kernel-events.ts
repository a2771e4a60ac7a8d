/** The kernel's announcements on a netlink socket. Reference: netlink(7), rtnetlink(7). */
import { constants } from 'node:fs';
import { HoldfastError } from '../lib/error.ts';
import { abortable, type Bound, withDeadline } from './deadline.ts';
import { cLibrary, lastError, nativeModule } from './native.ts';
import { SOCK_CLOEXEC, SOCK_DGRAM } from './socket-constants.ts';

const AF_NETLINK = 16;

const TOPICS = {
  /** NETLINK_KOBJECT_UEVENT, without udev's copies. */
  uevents: { protocol: 15, groups: 0x1, code: 'LOCK_MANAGER_REFUSED' },
  /** NETLINK_ROUTE: links, and the addresses of both families. */
  links: { protocol: 0, groups: 0x111, code: 'NETWORK_CHANGE_REFUSED' },
} as const;

export class KernelEvents {
  readonly #fd: number;
  readonly #buffer = Buffer.alloc(4096);

  /** @throws HoldfastError with the code of the topic */
  constructor(topic: keyof typeof TOPICS) {
    const { protocol, groups, code } = TOPICS[topic];
    const { socket, bind, close } = cLibrary();
    this.#fd = socket(AF_NETLINK, SOCK_DGRAM | SOCK_CLOEXEC | constants.O_NONBLOCK, protocol);
    const address = Buffer.alloc(12);
    address.writeUInt16LE(AF_NETLINK, 0);
    address.writeUInt32LE(groups, 8);
    if (this.#fd >= 0 && bind(this.#fd, address, address.length) >= 0) return;
    const detail = `${topic}: ${lastError()}`;
    if (this.#fd >= 0) close(this.#fd);
    throw new HoldfastError(code, { detail });
  }

  /** Takes all waiting events. Each is valid until the next one is taken. */
  *waiting(): Generator<Buffer> {
    const next = () => cLibrary().recv(this.#fd, this.#buffer, this.#buffer.length, 0);
    for (let length = next(); length > 0; length = next()) yield this.#buffer.subarray(0, length);
  }

  /** Takes all waiting events. Had one of them all these lines, such as `offline@/kernel/dlm/data`? */
  take(...lines: readonly string[]): boolean {
    let isFound = false;
    for (const event of this.waiting()) {
      const fields = event.toString('latin1').split('\0');
      isFound ||= lines.every((line) => fields.includes(line));
    }
    return isFound;
  }

  /** Resolves when an event waits, or at the deadline. Rejects when the signal aborts. One call at a time. */
  async wait({ clock, timeoutMs, signal: outer }: Bound): Promise<void> {
    const { promise, resolve } = Promise.withResolvers<unknown>();
    const poll = nativeModule().node.poll(this.#fd, { readable: true }, resolve);
    poll.unref();
    const work = (signal: AbortSignal) => abortable(promise, signal);
    await withDeadline({ clock, timeoutMs, outer, work, late: () => {} }).finally(() =>
      poll.close(),
    );
  }

  [Symbol.dispose](): void {
    cLibrary().close(this.#fd);
  }
}
