/**
 * Says which keys belong on the disk of a volume.
 *
 * A member's epoch never returns. So a key that was dead in one committed state is dead in every later one, and a node
 * may preempt it however old its own state is. The state says nothing about a newer key.
 */
import type { Epoch } from '../../lib/ids.ts';
import type { ReservationKey, ReservationType } from '../fence-device.ts';
import { standing, unpackKey } from './key.ts';

/** Write Exclusive, All Registrants. The reservation lasts while any key is registered. */
export const SHARED_TYPE: ReservationType = 7;

/** Both fields come from one committed state. */
export type Registrants = {
  /** The keys of all members that may write. */
  readonly members: readonly ReservationKey[];
  readonly lastEpoch: Epoch;
};

type Judge = { readonly key: ReservationKey; readonly registrants: Registrants };

export function roleOf(
  { key, registrants }: Judge,
  other: ReservationKey,
): 'member' | 'foreign' | 'newer' | 'dead' {
  if (other === key || registrants.members.includes(other)) return 'member';
  if (standing(key, other) === 'foreign') return 'foreign';
  return unpackKey(other).epoch > registrants.lastEpoch ? 'newer' : 'dead';
}

/** Whether READ RESERVATION shows the reservation of this key. Type 7 names no holder. */
export function isReservedFor(
  goal: { readonly key: ReservationKey; readonly type: ReservationType },
  found: { readonly holder: ReservationKey | null; readonly type: ReservationType | null },
): boolean {
  return goal.type === SHARED_TYPE ? found.type === SHARED_TYPE : found.holder === goal.key;
}

/** Finds the key of a newer owner. The members of a volume have no rivals. */
export function rivalAmong(
  goal: { readonly key: ReservationKey; readonly type: ReservationType },
  keys: readonly ReservationKey[],
): ReservationKey | undefined {
  if (goal.type === SHARED_TYPE) return undefined;
  return keys.find((other) => standing(goal.key, other) === 'rival');
}
