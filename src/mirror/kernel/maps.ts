/**
 * The maps of one mirror, by their roles.
 *
 * Two kinds of step run in a `dmsetup` process that nothing kills, and not in a thread of the daemon:
 * - A suspend of dm-mirror. If a signal interrupts it, the next suspend of that table hangs for ever.
 * - Each step of dm-era, because it may wait for a held write. A daemon with such a thread could not exit, and only the
 *   next daemon would release that write.
 */
import { createHash } from 'node:crypto';
import type { MirrorName } from '../../cluster/mirror.ts';
import { LONGEST_TIMER_MS } from '../../lib/clock.ts';
import { HoldfastError } from '../../lib/error.ts';
import {
  clearTable,
  createMap,
  loadTable,
  type MapStatus,
  readMap,
  removeMap,
  resumeHidden,
  type Target,
} from '../../linux/disk/map-control.ts';
import { ownMapName, partsOfOwnMap } from '../../linux/disk/map-names.ts';
import { DEVICE_MAPPER } from '../../linux/disk/maps.ts';
import { run } from '../../linux/process/run.ts';
import type { LegHolder } from '../port.ts';
import { whileSuspended } from './suspension.ts';

export type Role =
  'top' | 'route' | 'guard' | 'pair' | 'near' | 'far' | 'spare' | 'flush' | 'sink' | 'export';

/** Several maps show the group's data. LVM and blkid skip a map whose UUID begins like that of Stratis' inner maps. */
const PRIVATE = 'stratis-1-private-holdfast-';
/** config/udev/10-holdfast.rules recognises `top` by this beginning of its UUID. */
const TOP = 'holdfast-mirror-';

const hashOf = (text: string): string => createHash('sha256').update(text).digest('hex');

function uuidOf(name: string, holder: LegHolder | null): string {
  const text = holder === null ? name : `${name} ${holder.cluster} ${holder.node}`;
  return `${PRIVATE}${hashOf(text)}`;
}

/** The mirrors of which a map was created with this holder. */
export function mirrorsHeldBy(holder: LegHolder): readonly MirrorName[] {
  return DEVICE_MAPPER.allMaps().flatMap(({ name, device }) => {
    const [group, resource] = partsOfOwnMap(name) ?? [];
    if (group === undefined || resource === undefined) return [];
    return DEVICE_MAPPER.uuidOf(device) === uuidOf(name, holder) ? [{ group, resource }] : [];
  });
}

export class Maps {
  readonly #top: string;
  /** By role: the count of events when its table took effect, or when this daemon first saw it. */
  readonly #events = new Map<Role, number>();

  constructor({ group, resource }: MirrorName) {
    this.#top = ownMapName(group, resource);
  }

  nameOf(role: Role): string {
    return role === 'top' ? this.#top : `${this.#top}+${role}`;
  }

  /** Null: it does not exist. The status of `top` would wait for dm-era, so `top` gives its table. */
  read(role: Role): MapStatus | null {
    return readMap(this.nameOf(role), role === 'top' || role === 'near' ? 'table' : 'status');
  }

  /** @throws HoldfastError MAP_REFUSED */
  get(role: Role): MapStatus {
    const status = this.read(role);
    if (status !== null) return status;
    throw new HoldfastError('MAP_REFUSED', { detail: `${this.nameOf(role)} is gone` });
  }

  /**
   * dm-mirror forgets a failed flush at its next request, although it still holds that flush. Only two events remain:
   * the failure, and the return to "in sync". A healthy table reports at most that it is in sync.
   */
  hasHiddenFailure(role: Role, { events }: MapStatus): boolean {
    if (!this.#events.has(role)) this.#events.set(role, events);
    return events >= (this.#events.get(role) ?? events) + 2;
  }

  /** Returns its number. The first map of a stack or an export names its `holder`, for `mirrorsHeldBy`. */
  async create(
    role: Exclude<Role, 'top'>,
    targets: readonly Target[],
    holder: LegHolder | null = null,
  ): Promise<string> {
    const name = this.nameOf(role);
    this.#events.delete(role);
    await createMap(name, uuidOf(name, holder));
    await loadTable(name, targets);
    await this.resume(role);
    return this.get(role).number;
  }

  /** dm-era writes its metadata already while the table is loaded. */
  createTop({ sectors, type, text }: Target): Promise<void> {
    const uuid = `${TOP}${hashOf(this.#top)}`;
    const table = `0 ${sectors} ${type} ${text}`;
    return this.#dmsetup('create', 'top', '--uuid', uuid, '--table', table);
  }

  /**
   * Gives all held requests to a new table. `approves` sees the old one at rest. If it says no, the old one stays.
   *
   * @throws HoldfastError MAP_REFUSED
   */
  async change(
    role: Role,
    targets: readonly Target[],
    approves = (_: MapStatus) => true,
  ): Promise<void> {
    await loadTable(this.nameOf(role), targets);
    await this.suspend(role);
    const before = this.get(role);
    if (!approves(before)) {
      await this.resumeUnchanged(role);
      throw new HoldfastError('MAP_REFUSED', {
        detail: `${this.nameOf(role)} has failed or changed meanwhile`,
      });
    }
    this.#events.set(role, before.events);
    await this.resume(role);
  }

  /** `top` finishes its requests first. Any other map keeps them for its next table. */
  suspend(role: Role): Promise<void> {
    return this.#dmsetup('suspend', role, '--nolockfs', ...(role === 'top' ? [] : ['--noflush']));
  }

  resume(role: Role): Promise<void> {
    return role === 'top'
      ? this.#dmsetup('resume', role, '--nolockfs')
      : resumeHidden(this.nameOf(role));
  }

  /**
   * Does `work` while no request is under way through `top`, and then begins a new era.
   *
   * @throws HoldfastError MAP_REFUSED, COMMAND_*; and what `work` throws
   */
  whileTopIsPaused<T>(work: () => Promise<T>): Promise<T> {
    return whileSuspended(this.#top, work);
  }

  /** A loaded table may be one that nothing has approved. */
  async resumeUnchanged(role: Role): Promise<void> {
    await clearTable(this.nameOf(role));
    await this.resume(role);
  }

  /** False: it is open. */
  async tryToRemove(role: Exclude<Role, 'top'>): Promise<boolean> {
    return await removeMap(this.nameOf(role));
  }

  /** @throws HoldfastError MAP_REFUSED */
  async remove(role: Role): Promise<void> {
    if (this.read(role) === null) return;
    if (role === 'top') await this.#dmsetup('remove', role);
    else if (!(await this.tryToRemove(role)))
      throw new HoldfastError('MAP_REFUSED', { detail: `${this.nameOf(role)} is open` });
  }

  #dmsetup(verb: string, role: Role, ...options: readonly string[]): Promise<void> {
    return runToItsEnd(['dmsetup', verb, '--noudevsync', ...options, this.nameOf(role)]);
  }
}

/** @throws HoldfastError MAP_REFUSED, COMMAND_* */
export async function runToItsEnd(argv: readonly string[]): Promise<void> {
  const { status, stderr } = await run(argv, { timeoutMs: LONGEST_TIMER_MS });
  if (status !== 0)
    throw new HoldfastError('MAP_REFUSED', { detail: `${argv.join(' ')}: ${stderr.trim()}` });
}
