/** Byte ranges as POSIX locks them: conflict, split and merge. Reference: fcntl(2), "Advisory record locking". */
import type { Asked, HeldLock } from './schema.ts';

export function lockOf({ epoch, number, request }: Asked): HeldLock {
  const { file, owner, pid, start, end, isExclusive } = request;
  return { file, owner, pid, start, end, isExclusive, epoch, number };
}

export function hasSameOwnerAndFile(one: HeldLock, other: HeldLock): boolean {
  return one.file === other.file && one.epoch === other.epoch && one.owner === other.owner;
}

export function conflictWith(held: readonly HeldLock[], wanted: HeldLock): HeldLock | undefined {
  return held.find(
    (one) =>
      overlap(one, wanted) &&
      (one.isExclusive || wanted.isExclusive) &&
      !hasSameOwnerAndFile(one, wanted),
  );
}

export function overlap(one: HeldLock, other: HeldLock): boolean {
  return one.file === other.file && one.start < other.end && other.start < one.end;
}

/** Cuts the range out of its owner's locks. */
export function unlocked(held: readonly HeldLock[], range: HeldLock): HeldLock[] {
  const rest: HeldLock[] = [];
  for (const one of held) {
    const isCut = hasSameOwnerAndFile(one, range) && overlap(one, range);
    if (!isCut) rest.push(one);
    if (isCut && one.start < range.start) rest.push({ ...one, end: range.start });
    if (isCut && range.end < one.end) rest.push({ ...one, start: range.end });
  }
  return rest;
}

/** Replaces what the owner held in the range, and merges the lock with its neighbours of the same mode. */
export function locked(held: readonly HeldLock[], lock: HeldLock): HeldLock[] {
  const rest = unlocked(held, lock);
  const alike = rest.filter(
    (one) => hasSameOwnerAndFile(one, lock) && one.isExclusive === lock.isExclusive,
  );
  const left = alike.find(({ end }) => end === lock.start);
  const right = alike.find(({ start }) => start === lock.end);
  const merged = { ...lock, start: (left ?? lock).start, end: (right ?? lock).end };
  return [...rest.filter((one) => one !== left && one !== right), merged];
}
