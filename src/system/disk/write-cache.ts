/**
 * Finds a disk with a volatile write cache that the kernel treats as "write through". The kernel then sends no
 * SYNCHRONIZE CACHE for an fsync, and a power loss of the disk loses acknowledged writes.
 *
 * It asks the disk itself by MODE SENSE. A disk without a caching page counts as safe.
 * Reference: SPC-4 §6.13; SBC-3 §6.5.5 (WCE); Linux Documentation/ABI/stable/sysfs-block (write_cache).
 */
import { existsSync, readdirSync, realpathSync } from 'node:fs';
import { basename, dirname } from 'node:path';
import type { Millis } from '../../lib/ids.ts';
import { monotonicClock } from '../clock.ts';
import { withDeadline } from '../deadline.ts';
import { readFile } from '../files.ts';
import { multipathMembers } from './block-device.ts';
import { SgDevice } from './sg-io.ts';
import { deviceNumber } from './superblock.ts';

const OTHER_PATHS_MS: Millis = 1_000;
const MAX_ATTENTIONS = 8;
const CACHING_PAGE = 0x08;
const WRITE_CACHE_ENABLED = 0x04;
const HEADER_BYTES = 8;
/** MODE SENSE (10), current values, no block descriptors. */
const MODE_SENSE = [0x5a, 0x08, CACHING_PAGE, 0, 0, 0, 0, 0, 64, 0];

/**
 * The disk whose cache the kernel does not flush, such as `sda`; null when there is none.
 *
 * @param device a disk, a partition, or a device mapper's map above disks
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
  return (await hasCache(`/dev/${generic}`, signal)) ? basename(place) : null;
}

/** The paths of a multipath map lead to one disk, so a slow path is not awaited. */
async function hiddenInSlaves(place: string, signal: AbortSignal): Promise<string | null> {
  const found: (string | null)[] = [];
  const looks = entriesOf(`${place}/slaves`).map(async (slave) => {
    found.push(await hiddenBelow(realpathSync(`/sys/class/block/${slave}`), signal));
  });
  const all = Promise.all(looks);
  all.catch(() => {}); // Awaited below.
  if (looks.length > 1 && (await multipathMembers({ name: basename(place) })) !== null) {
    await Promise.race(looks);
    const limit = { clock: monotonicClock, timeoutMs: OTHER_PATHS_MS };
    await withDeadline({ ...limit, work: () => all, late: () => [] });
  } else await all;
  return found.find((name) => name !== null) ?? null;
}

/** Unlike the readers of `kernel-files.ts`, it throws on a read error. An error must not mean "no cache". */
function entriesOf(directory: string): readonly string[] {
  return existsSync(directory) ? readdirSync(directory) : [];
}

async function hasCache(node: string, signal: AbortSignal): Promise<boolean> {
  const device = new SgDevice(node);
  try {
    for (let attempt = 0; attempt <= MAX_ATTENTIONS; attempt += 1) {
      const command = { cdb: MODE_SENSE, out: null, inLength: 64 };
      const result = await device.execute(command, signal);
      if (result.kind === 'transport' && !result.timedOut) return false;
      if (result.kind === 'completed' && result.status === 0) return isWriteBack(result.data);
    }
    return false;
  } finally {
    await device.close();
  }
}

/** WCE of the caching page in an answer to MODE SENSE (10). */
export function isWriteBack(answer: Buffer): boolean {
  if (answer.length < HEADER_BYTES) return false;
  const page = answer.subarray(HEADER_BYTES + answer.readUInt16BE(6));
  return ((page[0] ?? 0) & 0x3f) === CACHING_PAGE && ((page[2] ?? 0) & WRITE_CACHE_ENABLED) !== 0;
}
