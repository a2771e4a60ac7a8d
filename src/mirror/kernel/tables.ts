/**
 * The tables of a mirror's maps, and what their status means. README.md in the folder above draws the stack.
 * Each device is given by its number, such as `253:4`.
 *
 * Reference: Linux Documentation/admin-guide/device-mapper/{era,delay,linear,zero}.rst; drivers/md/dm-raid1.c.
 */
import type { Target } from '../../linux/disk/map-control.ts';
import { type Geometry, LABEL_BYTES, METADATA_BYTES } from '../geometry.ts';
import type { Table } from '../port.ts';

export const SECTOR_BYTES = 512;
const sectors = (bytes: number): number => bytes / SECTOR_BYTES;

const DATA_AT = sectors(LABEL_BYTES);
/** `pair` ends with two segments of this size. Nothing writes to them: they exist to receive its flushes. */
const TAIL = 128;
/** They point to an unused part of the label's MiB. */
const TAIL_AT = DATA_AT - 2 * TAIL;
/** A write that one leg fails is held until the next table. */
const HOLDS = '1 handle_errors';

const linear = (length: number, device: string, offset: number): Target => ({
  sectors: length,
  type: 'linear',
  text: `${device} ${offset}`,
});
const zero = (length: number): Target => ({ sectors: length, type: 'zero', text: '' });
const mirror = (length: number, log: string, first: string, second: string): Target => ({
  sectors: length,
  type: 'mirror',
  text: `${log} 2 ${first} ${second} ${HOLDS}`,
});
const cleanLog = (regionSectors: number): string => `core 2 ${regionSectors} nosync`;

export type Devices = Readonly<
  Record<'disk' | 'link' | 'near' | 'far' | 'sink' | 'pair' | 'guard', string>
>;
type Some<K extends keyof Devices> = Pick<Devices, K>;

export const TABLES = {
  /** Claims the disk for the export. */
  export: (geometry: Geometry, { disk }: Some<'disk'>) => [
    linear(DATA_AT + sectors(geometry.mirroredBytes), disk, 0),
  ],
  sink: (geometry: Geometry) => [zero(sectors(geometry.mirroredBytes))],
  /**
   * `near` and `far`: a leg whose flushes go to `sink`. dm-mirror must never see a flush of these fail. It would then
   * acknowledge writes from one leg, or hang.
   */
  leg: (geometry: Geometry, device: string, { sink }: Some<'sink'>): readonly Target[] => [
    {
      sectors: sectors(geometry.mirroredBytes),
      type: 'delay',
      text: `${device} ${DATA_AT} 0 ${device} ${DATA_AT} 0 ${sink} 0 0`,
    },
  ],
  alone: (geometry: Geometry, { disk }: Some<'disk'>) => [
    linear(sectors(geometry.mirroredBytes), disk, DATA_AT),
    zero(2 * TAIL),
  ],
  /** The other leg needs no flush until it is paired. `plan` is a device with a log of dm-mirror. */
  copying: (
    geometry: Geometry,
    plan: string,
    { disk, near, far }: Some<'disk' | 'near' | 'far'>,
  ) => [
    mirror(
      sectors(geometry.mirroredBytes),
      `disk 2 ${plan} ${sectors(geometry.regionBytes)}`,
      `${near} 0`,
      `${far} 0`,
    ),
    linear(TAIL, disk, TAIL_AT),
    zero(TAIL),
  ],
  /** The last segment holds a flush that the link fails. It gets no writes, so that does no harm there. */
  paired: (
    geometry: Geometry,
    { disk, link, near, far, sink }: Omit<Devices, 'pair' | 'guard'>,
  ) => [
    mirror(
      sectors(geometry.mirroredBytes),
      cleanLog(sectors(geometry.regionBytes)),
      `${near} 0`,
      `${far} 0`,
    ),
    linear(TAIL, disk, TAIL_AT),
    mirror(TAIL, cleanLog(TAIL), `${sink} 0`, `${link} ${TAIL_AT}`),
  ],
  /** The dead link fails writes and flushes. The target `error` would report a flush as done. */
  refusing: (geometry: Geometry, { link }: Some<'link'>) => [
    linear(sectors(geometry.mirroredBytes), link, DATA_AT),
    linear(2 * TAIL, link, TAIL_AT),
  ],
  /** Holds a failed write of the metadata, which dm-era would not survive. */
  guarded: ({ dataBytes }: Geometry, { pair, sink }: Some<'pair' | 'sink'>) => [
    mirror(sectors(METADATA_BYTES), cleanLog(TAIL), `${pair} ${sectors(dataBytes)}`, `${sink} 0`),
  ],
  unguarded: ({ dataBytes }: Geometry, { pair }: Some<'pair'>) => [
    linear(sectors(METADATA_BYTES), pair, sectors(dataBytes)),
  ],
  tracking: (
    { dataBytes, chunkBytes }: Geometry,
    { guard, pair }: Some<'guard' | 'pair'>,
  ): readonly Target[] => [
    { sectors: sectors(dataBytes), type: 'era', text: `${guard} ${pair} ${sectors(chunkBytes)}` },
  ],
  untracked: ({ dataBytes }: Geometry, { pair }: Some<'pair'>) => [
    linear(sectors(dataBytes), pair, 0),
  ],
} as const;

export function tableOf([first, second, third]: readonly Target[]): Table {
  if (first?.type === 'mirror') return third?.type === 'mirror' ? 'paired' : 'copying';
  return second?.type === 'zero' ? 'alone' : 'refusing';
}

export type MirrorHealth = {
  readonly uncopiedBytes: number;
  readonly hasFirstFailed: boolean;
  /** The second leg or the log has failed. */
  readonly hasSecondFailed: boolean;
};

/** Reads a status such as `2 253:1 253:5 1023/1024 1 AD 3 disk 7:0 A`. Any other target is healthy. */
export function healthOf(target: Target | undefined): MirrorHealth {
  if (target?.type !== 'mirror')
    return { uncopiedBytes: 0, hasFirstFailed: false, hasSecondFailed: false };
  // A status that cannot be read must never look like the end of a copy.
  const [, copied = 0, all = 1, first = 'A', second = '?', log = 'A'] =
    /(\d+)\/(\d+) 1 (\w)(\w) (?:1 core|3 disk \S+ (\w))/.exec(target.text) ?? [];
  const bytes = target.sectors * SECTOR_BYTES;
  return {
    uncopiedBytes: Math.ceil(bytes * (1 - Number(copied) / Number(all))),
    hasFirstFailed: first !== 'A',
    hasSecondFailed: second !== 'A' || log !== 'A',
  };
}
