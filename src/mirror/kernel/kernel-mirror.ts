/** `MirrorPort` on Linux. The kernel moves all data. `port.ts` says what each step promises, and `tables.ts` how. */
import { basename } from 'node:path';
import type { Differences, MirrorName } from '../../cluster/mirror.ts';
import { HoldfastError, messageOf } from '../../lib/error.ts';
import { linkOf } from '../../linux/disk/kernel-files.ts';
import { clearTable, loadTable, type MapStatus } from '../../linux/disk/map-control.ts';
import { withMemoryDevice } from '../../linux/disk/memory-device.ts';
import { resetReadAhead } from '../../linux/disk/read-ahead.ts';
import { requestsOf } from '../../linux/disk/request-counts.ts';
import { readFile, writeFile } from '../../linux/files.ts';
import { chunkCount, chunksToCopy, copiedBytesIn, copyPlan, planBytes } from '../copy-plan.ts';
import { chunksWrittenSince, ERA_BLOCK_BYTES, eraOf } from '../era-metadata.ts';
import { type Geometry, geometryOf, LABEL_BYTES, MIB } from '../geometry.ts';
import { LABEL_BLOCK_BYTES, type Label } from '../label.ts';
import type { Checkpoint, Facts, LinkEnd, MirrorPort, MirrorPorts, StackFacts } from '../port.ts';
import {
  readDisk,
  readLeg,
  readMetadata,
  tryWrite,
  verifiedLeg,
  wipeMetadata,
  withDisk,
  writeLabel,
} from './leg-disk.ts';
import { LegExport } from './leg-export.ts';
import { Link } from './link.ts';
import { Maps, mapsHeldBy, type Role, runToItsEnd } from './maps.ts';
import { whatIsMissing } from './requirements.ts';
import {
  hasCaughtFailure,
  healthOf,
  planDeviceOf,
  SECTOR_BYTES,
  TABLES,
  tableOf,
} from './tables.ts';

/** The share of the time in which the kernel may copy, in percent. It holds for all mirrors, also for those of LVM. */
const THROTTLE = {
  path: '/sys/module/dm_mirror/parameters/raid1_resync_throttle',
  off: '100',
  ours: '50',
} as const;

export const KERNEL_MIRRORS: MirrorPorts = {
  open: (name) => new KernelMirror(name),
  held: (holder) =>
    mapsHeldBy(holder).map(({ name, role }) => {
      const bytes = (new Maps(name).read(role)?.targets[0]?.sectors ?? 0) * SECTOR_BYTES;
      // `export` covers the label too, and `sink` does not.
      return { name, legBytes: role === 'sink' ? LABEL_BYTES + bytes : bytes };
    }),
};

class KernelMirror implements MirrorPort {
  readonly readDisk = readDisk;
  readonly writeLabel = writeLabel;
  readonly tryWrite = tryWrite;
  readonly #maps: Maps;
  readonly #export: LegExport;
  #link: Link | null;
  #hasAll = false;

  constructor(name: MirrorName) {
    this.#maps = new Maps(name);
    this.#export = new LegExport(this.#maps);
    this.#link = Link.find(this.#maps.nameOf('top'));
  }

  look(): Facts {
    const pair = this.#withTable('pair');
    return {
      export: pair === null ? this.#export.look() : 'none',
      stack: pair && this.#stackAbove(pair),
      link: this.#link?.look(this.#flushesInFlight()) ?? null,
      // `sink` comes first and goes last.
      hasRemains: pair !== null || this.#link !== null || this.#maps.read('sink') !== null,
    };
  }

  async lacks(): Promise<string | null> {
    const missing = this.#hasAll ? null : await whatIsMissing();
    this.#hasAll = missing === null;
    return missing;
  }

  async readLeg(device: string, { flushes }: { readonly flushes: boolean }) {
    const hasStack = this.#withTable('near') !== null;
    return await readLeg(hasStack ? this.#diskPath : device, {
      flushes,
      readsAll: flushes && !hasStack,
    });
  }

  async probe(): Promise<void> {
    await withDisk(this.#diskPath, 'read', (disk) => disk.read(0, LABEL_BLOCK_BYTES));
  }

  export(device: string, label: Label, end: LinkEnd): Promise<number> {
    return reportingErrors(async () => {
      await this.#requireAll();
      return await this.#export.start(device, label, end);
    });
  }

  fence(): Promise<void> {
    return this.#export.fence();
  }

  up(
    device: string,
    label: Label,
    { wipesMetadata }: { readonly wipesMetadata: boolean },
  ): Promise<void> {
    return reportingErrors(async () => {
      await this.#requireAll();
      const maps = this.#maps;
      const geometry = geometryOf(label.legBytes);
      const disk = await verifiedLeg(
        device,
        label,
        wipesMetadata ? (leg) => wipeMetadata(leg, geometry) : null,
      );
      const sink = await maps.create('sink', TABLES.sink(geometry), label);
      await maps.create('near', TABLES.leg(geometry, disk, { sink }));
      const pair = await maps.create('pair', TABLES.alone(geometry, { disk, sink }));
      // `top` inherits both. dm-era notes only the first chunk of a discard, and a page that changes on its way to the
      // legs would leave them different.
      await this.#setQueue('pair', 'discard_max_bytes', '0');
      await this.#setQueue('pair', 'stable_writes', '1');
      const guard = await maps.create('guard', TABLES.guarded(geometry, { pair, sink }));
      await maps.createTop(TABLES.tracking(geometry, { guard, pair }));
      await resetReadAhead(`/dev/${maps.get('top').device}`);
    });
  }

  async down(): Promise<void> {
    for (const role of ['top', 'guard', 'pair'] as const) await this.#maps.remove(role);
    await this.removeLink();
    for (const role of ['near', 'sink'] as const) await this.#maps.remove(role);
  }

  connect(
    geometry: Geometry,
    pairing: number,
    end: LinkEnd & { readonly port: number },
  ): Promise<void> {
    return reportingErrors(async () => {
      const blockBytes = Number(await readFile(this.#queue('near', 'logical_block_size'), 'utf8'));
      const link = await Link.connect(this.#maps.nameOf('top'), { pairing, blockBytes }, end);
      this.#link = link;
      try {
        await link.hold();
        await this.#maps.create('far', TABLES.leg(geometry, link.number, this.#numbers('sink')));
        await this.#maps.create('flush', TABLES.flush({ link: link.number }));
      } catch (error) {
        await link.hangUp();
        throw error;
      }
    });
  }

  async hangUp(): Promise<void> {
    await this.#link?.hangUp();
  }

  async removeLink(): Promise<void> {
    await this.hangUp();
    // A daemon that died may have loaded a table with this link.
    if (this.#maps.read('pair') !== null) await clearTable(this.#maps.nameOf('pair'));
    for (const role of ['far', 'flush'] as const) await this.#maps.remove(role);
    this.#link = null;
  }

  pause(): Promise<void> {
    return this.#maps.suspend('top');
  }

  resume(): Promise<void> {
    return this.#maps.resume('top');
  }

  async mark(geometry: Geometry): Promise<number> {
    await this.#maps.whileTopIsPaused(async () => {});
    return await this.#flushedEra(geometry);
  }

  async checkpoint(geometry: Geometry): Promise<Checkpoint> {
    // The plan does not tell a region that is being written from one that is not copied yet.
    const copiedBytes = await this.#maps.whileTopIsPaused(() => this.#copiedBytes(geometry));
    return { era: await this.#flushedEra(geometry), copiedBytes };
  }

  async #copiedBytes(geometry: Geometry): Promise<number> {
    const plan = planDeviceOf(this.#maps.get('pair').targets);
    if (plan === null) return 0;
    const log = await withDisk(pathOf(plan), 'read', (device) =>
      device.read(0, planBytes(geometry)),
    );
    return copiedBytesIn(geometry, log);
  }

  async #flushedEra(geometry: Geometry): Promise<number> {
    await runToItsEnd(['sync', `/dev/${this.#maps.get('pair').device}`]);
    const era = eraOf(
      await withDisk(this.#diskPath, 'read', (disk) =>
        readMetadata(disk, geometry, ERA_BLOCK_BYTES),
      ),
    );
    if (era !== null) return era;
    throw new HoldfastError('MIRROR_METADATA_DAMAGED', {
      detail: 'the era metadata have no superblock',
    });
  }

  async untrack(geometry: Geometry): Promise<void> {
    await loadTable(this.#maps.nameOf('top'), TABLES.untracked(geometry, this.#numbers('pair')));
    await this.resume();
  }

  async compare({ from, bytes }: { readonly from: number; readonly bytes: number }) {
    const { differing: suspects, unreadable } = await this.#compareAt(
      Array.from({ length: bytes / MIB }, (_, index) => from + index * MIB),
    );
    if (suspects.length === 0) return unreadable;
    // A write may have reached one leg and not yet the other.
    const again = await this.#maps.whileTopIsPaused(() => this.#compareAt(suspects));
    return [...unreadable, ...again.unreadable, ...again.differing].sort((a, b) => a - b);
  }

  copy(geometry: Geometry, differences: Differences): Promise<void> {
    return reportingErrors(async () => {
      const plan = copyPlan(geometry, await this.#chunksToCopy(geometry, differences));
      if ((await readFile(THROTTLE.path, 'utf8')).trim() === THROTTLE.off)
        await writeFile(THROTTLE.path, THROTTLE.ours);
      // If another process has resumed `top`, the plan may lack the newest writes.
      const isStillPaused = () => this.#maps.get('top').isSuspended;
      await withMemoryDevice(plan, (log) =>
        this.#maps.change('pair', TABLES.copying(geometry, log, this.#bothLegs), isStillPaused),
      );
      // This waits for no held write, because `top` is paused.
      if (!(await this.#guardPassesFlushes()))
        await this.#maps.change(
          'guard',
          TABLES.guarded(geometry, this.#numbers('pair', 'sink')),
          (guard) => this.#stateOf(guard) === 'on',
        );
    });
  }

  settle(geometry: Geometry): Promise<void> {
    return reportingErrors(async () => {
      if (!(await this.#guardPassesFlushes()))
        throw new HoldfastError('MAP_REFUSED', { detail: 'the start of the copy was interrupted' });
      // A new table forgets each failure, so look for one while nothing moves.
      await this.#maps.change('pair', TABLES.paired(geometry, this.#bothLegs), ({ targets }) => {
        const { uncopiedBytes, ...failures } = healthOf(targets);
        return uncopiedBytes === 0 && !Object.values(failures).includes(true);
      });
    });
  }

  async dropLeg(geometry: Geometry): Promise<void> {
    await this.hangUp();
    const devices = { disk: this.#disk, ...this.#numbers('sink') };
    await this.#maps.change('pair', TABLES.alone(geometry, devices));
  }

  async refuse(geometry: Geometry): Promise<void> {
    await this.hangUp();
    const wasAlone = tableOf(this.#maps.get('pair').targets) === 'alone';
    const flushed = wasAlone ? this.#disk : this.#openLink.number;
    await this.#maps.change('pair', TABLES.refusing(geometry, flushed));
  }

  async unguard(geometry: Geometry): Promise<void> {
    await this.#maps.change('guard', TABLES.unguarded(geometry, this.#numbers('pair')));
  }

  async resumeTable(): Promise<void> {
    for (const role of ['pair', 'guard'] as const)
      if (this.#withTable(role)?.isSuspended) await this.#maps.resumeUnchanged(role);
  }

  #flushesInFlight(): number {
    const flush = this.#withTable('flush');
    return flush === null ? 0 : requestsOf(flush.device).inFlight;
  }

  #stackAbove(pair: MapStatus): StackFacts {
    const [guard, top] = [this.#withTable('guard'), this.#withTable('top')];
    return {
      table: tableOf(pair.targets),
      isSuspended: pair.isSuspended || guard?.isSuspended === true,
      ...healthOf(pair.targets),
      guard: this.#stateOf(guard),
      top: top === null ? 'missing' : top.targets[0]?.type === 'era' ? 'tracking' : 'untracked',
      isPaused: top?.isSuspended === true,
      isOpen: top?.isOpen === true,
      writes: top === null ? 0 : requestsOf(top.device).writes,
    };
  }

  #stateOf(guard: MapStatus | null): StackFacts['guard'] {
    if (guard === null) return 'missing';
    if (guard.targets[0]?.type !== 'mirror') return 'off';
    const hasFailed =
      hasCaughtFailure(guard.targets) || this.#maps.hasHiddenFailure('guard', guard);
    return hasFailed ? 'holding' : 'on';
  }

  #withTable(role: Role): MapStatus | null {
    const map = this.#maps.read(role);
    return map !== null && map.targets.length > 0 ? map : null;
  }

  #numbers<R extends Role>(...roles: readonly R[]): Record<R, string> {
    return Object.fromEntries(roles.map((role) => [role, this.#maps.get(role).number])) as Record<
      R,
      string
    >;
  }

  /** The number of the disk below the stack. */
  get #disk(): string {
    return this.#maps.get('near').targets[0]?.text.split(' ')[0] ?? '';
  }

  get #diskPath(): string {
    return pathOf(this.#disk);
  }

  get #bothLegs() {
    return { disk: this.#disk, ...this.#numbers('near', 'far', 'flush', 'sink') };
  }

  get #openLink(): Link {
    if (this.#link !== null) return this.#link;
    throw new HoldfastError('MIRROR_LINK_FAILED', { detail: 'the link is gone' });
  }

  async #requireAll(): Promise<void> {
    const missing = await this.lacks();
    if (missing !== null) throw new HoldfastError('MIRROR_UNSUPPORTED', { detail: missing });
  }

  async #chunksToCopy(geometry: Geometry, differences: Differences): Promise<readonly number[]> {
    const metadata =
      differences.mark === null
        ? new Uint8Array()
        : await withDisk(this.#diskPath, 'read', (disk) => readMetadata(disk, geometry));
    return chunksToCopy(geometry, differences, (era) => {
      const chunks = chunksWrittenSince(metadata, era, chunkCount(geometry));
      if (chunks.ok) return chunks.value;
      throw new HoldfastError(chunks.error.code, { detail: chunks.error.detail });
    });
  }

  /** A map drops each flush if no device below it had a cache when its table was loaded. The link has one. */
  async #guardPassesFlushes(): Promise<boolean> {
    return (await readFile(this.#queue('guard', 'write_cache'), 'utf8')).trim() === 'write back';
  }

  /** Takes one MiB at each of these offsets in the data. `unreadable`: the other leg has failed the read. */
  #compareAt(offsets: readonly number[]) {
    return withDisk(this.#diskPath, 'read', (own) =>
      withDisk(`/dev/${this.#openLink.device}`, 'read', async (other) => {
        const differing: number[] = [];
        const unreadable: number[] = [];
        for (const offset of offsets) {
          const at = LABEL_BYTES + offset;
          const [here, there] = await Promise.all([
            own.read(at, MIB),
            other.read(at, MIB).catch(() => null),
          ]);
          if (there === null) unreadable.push(offset);
          else if (!here.equals(there)) differing.push(offset);
        }
        return { differing, unreadable };
      }),
    );
  }

  #queue(role: Role, attribute: string): string {
    return `/sys/block/${this.#maps.get(role).device}/queue/${attribute}`;
  }

  /** The kernel refuses some values even if they are in force already. */
  async #setQueue(role: Role, attribute: string, value: string): Promise<void> {
    const path = this.#queue(role, attribute);
    if ((await readFile(path, 'utf8')).trim() !== value) await writeFile(path, value);
  }
}

/** The path of a device with a number such as `8:16`. */
function pathOf(number: string): string {
  return `/dev/${basename(linkOf(`/sys/dev/block/${number}`)).replaceAll('!', '/')}`;
}

/** Turns an error of the system into an operating error. */
async function reportingErrors<T>(step: () => Promise<T>): Promise<T> {
  try {
    return await step();
  } catch (cause) {
    if (!(cause instanceof Error && 'errno' in cause)) throw cause;
    throw new HoldfastError('MAP_REFUSED', { detail: messageOf(cause) }, { cause });
  }
}
