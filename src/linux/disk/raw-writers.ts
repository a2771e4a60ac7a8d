/**
 * Finds processes that have a block device open for writing without a claim, such as `dd`. The kernel keeps no such
 * list, so this file scans every open file in `/proc`. The scan yields to the event loop every few milliseconds.
 *
 * A writer can also appear just after a scan, so a recent scan is as good as a new one. One scan serves all disks and
 * starts before the takeover. A second scan confirms each writer that was found. Reference: proc(5).
 */
import { constants, statSync } from 'node:fs';
import type { Millis } from '../../lib/ids.ts';
import { readFile, stat } from '../files.ts';
import { Slices } from '../process/slices.ts';
import { type BlockDevice, partitions, processes } from './block-device.ts';
import { linkOf, namesIn, quietly } from './kernel-files.ts';

/** By device number: `pid (command)`. */
type Writers = ReadonlyMap<number, readonly string[]>;

const GOOD_FOR_MS: Millis = 500;

/** Shares one scan between callers that ask at about the same time. */
export class WriterLooks {
  readonly #lookAtAll: () => Promise<Writers>;
  readonly #now: () => Millis;
  #newest: { readonly beganMs: Millis; readonly writers: Promise<Writers> } | null = null;

  constructor(lookAtAll: () => Promise<Writers>, now: () => Millis) {
    this.#lookAtAll = lookAtAll;
    this.#now = now;
  }

  /** Who has one of these devices open for writing. */
  async usersOf(numbers: readonly number[]): Promise<readonly string[]> {
    const users = (writers: Writers) => numbers.flatMap((number) => writers.get(number) ?? []);
    const isIdle = users(await this.look(GOOD_FOR_MS)).length === 0;
    return isIdle ? [] : [...new Set(users(await this.look(0)))];
  }

  look(maxAgeMs: Millis): Promise<Writers> {
    const now = this.#now();
    if (this.#newest === null || now - this.#newest.beganMs >= maxAgeMs) {
      this.#newest = { beganMs: now, writers: this.#lookAtAll() };
    }
    return this.#newest.writers;
  }
}

const looks = new WriterLooks(lookAtAll, () => performance.now());

/** Processes that have the disk or a partition open for writing: `pid (command)`. */
export async function rawWriters({ name, rdev }: BlockDevice): Promise<readonly string[]> {
  const numbers = partitions(name).flatMap((each) => blockDeviceAt(`/dev/${each}`) ?? []);
  return await looks.usersOf([rdev, ...numbers]);
}

/** Starts the scan that a coming takeover will need. */
export function lookAheadForWriters(): void {
  void looks.look(GOOD_FOR_MS);
}

async function lookAtAll(): Promise<Writers> {
  const found = new Map<number, string[]>();
  const slices = new Slices();
  for (const pid of processes()) {
    for (const fd of namesIn(`/proc/${pid}/fd`)) {
      await slices.next();
      const path = `/proc/${pid}/fd/${fd}`;
      const link = linkOf(path);
      // Skip other files: a stat on a dead file server would hang.
      if (!link.includes('/dev/')) continue;
      // What lies in /dev itself answers at once, and nearly all of it is a terminal or nothing.
      const number = link.startsWith('/dev/') ? blockDeviceAt(path) : await blockDeviceBehind(path);
      if (number === null || !(await isForWriting(pid, fd))) continue;
      const command = await readFile(`/proc/${pid}/comm`, 'utf8').catch(() => '?');
      found.set(number, [...(found.get(number) ?? []), `${pid} (${command.trim()})`]);
    }
  }
  return found;
}

/** Its device number; null for anything else, or when it is gone. */
function blockDeviceAt(path: string): number | null {
  const facts = quietly(() => statSync(path, { throwIfNoEntry: false }), undefined);
  return facts?.isBlockDevice() === true ? facts.rdev : null;
}

async function blockDeviceBehind(path: string): Promise<number | null> {
  const facts = await stat(path).catch(() => null);
  return facts?.isBlockDevice() === true ? facts.rdev : null;
}

async function isForWriting(pid: string, fd: string): Promise<boolean> {
  const info = await readFile(`/proc/${pid}/fdinfo/${fd}`, 'utf8').catch(() => '');
  const flags = Number.parseInt(/^flags:\s*([0-7]+)/m.exec(info)?.[1] ?? '0', 8);
  return (flags & (constants.O_WRONLY | constants.O_RDWR)) !== 0;
}
