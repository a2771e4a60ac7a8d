/** The rules of a takeover: which keys forbid it, which keys it preempts, and when a late write is possible. */
import type { Epoch } from '../../lib/ids.ts';
import { type ReservationKey, registrantsWrite } from '../fence-device.ts';
import { standing, unissuedAmong, unpackKey } from './key.ts';
import type { Facts, TakeoverFailed, TakeoverFailure } from './takeover-state.ts';

/** Records the keys. Each other key stays in `unaborted` until its abort is confirmed. */
export function withKeys(facts: Facts, keys: readonly ReservationKey[]): Facts {
  const others = keys.filter((key) => key !== facts.goal.key);
  return { ...facts, keys, unaborted: [...new Set([...facts.unaborted, ...others])] };
}

/** A REGISTER put our key in the place of `before`; 0: that path had none. */
export function withSwapped(facts: Facts, before: ReservationKey): Facts {
  const at = facts.keys.indexOf(before);
  const others = at < 0 ? facts.keys : facts.keys.toSpliced(at, 1);
  return { ...facts, keys: [...others, facts.goal.key] };
}

/** Adds the holder to the keys, since it may have registered after they were read. */
export function withHolder(facts: Facts, holder: ReservationKey | null): Facts {
  if (holder === null || facts.keys.includes(holder)) return facts;
  return withKeys(facts, [...facts.keys, holder]);
}

/** A reservation of ours that is gone, or none at all: see `Facts.gap`. */
export function withGap(facts: Facts, holder: ReservationKey | null): Facts {
  const ours = holder === facts.goal.key;
  const gap = facts.gap || holder === null || (facts.took && !ours);
  return { ...facts, took: facts.took || ours, gap };
}

/** Notes whose reservation this is. If it is not ours any more, earlier aborts prove nothing. */
export function withTaking(facts: Facts, holder: ReservationKey | null): Facts {
  const { past, key, paths } = facts.goal;
  if (past === undefined || (holder === key && facts.taking !== null)) return facts;
  // The reservation stays with a path whose key our REGISTER has replaced.
  const own = facts.unaborted.filter((otherKey) => standing(key, otherKey) === 'own-older');
  const replaced = paths.length === 1 && own.length === 1 ? own[0] : undefined;
  const before = holder === key ? replaced : holder;
  return { ...facts, taking: { from: before ? unpackKey(before).epoch : null, aborted: [] } };
}

/** Finds a key that ends the attempt. A foreign key or a newer key is never preempted. */
export function obstacle(facts: Facts): TakeoverFailed | null {
  const { goal } = facts;
  const foreign = facts.keys.find((key) => standing(goal.key, key) === 'foreign');
  if (foreign !== undefined) return failed('FOREIGN_RESERVATION', foreign);
  const namesake = goal.issued && unissuedAmong(facts.keys, goal.issued);
  if (namesake !== undefined && namesake !== goal.key)
    return failed('FOREIGN_RESERVATION', namesake);
  const rivals = facts.keys.filter((key) => standing(goal.key, key) === 'rival');
  const unheardOf = rivals.find((key) => unpackKey(key).epoch > goal.lastEpoch);
  if (unheardOf !== undefined) return failed('STATE_ROLLED_BACK', unheardOf);
  const rival = rivals[0];
  return rival === undefined ? null : failed('TAKEOVER_SUPERSEDED', rival);
}

/** Every key but ours, each once. `obstacle` has made sure that all of them are older. */
export function olderKeys(facts: Facts): readonly ReservationKey[] {
  return [...new Set(facts.keys.filter((key) => key !== facts.goal.key))];
}

/**
 * The key of this node's crashed ownership, on a disk without a reset. Only another host can abort its writes, and that
 * host needs the key for its proof (`pastRulesOut`). So this node must not replace it.
 */
export function sparedKey({ goal, keys }: Facts): ReservationKey | undefined {
  const { past } = goal;
  if (goal.reset !== false || goal.acceptLateWrites || past === undefined) return undefined;
  if (past.epochs.some(({ epoch, clean }) => epoch === past.fenced && clean)) return undefined;
  const own = keys.filter((key) => standing(goal.key, key) === 'own-older');
  return own.find((key) => unpackKey(key).epoch === past.fenced);
}

/** The keys that a REGISTER of this node may replace, most likely first. 0 stands for none. */
export function ownCandidates(facts: Facts): readonly ReservationKey[] {
  const own = facts.keys.filter((key) => {
    const place = standing(facts.goal.key, key);
    return place === 'mine' || place === 'own-older';
  });
  return [...new Set([...own, 0n])].filter((key) => key !== sparedKey(facts));
}

/** Only our key, and at least one of it. */
export function aloneOn(facts: Facts): boolean {
  return facts.keys.length > 0 && facts.keys.every((key) => key === facts.goal.key);
}

/** With types 1 and 3 only the holding path may write, so holding is a property of a path. */
export function holdsByPath(facts: Facts): boolean {
  return !registrantsWrite(facts.goal.type);
}

/** Is it the key of the last takeover before this one, or of a newer one? See `predecessor`. */
export function isPredecessor({ goal }: Facts, victim: ReservationKey): boolean {
  return unpackKey(victim).epoch >= (goal.predecessor ?? 0);
}

/**
 * Whether the target may still execute a write that it accepted earlier. That is so in four cases:
 * - An older key was seen, and the target did not confirm its abort to us.
 * - The disk had no reservation for a while.
 * - The predecessor's key was not there to abort.
 * - The previous takeover may have died between removing a key and the end of its aborts.
 */
export function lateWritePossible(facts: Facts): boolean {
  if (!facts.canReset) return !pastRulesOut(facts);
  if (facts.unaborted.length > 0 || facts.gap) return true;
  return !facts.wasReset && (!facts.goal.predecessorFenced || !facts.abortedSome);
}

/**
 * Rules a late write out without a reset. An epoch writes only after its takeover has ended. Its writes are over if it
 * stopped cleanly, or if we aborted them. Each of two proofs is enough:
 * - The last committed owner still held the disk, so no later takeover has ended. Its writes are over.
 * - The writes of all epochs that ever had the disk are over, and the disk had no other key.
 */
export function pastRulesOut({ goal: { past }, taking, gap, unaborted }: Facts): boolean {
  if (past === undefined || taking === null) return false;
  const known = (epoch: Epoch) => past.epochs.find((candidate) => candidate.epoch === epoch);
  const isOver = (epoch: Epoch) => known(epoch)?.clean === true || taking.aborted.includes(epoch);
  if (!gap && taking.from === past.fenced && isOver(past.fenced)) return true;
  const seen = [...taking.aborted, ...unaborted.map((key) => unpackKey(key).epoch)];
  return past.isComplete && seen.every(known) && past.epochs.every(({ epoch }) => isOver(epoch));
}

export function failed(code: TakeoverFailure, by: ReservationKey | null): TakeoverFailed {
  return { kind: 'failed', code, by };
}
