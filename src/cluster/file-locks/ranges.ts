/** The byte ranges of one file: conflict, split and merge. Reference: fcntl(2), "Advisory record locking". */
import { type Asked, type HeldLock, toWide } from './schema.ts';

export type Range = Pick<HeldLock, 'start' | 'end'>;

export const WHOLE_FILE: Range = { start: toWide(0), end: toWide(2n ** 63n) };

export function lockOf({ epoch, number, request }: Asked): HeldLock {
  const { owner, pid, user, start, end, isExclusive } = request;
  return { owner, pid, user, start, end, isExclusive, epoch, number };
}

export function hasSameOwner(first: HeldLock, other: HeldLock): boolean {
  return first.owner === other.owner && first.epoch === other.epoch;
}

export function conflictWith(held: readonly HeldLock[], wanted: HeldLock): HeldLock | undefined {
  return held.find(
    (heldLock) =>
      overlap(heldLock, wanted) &&
      (heldLock.isExclusive || wanted.isExclusive) &&
      !hasSameOwner(heldLock, wanted),
  );
}

export function overlap(first: Range, other: Range): boolean {
  return first.start < other.end && other.start < first.end;
}

/** Cuts the range out of its owner's locks. */
export function unlocked(held: readonly HeldLock[], range: HeldLock): HeldLock[] {
  const remaining: HeldLock[] = [];
  for (const heldLock of held) {
    const isCut = hasSameOwner(heldLock, range) && overlap(heldLock, range);
    if (!isCut) remaining.push(heldLock);
    if (isCut && heldLock.start < range.start) remaining.push({ ...heldLock, end: range.start });
    if (isCut && range.end < heldLock.end) remaining.push({ ...heldLock, start: range.end });
  }
  return remaining;
}

/** Replaces what the owner held in the range, and merges the lock with its neighbours of the same mode. */
export function locked(held: readonly HeldLock[], lock: HeldLock): HeldLock[] {
  const remaining = unlocked(held, lock);
  const alike = remaining.filter(
    (heldLock) => hasSameOwner(heldLock, lock) && heldLock.isExclusive === lock.isExclusive,
  );
  const left = alike.find(({ end }) => end === lock.start);
  const right = alike.find(({ start }) => start === lock.end);
  const merged = { ...lock, start: (left ?? lock).start, end: (right ?? lock).end };
  return [...remaining.filter((heldLock) => heldLock !== left && heldLock !== right), merged];
}
