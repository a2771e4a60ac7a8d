/** `MirrorPort` on Linux. The kernel moves all data. `port.ts` says what each step promises, and `tables.ts` how. */
import { basename } from 'node:path';
import type { Differences, MirrorName } from '../../cluster/mirror.ts';
import type { Generation } from '../../cluster/mirror-generation.ts';
import { HoldfastError, hasCode, messageOf } from '../../lib/error.ts';
import type { Millis } from '../../lib/ids.ts';
import { monotonicClock as clock } from '../../linux/clock.ts';
import { describeOpenMap } from '../../linux/disk/device-users.ts';
import {
  clearTable,
  loadTable,
  type MapStatus,
  type Target,
} from '../../linux/disk/map-control.ts';
import { withMemoryDevice } from '../../linux/disk/memory-device.ts';
import { resetReadAhead } from '../../linux/disk/read-ahead.ts';
import { requestsOf } from '../../linux/disk/request-counts.ts';
import { readFile, writeFile } from '../../linux/files.ts';
import { linkOf } from '../../linux/kernel-files.ts';
import { removeKeys } from '../../linux/network/ipsec.ts';
import { syncArgv } from '../../linux/process/portable-commands.ts';
import { chunksToCopy, copiedBytesIn, copyPlan, planBytes } from '../copy-plan.ts';
import { chunksWrittenSince, ERA_BLOCK_BYTES, eraOf, isCrowded } from '../era-metadata.ts';
import { type Geometry, geometryOf, MIB } from '../geometry.ts';
import {
  decodeGeneration,
  encodeGeneration,
  GENERATION_AT,
  LABEL_BLOCK_BYTES,
  type Label,
} from '../label.ts';
import type { Checkpoint, Facts, LinkEnd, MirrorPort, MirrorPorts, StackFacts } from '../port.ts';
import { runBeforeCopy } from './before-copy.ts';
import {
  readDisk,
  readGenerationBlock,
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
import { Maps, mirrorsHeldBy, type Role, runToItsEnd } from './maps.ts';
import { openProtection } from './protection.ts';
import { whatIsMissing } from './requirements.ts';
import { geometryIn, hasCaughtFailure, healthOf, planDeviceOf, TABLES, tableOf } from './tables.ts';

/** The share of the time in which the kernel may copy, in percent. It holds for all mirrors, also for those of LVM. */
const THROTTLE = {
  path: '/sys/module/dm_mirror/parameters/raid1_resync_throttle',
  off: '100',
  ours: '50',
} as const;

const CROWDED_PAUSE_MS: Millis = 500;

export const KERNEL_MIRRORS: MirrorPorts = {
  open: (name) => new KernelMirror(name),
  held: mirrorsHeldBy,
};

class KernelMirror implements MirrorPort {
  readonly readDisk = readDisk;
  readonly writeLabel = writeLabel;
  readonly tryWrite = tryWrite;
  readonly runBeforeCopy = runBeforeCopy;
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
      link: this.#link?.look(this.#inFlightAboveLink()) ?? null,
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

  describeUsers(): Promise<string> {
    return describeOpenMap(this.#maps.nameOf('top'), this.#maps.read('top')?.device ?? null);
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
      const geometry = geometryOf(label);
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
      const route = await maps.create('route', TABLES.throughPair(geometry, { pair }));
      await maps.createTop(TABLES.tracking(geometry, { guard, route }));
      await resetReadAhead(`/dev/${maps.get('top').device}`);
    });
  }

  async down(): Promise<void> {
    for (const role of ['top', 'route', 'guard', 'pair'] as const) await this.#maps.remove(role);
    await this.removeLink();
    for (const role of ['near', 'sink'] as const) await this.#maps.remove(role);
  }

  connect(pairing: number, end: LinkEnd & { readonly port: number }): Promise<void> {
    return reportingErrors(async () => {
      const blockBytes = Number(await readFile(this.#queue('near', 'logical_block_size'), 'utf8'));
      const name = this.#maps.nameOf('top');
      using open = await openProtection(end, 'caller', name);
      const link = await Link.connect(name, { pairing, blockBytes }, end, open);
      this.#link = link;
      try {
        await link.hold(open);
        const devices = { disk: this.#disk, ...this.#numbers('sink') };
        await this.#maps.create('far', TABLES.leg(this.#geometry, link.number, devices));
        await this.#maps.create('spare', TABLES.spare(this.#geometry, devices));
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
    for (const role of ['far', 'spare', 'flush'] as const) await this.#maps.remove(role);
    await removeKeys(this.#maps.nameOf('top'));
    this.#link = null;
  }

  pause(): Promise<void> {
    return this.#maps.suspend('top');
  }

  resume(): Promise<void> {
    return this.#maps.resume('top');
  }

  async mark(): Promise<number> {
    await this.#awaitSpaceForEra();
    await this.#maps.whileTopIsPaused(() => reportingErrors(() => this.#readThroughPair()));
    return await this.#flushedEra();
  }

  async checkpoint(): Promise<Checkpoint> {
    await this.#awaitSpaceForEra();
    // The plan does not tell a region that is being written from one that is not copied yet.
    const copiedBytes = await this.#maps.whileTopIsPaused(() => this.#copiedBytes());
    return { era: await this.#flushedEra(), copiedBytes };
  }

  /** dm-era works off an ended era between its other commits. On a busy disk, that can outlast the next era. */
  async #awaitSpaceForEra(): Promise<void> {
    while (isCrowded(await this.#superblock())) {
      await clock.after(CROWDED_PAUSE_MS);
      // dm-era commits its metadata whenever it is asked for its status.
      await runToItsEnd(['dmsetup', 'status', this.#maps.nameOf('top')]);
    }
  }

  /** Ends what `copy` has done to `route`. The first mark of a pairing comes before the other leg counts as current. */
  async #readThroughPair(): Promise<void> {
    const route = this.#withTable('route');
    if (route === null || tableOf(this.#maps.get('pair').targets) !== 'paired') return;
    if (route.targets[0]?.type === 'linear' && (await this.#passesFlushes('route'))) return;
    await this.#reroute(TABLES.throughPair(this.#geometry, this.#numbers('pair')));
  }

  /** `top` must be paused. A stack that a daemon of feature level 2 has built has no `route`. */
  async #reroute(targets: readonly Target[]): Promise<void> {
    if (this.#withTable('route') === null) return;
    await loadTable(this.#maps.nameOf('route'), targets);
    await this.#maps.resume('route');
  }

  async #copiedBytes(): Promise<number> {
    const plan = planDeviceOf(this.#maps.get('pair').targets);
    if (plan === null) return 0;
    const geometry = this.#geometry;
    const log = await withDisk(pathOf(plan), 'read', (device) =>
      device.read(0, planBytes(geometry)),
    );
    return copiedBytesIn(geometry, log);
  }

  async #flushedEra(): Promise<number> {
    await runToItsEnd(syncArgv('contents', `/dev/${this.#maps.get('pair').device}`));
    const era = eraOf(await this.#superblock());
    if (era !== null) return era;
    throw new HoldfastError('MIRROR_METADATA_DAMAGED', {
      detail: 'the era metadata have no superblock',
    });
  }

  #superblock(): Promise<Uint8Array> {
    return withDisk(this.#diskPath, 'read', (disk) =>
      readMetadata(disk, this.#geometry, ERA_BLOCK_BYTES),
    );
  }

  async writeGeneration(
    next: Omit<Generation, 'count'>,
    legs: 'own' | 'both',
  ): Promise<Generation> {
    const generation = await withDisk(this.#diskPath, 'write', async (disk) => {
      const before = decodeGeneration(await readGenerationBlock(disk));
      const written = { ...next, count: (before?.count ?? 0) + 1 };
      await disk.write(GENERATION_AT, encodeGeneration(written));
      return written;
    }).catch(failingWith('MIRROR_LEG_FAILED'));
    if (legs === 'own') return generation;
    // Through `flush`, a disk that hangs shows as a request in flight.
    await withDisk(`/dev/${this.#maps.get('flush').device}`, 'write', (other) =>
      other.write(GENERATION_AT, encodeGeneration(generation)),
    ).catch(failingWith('MIRROR_LINK_FAILED'));
    return generation;
  }

  async untrack(): Promise<void> {
    const untracked = TABLES.throughPair(this.#geometry, this.#numbers('pair'));
    await loadTable(this.#maps.nameOf('top'), untracked);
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

  copy(differences: Differences): Promise<void> {
    return reportingErrors(async () => {
      const geometry = this.#geometry;
      const devices = { ...this.#bothLegs, ...this.#numbers('spare', 'pair') };
      const plan = copyPlan(geometry, await this.#chunksToCopy(geometry, differences));
      if ((await readFile(THROTTLE.path, 'utf8')).trim() === THROTTLE.off)
        await writeFile(THROTTLE.path, THROTTLE.ours);
      // If another process has resumed `top`, the plan may lack the newest writes.
      const isStillPaused = () => this.#maps.get('top').isSuspended;
      await withMemoryDevice(plan, (log) =>
        this.#maps.change('pair', TABLES.copying(geometry, log, devices), isStillPaused),
      );
      await this.#reroute(TABLES.readingDisk(geometry, devices));
      // This waits for no held write, because `top` is paused.
      if (!(await this.#passesFlushes('guard')))
        await this.#maps.change(
          'guard',
          TABLES.guarded(geometry, this.#numbers('pair', 'sink')),
          (guard) => this.#stateOf(guard) === 'on',
        );
    });
  }

  settle(): Promise<void> {
    return reportingErrors(async () => {
      if (!(await this.#passesFlushes('guard')))
        throw new HoldfastError('MAP_REFUSED', { detail: 'the start of the copy was interrupted' });
      // A new table forgets each failure, so look for one while nothing moves.
      await this.#maps.change(
        'pair',
        TABLES.paired(this.#geometry, this.#bothLegs),
        ({ targets }) => {
          const { uncopiedBytes, ...failures } = healthOf(targets);
          return uncopiedBytes === 0 && !Object.values(failures).includes(true);
        },
      );
    });
  }

  async dropLeg(): Promise<void> {
    await this.hangUp();
    const devices = { disk: this.#disk, ...this.#numbers('sink') };
    await this.#maps.change('pair', TABLES.alone(this.#geometry, devices));
  }

  async refuse(): Promise<void> {
    await this.hangUp();
    const wasAlone = tableOf(this.#maps.get('pair').targets) === 'alone';
    const flushed = wasAlone ? this.#disk : this.#openLink.number;
    await this.#maps.change('pair', TABLES.refusing(this.#geometry, flushed));
  }

  async unguard(): Promise<void> {
    await this.#maps.change('guard', TABLES.unguarded(this.#geometry, this.#numbers('pair')));
  }

  async resumeTable(): Promise<void> {
    for (const role of ['pair', 'guard'] as const)
      if (this.#withTable(role)?.isSuspended) await this.#maps.resumeUnchanged(role);
  }

  /** `far` keeps a write with FUA until the flush has ended that the link's device adds to it. */
  #inFlightAboveLink(): number {
    const maps = [this.#withTable('far'), this.#withTable('flush')];
    return maps.reduce((sum, map) => sum + (map === null ? 0 : requestsOf(map.device).inFlight), 0);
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

  get #geometry(): Geometry {
    return geometryIn(this.#maps.get('near').targets);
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
    // A full copy reads them too, because a bad sector in them would fail dm-era's own reads during the copy.
    const metadata = await withDisk(this.#diskPath, 'read', (disk) => readMetadata(disk, geometry));
    return chunksToCopy(geometry, differences, (era) => {
      const chunks = chunksWrittenSince(metadata, era, geometry);
      if (chunks.ok) return chunks.value;
      throw new HoldfastError(chunks.error.code, { detail: chunks.error.detail });
    });
  }

  /** A map drops each flush if no device below it had a cache when its table was loaded. The link has one. */
  async #passesFlushes(role: Role): Promise<boolean> {
    return (await readFile(this.#queue(role, 'write_cache'), 'utf8')).trim() === 'write back';
  }

  /** Takes one MiB at each of these offsets in the data. `unreadable`: the other leg has failed the read. */
  #compareAt(offsets: readonly number[]) {
    const { dataAt } = this.#geometry;
    return withDisk(this.#diskPath, 'read', (own) =>
      withDisk(`/dev/${this.#openLink.device}`, 'read', async (other) => {
        const differing: number[] = [];
        const unreadable: number[] = [];
        for (const offset of offsets) {
          const at = dataAt + offset;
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

/** `withDisk` does not know whose disk has failed. */
function failingWith(code: 'MIRROR_LEG_FAILED' | 'MIRROR_LINK_FAILED') {
  return (cause: unknown): never => {
    if (!hasCode(cause, 'MIRROR_LEG_UNREADABLE')) throw cause;
    throw new HoldfastError(code, cause.context, { cause });
  };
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
