/**
 * Makes and reads maps of the device mapper by ioctl, which takes microseconds. It knows nothing about their targets.
 * Reference: linux/dm-ioctl.h; libdevmapper.h for the flags that udev's rules read.
 */
import { openSync } from 'node:fs';
import { getSystemErrorName } from 'node:util';
import { HoldfastError } from '../../lib/error.ts';
import { quietly } from '../kernel-files.ts';
import { callInThreadPool, cLibrary, lastError } from '../native.ts';
import { retryAfterForks } from '../process/pending-forks.ts';

/** One line of a table. Its start follows from the lines before it. */
export type Target = { readonly sectors: number; readonly type: string; readonly text: string };

export type MapStatus = {
  /** Such as `253:4`. */
  readonly number: string;
  /** Such as `dm-4`. */
  readonly device: string;
  readonly isSuspended: boolean;
  readonly isOpen: boolean;
  /** Counts what its targets have reported, such as a failed device. */
  readonly events: number;
  /** Empty: it has no table yet. */
  readonly targets: readonly Target[];
};

const COMMANDS = { create: 3, remove: 4, resume: 6, load: 9, clear: 10, status: 12 } as const;
/** `_IOWR(0xfd, 0, struct dm_ioctl)` */
const FIRST_REQUEST = 0xc138_fd00;
const HEADER_BYTES = 312;
const TARGET_BYTES = 40;
const BUFFER_BYTES = 4_096;
const AT = {
  size: 12,
  start: 16,
  count: 20,
  open: 24,
  flags: 28,
  events: 32,
  device: 40,
  name: 48,
  uuid: 176,
} as const;
const SUSPENDED = 0x2;
const WANTS_TABLE = 0x10;
const WITHOUT_FLUSH = 0xc00;
/** The event comes from the map's maker. No rule may probe the device, or make a link to it. */
const HIDDEN_FROM_UDEV = 0x4f << 16;

let control: number | null = null;

/** Null: the device mapper is not loaded, or this is not root. */
function controlDevice(): number | null {
  control ??= quietly(() => openSync('/dev/mapper/control', 'r+'), null);
  return control;
}

/**
 * Null: there is no such map. With `table`, the targets have their arguments, which the kernel answers from memory.
 * With `status`, they have their state. Some targets, such as `era`, wait for their disk then.
 */
export function readMap(name: string, what: 'table' | 'status'): MapStatus | null {
  const fd = controlDevice();
  if (fd === null) return null;
  const buffer = header(name, WITHOUT_FLUSH | (what === 'table' ? WANTS_TABLE : 0));
  if (cLibrary().ioctl(fd, FIRST_REQUEST + COMMANDS.status, buffer) === 0) return statusIn(buffer);
  const reason = lastError();
  if (reason === 'ENXIO') return null;
  throw refused('status', name, reason);
}

/** It has no table yet. @throws HoldfastError MAP_REFUSED */
export async function createMap(name: string, uuid: string): Promise<void> {
  const buffer = header(name, 0);
  buffer.write(uuid, AT.uuid, 128);
  await send('create', name, buffer);
}

/** The table takes effect at the next resume. @throws HoldfastError MAP_REFUSED */
export async function loadTable(name: string, targets: readonly Target[]): Promise<void> {
  const buffer = header(name, 0);
  buffer.writeUInt32LE(targets.length, AT.count);
  let [at, start] = [HEADER_BYTES, 0];
  for (const { sectors, type, text } of targets) {
    const bytes = TARGET_BYTES + 8 * Math.ceil((text.length + 1) / 8);
    buffer.writeBigUInt64LE(BigInt(start), at);
    buffer.writeBigUInt64LE(BigInt(sectors), at + 8);
    buffer.writeUInt32LE(bytes, at + 20);
    buffer.write(type, at + 24);
    buffer.write(text, at + TARGET_BYTES);
    at += bytes;
    start += sectors;
  }
  await send('load', name, buffer);
}

/** Drops a table that was loaded and has not taken effect. @throws HoldfastError MAP_REFUSED */
export function clearTable(name: string): Promise<void> {
  return send('clear', name, header(name, 0));
}

/** Resumes a map that is new or suspended, and tells udev to leave it alone. @throws HoldfastError MAP_REFUSED */
export function resumeHidden(name: string): Promise<void> {
  const buffer = header(name, WITHOUT_FLUSH);
  buffer.writeUInt32LE(HIDDEN_FROM_UDEV, AT.events);
  return send('resume', name, buffer);
}

/** False: the map is open. A map that does not exist counts as removed. @throws HoldfastError MAP_REFUSED */
export async function removeMap(name: string): Promise<boolean> {
  const reason = await call('remove', header(name, 0));
  if (reason === null || reason === 'ENXIO') return true;
  if (reason === 'EBUSY') return false;
  throw refused('remove', name, reason);
}

function header(name: string, flags: number): Buffer {
  const buffer = Buffer.alloc(BUFFER_BYTES);
  buffer.writeUInt32LE(4, 0);
  buffer.writeUInt32LE(BUFFER_BYTES, AT.size);
  buffer.writeUInt32LE(HEADER_BYTES, AT.start);
  buffer.writeUInt32LE(flags, AT.flags);
  buffer.write(name, AT.name, 127);
  return buffer;
}

async function send(command: keyof typeof COMMANDS, name: string, buffer: Buffer): Promise<void> {
  // A table claims its disks, and a new child may still hold this process's last claim.
  const reason = await retryAfterForks(
    () => call(command, buffer),
    (answer) => answer === 'EBUSY',
  );
  if (reason !== null) throw refused(command, name, reason);
}

/** Returns the name of the error, or null. */
async function call(command: keyof typeof COMMANDS, buffer: Buffer): Promise<string | null> {
  const fd = controlDevice();
  if (fd === null) return 'ENODEV';
  // Calls that wait for held writes may have taken all threads for storage, and only a new table ends that.
  const answer = await callInThreadPool(
    'machine',
    cLibrary().ioctl,
    fd,
    FIRST_REQUEST + COMMANDS[command],
    buffer,
  );
  return answer < 0 ? getSystemErrorName(answer) : null;
}

function refused(command: string, map: string, reason: string): HoldfastError {
  return new HoldfastError('MAP_REFUSED', { detail: `${command} of ${map}: ${reason}` });
}

function statusIn(buffer: Buffer): MapStatus {
  const textAt = (at: number) => buffer.toString('latin1', at, buffer.indexOf(0, at));
  const start = buffer.readUInt32LE(AT.start);
  const targets: Target[] = [];
  for (let at = start; targets.length < buffer.readUInt32LE(AT.count);) {
    const sectors = Number(buffer.readBigUInt64LE(at + 8));
    targets.push({ sectors, type: textAt(at + 24), text: textAt(at + TARGET_BYTES) });
    at = start + buffer.readUInt32LE(at + 20);
  }
  const encoded = buffer.readUInt32LE(AT.device);
  const minor = (encoded & 0xff) | ((encoded >>> 12) & 0xf_ff00);
  return {
    number: `${(encoded >>> 8) & 0xfff}:${minor}`,
    device: `dm-${minor}`,
    isSuspended: (buffer.readUInt32LE(AT.flags) & SUSPENDED) !== 0,
    isOpen: buffer.readInt32LE(AT.open) > 0,
    events: buffer.readUInt32LE(AT.events),
    targets,
  };
}
