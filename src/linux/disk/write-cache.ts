/**
 * Finds a disk with a volatile write cache that the kernel treats as "write through". The kernel then sends no
 * SYNCHRONIZE CACHE for an fsync, and a power loss of the disk loses acknowledged writes.
 *
 * It asks the disk itself by MODE SENSE. A disk without a caching page counts as safe.
 * Reference: SPC-4 §6.13; SBC-3 §6.5.5 (WCE); Linux Documentation/ABI/stable/sysfs-block (write_cache).
 */
import { existsSync, readdirSync, realpathSync } from 'node:fs';
import { basename, dirname } from 'node:path';
import { type Clock, WITHDRAWN } from '../../lib/clock.ts';
import { HoldfastError } from '../../lib/error.ts';
import type { Millis } from '../../lib/ids.ts';
import { monotonicClock } from '../clock.ts';
import { withDeadline } from '../deadline.ts';
import { readFile } from '../files.ts';
import { multipathMembers } from './block-device.ts';
import { KERNEL_TIMEOUT_MS } from './command-queue.ts';
import { SgDevice } from './sg-io.ts';
import { deviceNumber } from './superblock.ts';

const OTHER_PATHS_MS: Millis = 1_000;
const AGAIN_MS: Millis = 10;
const ILLEGAL_REQUEST = 0x05;
const CACHING_PAGE = 0x08;
const WRITE_CACHE_ENABLED = 0x04;
const HEADER_BYTES = 8;
/** MODE SENSE (10), current values, no block descriptors. */
const MODE_SENSE = [0x5a, 0x08, CACHING_PAGE, 0, 0, 0, 0, 0, 64, 0];

/**
 * The disk whose cache the kernel does not flush, such as `sda`; null when there is none.
 *
 * @param device a disk, a partition, or a device mapper's map above disks
 * @throws the errors of `hasCache`
 */
export async function hiddenCache(device: string, signal: AbortSignal): Promise<string | null> {
  const place = realpathSync(`/sys/dev/block/${deviceNumber(device)}`);
  return await hiddenBelow(existsSync(`${place}/partition`) ? dirname(place) : place, signal);
}

async function hiddenBelow(place: string, signal: AbortSignal): Promise<string | null> {
  const found = await hiddenInSlaves(place, signal);
  if (found !== null) return found;
  const cache = `${place}/queue/write_cache`;
  // The read waits while the kernel asks the disk for its limits.
  if (!existsSync(cache) || (await readFile(cache, 'utf8')).trim() !== 'write through') return null;
  const [generic] = entriesOf(`${place}/device/scsi_generic`);
  if (generic === undefined) return null;
  const device = new SgDevice(`/dev/${generic}`);
  return (await hasCache(device, signal).finally(() => device.close())) ? basename(place) : null;
}

/** The paths of a multipath map lead to one disk, so one path that answers is enough. */
async function hiddenInSlaves(place: string, outer: AbortSignal): Promise<string | null> {
  const enough = new AbortController();
  const signal = AbortSignal.any([outer, enough.signal]);
  const found: (string | null)[] = [];
  const looks = entriesOf(`${place}/slaves`).map(async (slave) => {
    found.push(await hiddenBelow(realpathSync(`/sys/class/block/${slave}`), signal));
  });
  const all = Promise.all(looks);
  all.catch(() => {}); // Awaited below.
  if (looks.length > 1 && (await multipathMembers({ name: basename(place) })) !== null) {
    await Promise.any(looks).catch(() => all);
    const limit = { clock: monotonicClock, timeoutMs: OTHER_PATHS_MS };
    await withDeadline({ ...limit, work: () => Promise.allSettled(looks), late: () => [] });
    enough.abort(WITHDRAWN);
  } else await all;
  return found.find((name) => name !== null) ?? null;
}

/** Unlike the readers of `kernel-files.ts`, it throws on a read error. An error must not mean "no cache". */
function entriesOf(directory: string): readonly string[] {
  return existsSync(directory) ? readdirSync(directory) : [];
}

/**
 * Asks until the disk sends its caching page, or says that it has none. No other answer rules a cache out (P3).
 *
 * @throws HoldfastError DISK_PATHS_LOST, DISK_SLOW; the signal's reason when it aborts
 */
export async function hasCache(
  device: Pick<SgDevice, 'path' | 'execute'>,
  signal: AbortSignal,
  clock: Clock = monotonicClock,
): Promise<boolean> {
  const context = { device: device.path, command: 'MODE SENSE' };
  for (const untilMs = clock.now() + KERNEL_TIMEOUT_MS; clock.now() < untilMs;) {
    const result = await device.execute({ cdb: MODE_SENSE, out: null, inLength: 64 }, signal);
    if (result.kind === 'completed') {
      if (result.status === 0) return isWriteBack(result.data);
      if (result.sense?.key === ILLEGAL_REQUEST) return false;
    } else if (!result.timedOut) throw new HoldfastError('DISK_PATHS_LOST', context);
    await clock.after(AGAIN_MS, signal);
  }
  throw new HoldfastError('DISK_SLOW', context);
}

/** WCE of the caching page in an answer to MODE SENSE (10). */
export function isWriteBack(answer: Buffer): boolean {
  if (answer.length < HEADER_BYTES) return false;
  const page = answer.subarray(HEADER_BYTES + answer.readUInt16BE(6));
  return ((page[0] ?? 0) & 0x3f) === CACHING_PAGE && ((page[2] ?? 0) & WRITE_CACHE_ENABLED) !== 0;
}
