/**
 * Finds processes that have a block device open for writing without a claim, such as `dd`. The kernel keeps no such
 * list, so this file scans every open file in `/proc`. The scan yields to the event loop every few milliseconds.
 *
 * A writer can also appear just after a scan, so a recent scan is as good as a new one, and one scan serves all disks.
 * A second scan confirms each writer that was found. `writer-watch.ts` avoids most scans. Reference: proc(5).
 */
import { constants, statSync } from 'node:fs';
import type { Millis } from '../../lib/ids.ts';
import { readFile } from '../files.ts';
import { linkOf, namesIn, quietly } from '../kernel-files.ts';
import { Slices } from '../process/slices.ts';
import { type BlockDevice, partitions, processes } from './block-device.ts';
import { cachedStat, cachedStatNow, descriptorInfo, holdLink } from './held-files.ts';

/** By device number: `pid (command)`. */
type Writers = ReadonlyMap<number, readonly string[]>;

/** A disk and its partitions: their nodes in `/dev`, and their device numbers. */
export type DiskNodes = { readonly paths: readonly string[]; readonly numbers: readonly number[] };

/** `beganMs`: when the scan began that has found these writers. */
type Finding = { readonly writers: readonly string[]; readonly beganMs: Millis };

const GOOD_FOR_MS: Millis = 500;

/** Shares one scan between callers that ask at about the same time. */
export class WriterScans {
  readonly #scanAll: () => Promise<Writers>;
  readonly #now: () => Millis;
  #newest: { readonly beganMs: Millis; readonly all: Promise<Writers> } | null = null;

  constructor(scanAll: () => Promise<Writers>, now: () => Millis) {
    this.#scanAll = scanAll;
    this.#now = now;
  }

  /** Who has one of these devices open for writing. */
  async find(numbers: readonly number[]): Promise<Finding> {
    const recent = await this.#findWithin(GOOD_FOR_MS, numbers);
    return recent.writers.length === 0 ? recent : await this.#findWithin(0, numbers);
  }

  async #findWithin(maxAgeMs: Millis, numbers: readonly number[]): Promise<Finding> {
    const now = this.#now();
    if (this.#newest === null || now - this.#newest.beganMs >= maxAgeMs) {
      this.#newest = { beganMs: now, all: this.#scanAll() };
    }
    const { beganMs } = this.#newest;
    const all = await this.#newest.all;
    return { writers: [...new Set(numbers.flatMap((number) => all.get(number) ?? []))], beganMs };
  }
}

export const writerScans = new WriterScans(
  () => scanAll('writers'),
  () => performance.now(),
);

/** Processes that have the disk or a partition open for writing: `pid (command)`. */
export async function rawWriters(disk: BlockDevice): Promise<readonly string[]> {
  return (await writerScans.find(nodesOf(disk).numbers)).writers;
}

/** Like `rawWriters`, but with the readers too. Each call scans anew. */
export async function rawOpeners(disk: BlockDevice): Promise<readonly string[]> {
  return [...new Set((await scanAll('openers')).get(disk.rdev))];
}

export function nodesOf({ path, name, rdev }: BlockDevice): DiskNodes {
  // Without udev, a map has a node in /dev/mapper beside the kernel's own.
  const usual = [name, ...partitions(name)].map((each) => `/dev/${each}`);
  const paths = [...new Set([path, ...usual])].filter((each) => blockDeviceAt(each) !== null);
  return { paths, numbers: [rdev, ...paths.flatMap((each) => blockDeviceAt(each) ?? [])] };
}

async function scanAll(wanted: 'writers' | 'openers'): Promise<Writers> {
  const found = new Map<number, string[]>();
  const slices = new Slices();
  for (const pid of processes()) {
    for (const fd of namesIn(`/proc/${pid}/fd`)) {
      await slices.next();
      const path = `/proc/${pid}/fd/${fd}`;
      const link = linkOf(path);
      // A user can forge this text, so it only spares the scan the other files.
      if (!link.includes('/dev/')) continue;
      // What lies in /dev itself answers at once, and nearly all of it is a terminal or nothing.
      const facts = link.startsWith('/dev/') ? cachedStatNow(path) : await cachedStat(path);
      const number = facts?.blockDevice ?? null;
      if (number === null) continue;
      if (wanted === 'writers' && !writesTo(number, Number(pid), fd)) continue;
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

/** Any user can open a disk with O_PATH, and swap that descriptor for a writable file between two questions. */
function writesTo(device: number, pid: number, fd: string): boolean {
  using pinned = holdLink(`/proc/${pid}/fd/${fd}`);
  if (pinned === null) return false;
  const ours = descriptorInfo('self', pinned.fd);
  const { flags, mountId, inode } = descriptorInfo(pid, fd);
  return (
    (flags & (constants.O_WRONLY | constants.O_RDWR)) !== 0 &&
    mountId === ours.mountId &&
    inode === ours.inode &&
    cachedStatNow(`/proc/self/fd/${pinned.fd}`)?.blockDevice === device
  );
}
