/**
 * Finds a mounted copy of a file system, such as a snapshot for a backup. XFS refuses a second mount with the same
 * UUID, and so does Btrfs before Linux 6.7. Reference: xfs(5), `nouuid`; btrfs(5), `temp_fsid`.
 */
import { existsSync } from 'node:fs';
import type { Clock } from '../../../lib/clock.ts';
import type { Millis } from '../../../lib/ids.ts';
import { withDeadline } from '../../../linux/deadline.ts';
import { readSuperblock } from '../../../linux/disk/superblock.ts';
import { type Mount, mounts } from '../../../linux/mounts.ts';
import { SingleFlight } from '../../../linux/single-flight.ts';

/** The preflight checks of all groups share one read of each superblock for this long. */
const KNOWN_FOR_MS: Millis = 10_000;
/** A dead disk of another group must not make this node ineligible. */
const READ_TIMEOUT_MS: Millis = 1_000;

/** The mounts that would keep a file system of this type from mounting, if they had its UUID. */
export function rivalsOf(type: string, options: readonly string[] = []): readonly Mount[] {
  const refusesCopies =
    (type === 'xfs' && !options.includes('nouuid')) ||
    (type === 'btrfs' && !existsSync('/sys/fs/btrfs/features/temp_fsid'));
  if (!refusesCopies) return [];
  return mounts().filter((mount) => mount.type === type && !mount.superOptions.includes('nouuid'));
}

export class FilesystemCopies {
  readonly #clock: Clock;
  readonly #reads = new SingleFlight<string>();
  readonly #known = new Map<string, Promise<string>>();
  #knownSinceMs: Millis = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** `uuid` has the form of `Superblock.uuid`. */
  async among(rivals: readonly Mount[], uuid: string): Promise<Mount | null> {
    if (uuid === '') return null;
    const uuids = await Promise.all(rivals.map(({ source }) => this.uuidOn(source)));
    return rivals[uuids.indexOf(uuid)] ?? null;
  }

  /** Empty if the device cannot be read. */
  uuidOn(device: string): Promise<string> {
    const clock = this.#clock;
    if (clock.now() - this.#knownSinceMs > KNOWN_FOR_MS) {
      this.#known.clear();
      this.#knownSinceMs = clock.now();
    }
    const read = async () => (await readSuperblock(device).catch(() => null))?.uuid ?? '';
    const answer = this.#known.get(device) ?? this.#reads.ask(device, read);
    this.#known.set(device, answer);
    return withDeadline({ clock, timeoutMs: READ_TIMEOUT_MS, work: () => answer, late: () => '' });
  }
}
