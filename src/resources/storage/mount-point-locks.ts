/**
 * Keeps the mount points of all groups locked on this node, so that a write fails while nothing is mounted there.
 * Otherwise it would land on the local disk, and the next mount would hide it.
 *
 * A lock outlives the daemon. So the node lists its locks in a file before it sets them, and unlocks what has left the
 * definitions, also if that happened while it was down. The packages' removal scripts read the same file.
 *
 * No start waits for a lock, and a lock that cannot be set is only a warning.
 */
import type { ResourceDefinition } from '../../cluster/definition.ts';
import type { Clock } from '../../lib/clock.ts';
import { messageOf } from '../../lib/error.ts';
import type { Millis } from '../../lib/ids.ts';
import { type BareContent, setLocked } from '../../linux/disk/bare-directory.ts';
import { ignoring } from '../../linux/host/path-walk.ts';
import {
  pinMountPoint,
  readRegular,
  replaceFile,
  requireSamePlace,
  trustedPath,
} from '../../linux/host/trusted-path.ts';
import { KeyedMutex } from '../../linux/keyed-mutex.ts';
import { isWithin, type Mount, mountAt, mounts } from '../../linux/mounts.ts';
import { SharedQuery } from '../../linux/shared-query.ts';
import { SingleFlight } from '../../linux/single-flight.ts';
import { OK, type Outcome } from '../agent.ts';
import { besideContainers } from '../container-volumes.ts';
import { mountPointOf } from './below.ts';

export type GroupOfMounts = {
  readonly resources: readonly ResourceDefinition[];
  /** If not, files in such a directory are this node's own, because no mount will hide them. */
  readonly mayRunHere: boolean;
};

export type LockOptions = {
  readonly clock: Clock;
  readonly log: (line: string) => void;
  /** Lists the locked directories. A zero byte ends each. */
  readonly file: string;
};

/** The last visit of a mount point. */
type Visit = {
  readonly mountId: number | undefined;
  readonly mayRunHere: boolean;
  readonly atMs: Millis;
  readonly finding: Outcome | null;
};

/** An operator may have unlocked or removed a directory that no mount covers, or repaired one with a warning. */
const VISIT_EVERY_MS: Millis = 5_000;
const MOST_FILE_BYTES = 4 * 1024 * 1024;

export class MountPointLocks {
  readonly #options: LockOptions;
  /** The content of the file, as it should be. */
  readonly #listed: Set<string>;
  /** By directory as the definition names it. */
  readonly #visits = new Map<string, Visit>();
  /** Their paths without links. */
  readonly #places = new Map<string, string>();
  readonly #visiting = new SingleFlight<void>();
  readonly #unlocking = new SingleFlight<void>();
  /** By place. A dead disk holds up only its own directories. */
  readonly #turns = new KeyedMutex();
  readonly #saves = new SharedQuery(() => this.#save());
  #defined: ReadonlySet<string> = new Set();

  private constructor(options: LockOptions, listed: readonly string[]) {
    this.#options = options;
    this.#listed = new Set(listed);
  }

  static async open(options: LockOptions): Promise<MountPointLocks> {
    const text = await readRegular(options.file, MOST_FILE_BYTES).catch(() => '');
    return new MountPointLocks(options, text.split('\0').slice(0, -1));
  }

  /**
   * Locks what is due. Call it often, because it does nothing that is done or under way. It never rejects.
   *
   * @param isCurrent whether a group that is missing here has really been deleted
   */
  async follow(groups: readonly GroupOfMounts[], isCurrent: boolean): Promise<void> {
    this.#defined = new Set(groups.flatMap(({ resources }) => mountPointsIn(resources)));
    for (const known of [this.#visits, this.#places])
      for (const directory of known.keys())
        if (!this.#defined.has(directory)) known.delete(directory);
    if (this.#defined.size + this.#listed.size === 0) return;
    const table = new Map(mounts().map((mount) => [mount.directory, mount]));
    const visits = groups.flatMap((group) =>
      mountPointsIn(group.resources)
        .filter((directory) => this.#isDue(directory, group, table))
        .map((directory) => this.#visiting.ask(directory, () => this.#visit(directory, group))),
    );
    // A directory that is still mounted may have writers, and it keeps its lock until they are gone.
    const obsolete = isCurrent ? this.#obsolete().filter((place) => !table.has(place)) : [];
    await Promise.all([...visits, ...obsolete.map((place) => this.#unlock(place))]);
  }

  /** Before a mount: an edit may have moved the mount point into a former one, whose lock would forbid its creation. */
  async makeWayFor(place: string, resources: readonly ResourceDefinition[]): Promise<void> {
    const above = this.#listedAbove(place);
    if (above.length === 0) return;
    const own = await placesIn(resources);
    await Promise.all(above.filter((at) => !own.includes(at)).map((at) => this.#unlock(at)));
  }

  /** Status 190 with a code if something is wrong below one of these mount points, else OK. */
  judge(resources: readonly Pick<ResourceDefinition, 'type' | 'parameters'>[]): Outcome {
    const findings = mountPointsIn(resources).map((at) => this.#visits.get(at)?.finding);
    return findings.find((finding) => finding != null) ?? OK;
  }

  #isDue(directory: string, group: GroupOfMounts, table: ReadonlyMap<string, Mount>): boolean {
    const last = this.#visits.get(directory);
    if (last === undefined || last.mayRunHere !== group.mayRunHere) return true;
    const mountId = table.get(this.#places.get(directory) ?? directory)?.id;
    if (mountId !== last.mountId) return true;
    const mayHaveChanged = mountId === undefined || last.finding !== null;
    return mayHaveChanged && this.#options.clock.now() - last.atMs >= VISIT_EVERY_MS;
  }

  async #visit(directory: string, group: GroupOfMounts): Promise<void> {
    const { mayRunHere, resources } = group;
    const place = await trustedPath(directory).catch(() => directory);
    this.#places.set(directory, place);
    const mountId = mountAt(place)?.id;
    const own = await placesIn(resources);
    const around = own.filter((outer) => outer !== place && isWithin(place, outer));
    // A former mount point may still show its file system, in which nothing must be made or locked.
    if (this.#listedAbove(place).some((outer) => !around.includes(outer))) return;
    // A nested one lies on the group's own storage. Elsewhere, the lock of the outer one keeps it from being made.
    const isHere = around.length === 0 || mountId !== undefined;
    const finding = isHere ? await this.#findingOf(directory, place, group) : null;
    const { clock, log } = this.#options;
    if (finding !== null && finding.detail !== this.#visits.get(directory)?.finding?.detail)
      log(`${finding.code}: ${finding.detail}`);
    this.#visits.set(directory, { mountId, mayRunHere, atMs: clock.now(), finding });
  }

  async #findingOf(directory: string, place: string, group: GroupOfMounts) {
    const warning = (code: string, detail: string): Outcome | null =>
      group.mayRunHere ? { status: 190, code, detail, missing: directory } : null;
    try {
      const content = await this.#turns.run(place, () => this.#lock(directory, place, group));
      if (content === 'no-files') return null;
      return warning('MOUNT_POINT_HAS_FILES', `a mount on ${directory} hides local files`);
    } catch (error) {
      return warning('MOUNT_POINT_UNLOCKED', `${directory} cannot be locked: ${messageOf(error)}`);
    }
  }

  async #lock(directory: string, place: string, group: GroupOfMounts): Promise<BareContent> {
    if (mountAt(place) === null) {
      await using made = await pinMountPoint(directory, await besideContainers(group));
      requireSamePlace(made, place);
    }
    if (!this.#listed.has(place)) {
      this.#listed.add(place);
      await this.#saves.ask();
    }
    if (group.mayRunHere) return await setLocked(place, true);
    const content = await setLocked(place, true, { unless: 'files' });
    // It may have been locked while the group could still run here.
    return content === 'files' ? await setLocked(place, false) : content;
  }

  #unlock(place: string): Promise<void> {
    const unlock = async () => {
      await setLocked(place, false)
        .catch(ignoring('ENOENT', 'ENOTTY', 'EOPNOTSUPP'))
        .catch((error) => this.#options.log(`${place} stays locked: ${messageOf(error)}`));
      this.#listed.delete(place);
      // Their trees overlap, so a mount point above or at this one may have lost a part of its lock.
      for (const [directory, other] of this.#places)
        if (isWithin(place, other)) this.#visits.delete(directory);
      await this.#saves.ask();
    };
    return this.#unlocking.ask(place, () => this.#turns.run(place, unlock));
  }

  /** Before its first visit, a directory with a link in its path may stand for any place. */
  #obsolete(): readonly string[] {
    const wanted = [...this.#defined].map((at) => this.#places.get(at));
    if (wanted.includes(undefined)) return [];
    const kept = new Set(wanted);
    return [...this.#listed].filter((place) => !kept.has(place));
  }

  #listedAbove(place: string): readonly string[] {
    return [...this.#listed].filter((outer) => outer !== place && isWithin(place, outer));
  }

  /** A full data directory must not leave a mount point open. */
  async #save(): Promise<void> {
    const { file, log } = this.#options;
    const text = [...this.#listed].map((place) => `${place}\0`).join('');
    await replaceFile(file, text, 0o600).catch((error) => log(`${file}: ${messageOf(error)}`));
  }
}

function mountPointsIn(resources: readonly Pick<ResourceDefinition, 'type' | 'parameters'>[]) {
  return resources.flatMap((resource) => mountPointOf(resource) ?? []);
}

function placesIn(resources: readonly ResourceDefinition[]): Promise<readonly string[]> {
  return Promise.all(mountPointsIn(resources).map((at) => trustedPath(at).catch(() => at)));
}
