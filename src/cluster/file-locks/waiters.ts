/**
 * Grants the waits for one file, with a bound on the work of one log entry.
 *
 * A change that frees a range only *wakes* its waiters, which is cheap. A *pass* then examines the woken waiters in
 * order, until its budget is spent. The rest stay woken for a later entry.
 */
import { conflictWith, hasSameOwner, locked, lockOf, overlap, type Range } from './ranges.ts';
import type { Asked, HeldLock, LockedFile } from './schema.ts';

/** Counted in the locks and waits that a pass looks at. The last waiter may add one table's worth. */
const PASS_BUDGET = 8_192;

export function withWoken(file: LockedFile, freed: Range): LockedFile {
  const isFreed = ({ request }: Asked) => overlap(request, freed);
  const waiting = file.waiting.filter((waiter) => !isFreed(waiter));
  return { ...file, waiting, woken: [...file.woken, ...file.waiting.filter(isFreed)] };
}

/** A shared lock that replaces an exclusive one of its owner frees the range for readers. */
export function withLock(file: LockedFile, lock: HeldLock): LockedFile {
  const after = { ...file, held: locked(file.held, lock) };
  const isReplaced = (heldLock: HeldLock) =>
    heldLock.isExclusive && hasSameOwner(heldLock, lock) && overlap(heldLock, lock);
  return !lock.isExclusive && file.held.some(isReplaced) ? withWoken(after, lock) : after;
}

/** Examines at least one woken waiter, if the file has any. */
export function pass(before: LockedFile): { file: LockedFile; granted: readonly Asked[] } {
  let file = { ...before, waiting: [...before.waiting] };
  const granted: Asked[] = [];
  let examined = 0;
  for (let spent = 0; spent < PASS_BUDGET; examined += 1) {
    const waiter = file.woken[examined];
    if (waiter === undefined) break;
    const lock = lockOf(waiter);
    spent += 1 + file.held.length;
    if (conflictWith(file.held, lock)) {
      file.waiting.push(waiter);
      continue;
    }
    const after = withLock(file, lock);
    spent += file.waiting.length + (after.woken === file.woken ? 0 : after.woken.length);
    file = { ...after, waiting: [...after.waiting] };
    granted.push(waiter);
  }
  return { file: { ...file, woken: file.woken.slice(examined) }, granted };
}
