/**
 * Tells whether another process has opened a device node since an earlier moment.
 *
 * The kernel queues an event for each open of a watched node. Nothing waits for these events, so they cause no wake-up:
 * each question reads the queue first. Unlike inotify, fanotify names the process. That matters because this daemon
 * opens its disks at every check.
 *
 * The kernel watches a node, and not the device behind it. So a second node of the same device goes unnoticed.
 *
 * Reference: fanotify(7), name_to_handle_at(2).
 */
import { constants, readSync } from 'node:fs';
import { cLibrary } from '../native.ts';

const FAN_CLOEXEC = 0x1;
const FAN_NONBLOCK = 0x2;
/** Events name the node by a handle. Otherwise the kernel would open the device for each event. */
const FAN_REPORT_FID = 0x200;
const FAN_MARK_ADD = 0x1;
const FAN_OPEN = 0x20;
const AT_FDCWD = -100;
const AT_SYMLINK_FOLLOW = 0x400;
const MAX_HANDLE_BYTES = 128;
const HANDLE_HEADER_BYTES = 8;
/** Offsets in an event. The handle follows the metadata, the header of its record and the id of the file system. */
const EVENT = { pid: 20, handle: 36 };
/** A node that is created again has a new handle, so the old ones must not pile up. */
const MOST_NODES = 16_384;

export class DeviceOpens {
  readonly #buffer = Buffer.alloc(4_096);
  /** Null: not asked for yet. Negative: the kernel refuses. */
  #fd: number | null = null;
  /** By handle: how often other processes have opened the node. */
  readonly #opens = new Map<string, number>();
  /** How often an open of any node may have been missed, as after an overflow of the queue. */
  #gaps = 0;
  /** A kernel may accept a watch on a device, and then report nothing. One event shows that it works. */
  #isReporting = false;

  /** Begins to watch these nodes, and returns the moment for `areUnopenedSince`. Null: they cannot be watched. */
  watch(nodes: readonly string[]): string | null {
    const { fanotifyInit, fanotifyMark } = cLibrary();
    this.#fd ??= fanotifyInit(FAN_CLOEXEC | FAN_NONBLOCK | FAN_REPORT_FID, constants.O_RDONLY);
    if (this.#fd < 0) return null;
    this.#readEvents(this.#fd);
    const counts: string[] = [];
    for (const node of nodes) {
      const handle = handleOf(node);
      if (handle === null || fanotifyMark(this.#fd, FAN_MARK_ADD, FAN_OPEN, AT_FDCWD, node) < 0)
        return null;
      const opens = this.#opens.get(handle) ?? 0;
      this.#opens.set(handle, opens);
      counts.push(`${handle}:${opens}`);
    }
    return [this.#gaps, ...counts].join(' ');
  }

  /** True only on proof: these are the same nodes, and no other process has opened one of them. */
  areUnopenedSince(moment: string | null, nodes: readonly string[]): boolean {
    return moment !== null && this.watch(nodes) === moment && this.#isReporting;
  }

  #readEvents(fd: number): void {
    const buffer = this.#buffer;
    for (let length = this.#read(fd); length > 0; length = this.#read(fd)) {
      for (let at = 0; at < length; at += buffer.readUInt32LE(at))
        this.#count(buffer.subarray(at, at + buffer.readUInt32LE(at)));
    }
    if (this.#opens.size <= MOST_NODES) return;
    this.#opens.clear();
    this.#gaps += 1;
  }

  /** 0: no event waits. */
  #read(fd: number): number {
    try {
      return readSync(fd, this.#buffer);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'EAGAIN') this.#gaps += 1;
      return 0;
    }
  }

  #count(event: Buffer): void {
    const handle = event.length > EVENT.handle ? handleIn(event.subarray(EVENT.handle)) : '';
    const opens = this.#opens.get(handle);
    if (opens === undefined) {
      this.#gaps += 1;
      return;
    }
    this.#isReporting = true;
    if (event.readInt32LE(EVENT.pid) !== process.pid) this.#opens.set(handle, opens + 1);
  }
}

function handleOf(node: string): string | null {
  const handle = Buffer.alloc(HANDLE_HEADER_BYTES + MAX_HANDLE_BYTES);
  handle.writeUInt32LE(MAX_HANDLE_BYTES);
  const mountId = Buffer.alloc(4);
  const answer = cLibrary().nameToHandleAt(AT_FDCWD, node, handle, mountId, AT_SYMLINK_FOLLOW);
  return answer < 0 ? null : handleIn(handle);
}

/** `struct file_handle` begins with the length of its data. */
function handleIn(bytes: Buffer): string {
  return bytes.toString('hex', 0, HANDLE_HEADER_BYTES + bytes.readUInt32LE());
}
