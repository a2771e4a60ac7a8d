/**
 * Removes every key from a disk (`holdfast disk release`). The cluster never does this, since a fenced machine can
 * write to an unreserved disk. The operator must know that no such machine is left.
 *
 * It registers a key, preempts all others and unregisters. Unlike CLEAR, each step names the key that it expects.
 * Reference: SPC-4 §5.13.11.2.
 */
import { HoldfastError } from '../../lib/error.ts';
import type { ReservationKey } from '../fence-device.ts';
import { SHARED_TYPE } from '../protocol/registrants.ts';
import { type Holding, holdingOn, keysOn, preempt, register, runTalk, take } from './talk.ts';
import type { Initiator, Talk } from './types.ts';

export type OnDisk = Holding & { readonly keys: readonly ReservationKey[] };

/** A node may register while the keys are being removed. */
const MAX_ROUNDS = 5;

/** @throws HoldfastError RESERVATIONS_UNSUPPORTED */
export function* look(): Talk<OnDisk> {
  const keys = yield* keysOn('first');
  const holding = yield* holdingOn('first');
  if (keys === null || holding === null) throw new HoldfastError('RESERVATIONS_UNSUPPORTED', {});
  return { keys, ...holding };
}

/** `mine` is an unused key. Returns what is left on the disk. */
export function* release(mine: ReservationKey): Talk<OnDisk> {
  let found = yield* look();
  for (let round = 0; round < MAX_ROUNDS && found.keys.length > 0; round += 1) {
    // This path may be registered already: then its own key is swapped.
    for (const current of [0n, ...new Set(found.keys)]) {
      if ((yield* register('first', current, mine)) === 'good') break;
    }
    const type = found.type ?? 1;
    for (const victim of new Set(found.keys.filter((key) => key !== mine))) {
      // On a shared disk, an abort can hang LIO.
      if (type === SHARED_TYPE) yield* preempt('first', mine, victim, { type, abort: false });
      else yield* take('first', mine, victim, type);
    }
    yield* register('first', mine, 0n);
    found = yield* look();
  }
  return found;
}

/** Runs a conversation with one initiator. @throws HoldfastError DISK_PATHS_LOST */
export async function converse<T>(
  talk: Talk<T>,
  initiator: Initiator,
  signal: AbortSignal,
): Promise<T> {
  return await runTalk(talk, async ({ verb }) => {
    const answer = await initiator.ask(verb, signal);
    if (answer.kind !== 'path-lost' && answer.kind !== 'timeout') return answer;
    throw new HoldfastError('DISK_PATHS_LOST', { device: initiator.name, answer: answer.kind });
  });
}
