/**
 * P2: no write of an older epoch lands after the takeover of a newer one has returned.
 *
 * Two clocks are involved: the host's, on which a stamp is seen, and the new owner's, on which its takeover returned.
 * The owner's stamps carry its clock. So the smallest difference between "given to the kernel" and "seen on the LUN"
 * converts one clock into the other, too late by the time of the fastest write. A landing counts as late only if the
 * LUN did not have it yet in a look after the return. That is never so by mistake, and misses only the few milliseconds
 * between two looks.
 */
import type { Landing, Recording, WatchedGroup } from '../recording/record.ts';
import { type Checker, moment, seconds } from './checker.ts';

export const lateWrites: Checker<Recording> = {
  name: 'late-writes',
  lacks: ({ groups }) =>
    groups.some(({ hasStamper }) => hasStamper) ? null : 'no group writes stamps',
  check: (record) =>
    record.groups
      .filter(({ hasStamper }) => hasStamper)
      .flatMap((group) => group.luns.flatMap((lun) => checkLun(record, group, lun))),
};

/** For each epoch with stamps: what turns a time of its owner's clock into one of the host's. */
export function clockOffsets(landings: readonly Landing[]): ReadonlyMap<number, number> {
  const offsets = new Map<number, number>();
  for (const { stamp, seenAt } of landings) {
    const offsetMs = seenAt - stamp.guestMs;
    offsets.set(stamp.epoch, Math.min(offsetMs, offsets.get(stamp.epoch) ?? offsetMs));
  }
  return offsets;
}

function checkLun(record: Recording, group: WatchedGroup, lun: number): readonly string[] {
  const landings = record.landings.filter((landing) => landing.lun === lun);
  if (landings.length === 0) return [`deaf: no stamp has landed on lun${lun}`];
  return [...sharedEpochs(landings, lun), ...lateLandings(record, group, lun, landings)];
}

/** P1: an epoch has one owner. */
function sharedEpochs(landings: readonly Landing[], lun: number): readonly string[] {
  return [...Map.groupBy(landings, ({ stamp }) => stamp.epoch)].flatMap(([epoch, ofEpoch]) => {
    const writers = [...new Set(ofEpoch.map(({ stamp }) => `node${stamp.node}`))];
    return writers.length > 1
      ? `${writers.join(' and ')} wrote to lun${lun} in epoch ${epoch}`
      : [];
  });
}

function lateLandings(
  record: Recording,
  group: WatchedGroup,
  lun: number,
  landings: readonly Landing[],
): readonly string[] {
  return [...takenAt(record, group, landings)].flatMap(([epoch, at]) => {
    const late = landings.filter(({ stamp, notBefore }) => stamp.epoch < epoch && notBefore >= at);
    const last = late.at(-1);
    if (last === undefined) return [];
    const writer = `node${last.stamp.node} in epoch ${last.stamp.epoch}`;
    const when = `up to ${seconds(last.notBefore - at)} after the takeover of epoch ${epoch}`;
    return `${late.length} writes of ${writer} landed on lun${lun}, ${when} at ${moment(record, at)}`;
  });
}

/**
 * By when each epoch had the LUN for certain. That is the earliest of three moments: its first stamp, the line of the
 * history about its last disk, and the return of its takeover.
 */
function takenAt(
  { takeovers, log }: Recording,
  group: WatchedGroup,
  landings: readonly Landing[],
): ReadonlyMap<number, number> {
  const times = new Map<number, number>();
  const note = (epoch: number, at: number) =>
    times.set(epoch, Math.min(at, times.get(epoch) ?? at));
  for (const { stamp, seenAt } of landings) note(stamp.epoch, seenAt);

  const fencedDisks = new Map<number, Set<unknown>>();
  for (const { event, facts, at } of log) {
    if (event !== 'history: fenced' || facts['group'] !== group.name) continue;
    const epoch = Number(facts['epoch']);
    const disks = fencedDisks.getOrInsertComputed(epoch, () => new Set()).add(facts['detail']);
    if (disks.size === group.luns.length) note(epoch, at);
  }

  const offsets = clockOffsets(landings);
  for (const { epoch, guestMs } of takeovers.filter((takeover) => takeover.group === group.name)) {
    const offsetMs = offsets.get(epoch);
    if (offsetMs !== undefined) note(epoch, guestMs + offsetMs);
  }
  return times;
}
