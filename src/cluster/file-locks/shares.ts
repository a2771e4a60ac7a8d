/**
 * Divides the capacity of a volume's table, so that no process, user or member can take all of it.
 *
 * Each of the three may use a multiple of the capacity that is still free. So one alone gets much, and the next one
 * always finds some left. The user's share spans all members, and stops a user who forks many processes.
 *
 * Reference: Choudhury and Hahne, "Dynamic queue length thresholds for shared-memory packet switches" (1998).
 */
import { type HeldLock, LOCK_LIMIT, type LockedFile } from './schema.ts';

/** Alone on a volume, an owner gets 1/2 of the capacity, a user 3/4, and a member 7/8. */
const TIMES_THE_FREE_CAPACITY = { owner: 1, user: 3, member: 7 };
/** The grant of a wait may also split a lock. */
const WEIGHT_OF_A_WAIT = 2;

export function capacityUsedBy({ held, waiting, woken }: LockedFile): number {
  return held.length + WEIGHT_OF_A_WAIT * (waiting.length + woken.length);
}

/** Whether the owner of the lock, its user and its member all keep within their shares. */
export function isWithinShares(files: readonly LockedFile[], lock: HeldLock): boolean {
  const used = { all: 0, owner: 0, user: 0, member: 0 };
  const count = (
    epoch: number,
    { owner, user }: Pick<HeldLock, 'owner' | 'user'>,
    weight: number,
  ) => {
    used.all += weight;
    if (user === lock.user) used.user += weight;
    if (epoch === lock.epoch) used.member += weight;
    if (epoch === lock.epoch && owner === lock.owner) used.owner += weight;
  };
  for (const { held, waiting, woken } of files) {
    for (const heldLock of held) count(heldLock.epoch, heldLock, 1);
    for (const waiter of waiting) count(waiter.epoch, waiter.request, WEIGHT_OF_A_WAIT);
    for (const waiter of woken) count(waiter.epoch, waiter.request, WEIGHT_OF_A_WAIT);
  }
  const free = LOCK_LIMIT - used.all;
  const parties = ['owner', 'user', 'member'] as const;
  return parties.every((party) => used[party] <= TIMES_THE_FREE_CAPACITY[party] * free);
}
