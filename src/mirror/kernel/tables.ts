/**
 * The tables of a mirror's maps, and what their status means. README.md in the folder above draws the stack.
 * Each device is given by its number, such as `253:4`.
 *
 * Reference: Linux Documentation/admin-guide/device-mapper/{era,delay,linear,zero}.rst; drivers/md/dm-raid1.c.
 */
import type { Target } from '../../linux/disk/map-control.ts';
import { type Geometry, geometryOf, LABEL_BYTES, METADATA_BYTES } from '../geometry.ts';
import type { StackFacts, Table } from '../port.ts';

export const SECTOR_BYTES = 512;
const sectors = (bytes: number): number => bytes / SECTOR_BYTES;

const LABEL = sectors(LABEL_BYTES);
/** `pair` ends with a segment of this size. Nothing writes to it: it exists to receive the flushes. */
const TAIL = 128;
/** It points to an unused part of the label's MiB. */
const TAIL_AT = LABEL - TAIL;
/** A write that one leg fails is held until the next table. */
const HOLDS = '1 handle_errors';

const linear = (length: number, device: string, offset: number): Target => ({
  sectors: length,
  type: 'linear',
  text: `${device} ${offset}`,
});
const zero = (length: number): Target => ({ sectors: length, type: 'zero', text: '' });
const error = (length: number): Target => ({ sectors: length, type: 'error', text: '' });
const mirror = (length: number, log: string, ...legs: readonly string[]): Target => ({
  sectors: length,
  type: 'mirror',
  text: `${log} ${legs.length} ${legs.join(' ')} ${HOLDS}`,
});
/** Sends each kind of request to its own place, which is a device and an offset. */
const split = (length: number, to: Record<'reads' | 'writes' | 'flushes', string>): Target => ({
  sectors: length,
  type: 'delay',
  text: `${to.reads} 0 ${to.writes} 0 ${to.flushes} 0`,
});
const cleanLog = (regionSectors: number): string => `core 2 ${regionSectors} nosync`;

export type Devices = Readonly<
  Record<
    'disk' | 'link' | 'near' | 'far' | 'spare' | 'flush' | 'sink' | 'pair' | 'route' | 'guard',
    string
  >
>;
type Some<K extends keyof Devices> = Pick<Devices, K>;
type BothLegs = Some<'disk' | 'near' | 'far' | 'flush' | 'sink'>;

/** The places of the data and of the era metadata on a leg. The maps have them in this order, whatever the geometry. */
function partsOf({ dataAt, dataBytes, metadataAt }: Geometry) {
  return [
    { at: sectors(dataAt), length: sectors(dataBytes) },
    { at: sectors(metadataAt), length: sectors(METADATA_BYTES) },
  ];
}

/** Reads the table of `near`. */
export function geometryIn(segments: readonly Target[]): Geometry {
  const legBytes = segments.reduce((sum, { sectors }) => sum + sectors, LABEL) * SECTOR_BYTES;
  const beginsWithData = Number(segments[0]?.text.split(' ')[1]) === LABEL;
  return geometryOf(beginsWithData ? { legBytes } : { legBytes, version: 2 });
}

/**
 * The last segment holds a flush that one of these devices fails. It gets no writes, so that does no harm there.
 * dm-mirror forgets such a failure if it is in sync. So this one has a leg that always fails its first copy.
 */
function flushesTo(geometry: Geometry, sink: string, ...devices: readonly string[]): Target {
  return mirror(
    TAIL,
    `core 1 ${TAIL}`,
    `${sink} 0`,
    `${sink} ${sectors(geometry.mirroredBytes)}`,
    ...devices.map((device) => `${device} ${TAIL_AT}`),
  );
}

export const TABLES = {
  /** Claims the disk for the export. */
  export: (geometry: Geometry, { disk }: Some<'disk'>) => [
    linear(LABEL + sectors(geometry.mirroredBytes), disk, 0),
  ],
  /** It takes any request and does nothing. Only its last segment fails them. */
  sink: (geometry: Geometry): readonly Target[] => [
    zero(sectors(geometry.mirroredBytes)),
    error(TAIL),
  ],
  /**
   * `near` and `far`: a leg whose flushes go to `sink`. dm-mirror must never see a flush of these fail. It would then
   * acknowledge writes from one leg, or hang.
   */
  leg: (geometry: Geometry, device: string, { sink }: Some<'sink'>): readonly Target[] =>
    partsOf(geometry).map(({ at, length }) =>
      split(length, { reads: `${device} ${at}`, writes: `${device} ${at}`, flushes: `${sink} 0` }),
    ),
  /**
   * A third leg for `copying`, which takes each write and keeps none. dm-mirror holds a failed write only while
   * some leg has not failed, and it counts a bad sector of the source as the failure of that leg.
   */
  spare: (geometry: Geometry, { disk, sink }: Some<'disk' | 'sink'>): readonly Target[] =>
    partsOf(geometry).map(({ at, length }) =>
      split(length, { reads: `${disk} ${at}`, writes: `${sink} 0`, flushes: `${sink} 0` }),
    ),
  /** Takes the flushes to the link, and counts those in flight. Linux 6.1 leaves them out of the link's own count. */
  flush: ({ link }: Some<'link'>) => [linear(LABEL, link, 0)],
  alone: (geometry: Geometry, { disk, sink }: Some<'disk' | 'sink'>) => [
    ...partsOf(geometry).map(({ at, length }) => linear(length, disk, at)),
    flushesTo(geometry, sink, disk),
  ],
  /**
   * `plan` is a device with a log of dm-mirror. The era metadata do not note their own changes, so they are always
   * copied. They have their own segment and do not wait for the data, because they tell how old a half-copied leg is.
   */
  copying: (geometry: Geometry, plan: string, devices: BothLegs & Some<'spare'>) => {
    const { disk, near, far, spare, flush, sink } = devices;
    const [data, metadata] = [sectors(geometry.dataBytes), sectors(METADATA_BYTES)];
    const legsAt = (offset: number) => [near, far, spare].map((leg) => `${leg} ${offset}`);
    return [
      mirror(data, `disk 2 ${plan} ${sectors(geometry.regionBytes)}`, ...legsAt(0)),
      mirror(metadata, `core 1 ${metadata}`, ...legsAt(data)),
      flushesTo(geometry, sink, disk, flush),
    ];
  },
  paired: (geometry: Geometry, { disk, near, far, flush, sink }: BothLegs) => [
    mirror(
      sectors(geometry.mirroredBytes),
      cleanLog(sectors(geometry.regionBytes)),
      `${near} 0`,
      `${far} 0`,
    ),
    flushesTo(geometry, sink, disk, flush),
  ],
  /** The flushes go to a device, because the target `error` would report them as done. A dead link fails them all. */
  refusing: (geometry: Geometry, flushedDevice: string) => [
    error(sectors(geometry.mirroredBytes)),
    linear(TAIL, flushedDevice, TAIL_AT),
  ],
  /** Holds a failed write of the metadata, which dm-era would not survive. */
  guarded: ({ dataBytes }: Geometry, { pair, sink }: Some<'pair' | 'sink'>) => [
    mirror(sectors(METADATA_BYTES), cleanLog(TAIL), `${pair} ${sectors(dataBytes)}`, `${sink} 0`),
  ],
  unguarded: ({ dataBytes }: Geometry, { pair }: Some<'pair'>) => [
    linear(sectors(METADATA_BYTES), pair, sectors(dataBytes)),
  ],
  /** The usual table of `route`. If the own leg fails a read, `paired` gets the data from the other one. */
  throughPair: ({ dataBytes }: Geometry, { pair }: Some<'pair'>) => [
    linear(sectors(dataBytes), pair, 0),
  ],
  /** `route` during a copy. After one bad sector, dm-mirror would fail all reads of uncopied regions. */
  readingDisk: ({ dataAt, dataBytes }: Geometry, { disk, pair }: Some<'disk' | 'pair'>) => [
    split(sectors(dataBytes), {
      reads: `${disk} ${sectors(dataAt)}`,
      writes: `${pair} 0`,
      flushes: `${pair} 0`,
    }),
  ],
  tracking: (
    { dataBytes, chunkBytes }: Geometry,
    { guard, route }: Some<'guard' | 'route'>,
  ): Target => ({
    sectors: sectors(dataBytes),
    type: 'era',
    text: `${guard} ${route} ${sectors(chunkBytes)}`,
  }),
} as const;

export function tableOf(segments: readonly Target[]): Table {
  const type = segments[0]?.type;
  if (type === 'mirror') return segments.length === 3 ? 'copying' : 'paired';
  return type === 'linear' ? 'alone' : 'refusing';
}

type Health = Pick<
  StackFacts,
  'uncopiedBytes' | 'hasOwnLegFailed' | 'hasOtherLegFailed' | 'isSourceUnreadable'
>;

/** Reads the status of `pair`. */
export function healthOf(segments: readonly Target[]): Health {
  const mirrors = segments.slice(0, -1).map(mirrorStatusOf);
  const [, , ownFlush = ALIVE, otherFlush = ALIVE] = mirrorStatusOf(segments.at(-1)).legs;
  const failuresOf = (leg: number) =>
    mirrors.map(({ legs }) => legs[leg] ?? ALIVE).filter((letter) => letter !== ALIVE);
  // The only current leg may have a bad sector that the group never reads. To give that leg up would help nobody.
  const isBadSector = (letter: string) =>
    tableOf(segments) === 'copying' && READ_FAILURES.includes(letter);
  return {
    uncopiedBytes: mirrors.reduce((sum, { uncopiedBytes }) => sum + uncopiedBytes, 0),
    hasOwnLegFailed: !failuresOf(0).every(isBadSector) || ownFlush !== ALIVE,
    hasOtherLegFailed:
      failuresOf(1).length > 0 ||
      otherFlush !== ALIVE ||
      mirrors.some(({ isLogAlive }) => !isLogAlive),
    ...(failuresOf(0).some(isBadSector) && { isSourceUnreadable: true }),
  };
}

/** Reads the status of `pair`. Null: it has no plan, or has not copied the era metadata yet. */
export function planDeviceOf([data, metadata]: readonly Target[]): string | null {
  if (mirrorStatusOf(metadata).uncopiedBytes > 0) return null;
  return / 3 disk (\S+) /.exec(data?.text ?? '')?.[1] ?? null;
}

/** Reads the status of `guard`. */
export function hasCaughtFailure([target]: readonly Target[]): boolean {
  return (mirrorStatusOf(target).legs[0] ?? ALIVE) !== ALIVE;
}

/** dm-mirror has one letter for each leg. */
const ALIVE = 'A';
const READ_FAILURES = ['R', 'S'];

/** Reads a status such as `2 253:1 253:5 1023/1024 1 AD 3 disk 7:0 A`. Any other target has no legs. */
function mirrorStatusOf(target: Target | undefined) {
  if (target?.type !== 'mirror') return { uncopiedBytes: 0, legs: '', isLogAlive: true };
  // A status that cannot be read must never look like the end of a copy.
  const [, copied = 0, all = 1, legs = 'A?A?', log = ALIVE] =
    /(\d+)\/(\d+) 1 (\w+) (?:1 core|3 disk \S+ (\w))/.exec(target.text) ?? [];
  const uncopiedBytes = Math.ceil(
    ((target.sectors * SECTOR_BYTES) / Number(all)) * (Number(all) - Number(copied)),
  );
  return { uncopiedBytes, legs, isLogAlive: log === ALIVE };
}
