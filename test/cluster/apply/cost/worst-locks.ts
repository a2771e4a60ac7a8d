/** Tables of fcntl locks that one user can build, and that make one unlock expensive. All belong to epoch 1. */
import { lockOf } from '../../../../src/cluster/file-locks/ranges.ts';
import { type FileLocks, LOCK_LIMIT, NO_LOCKS } from '../../../../src/cluster/file-locks/schema.ts';
import { aRequest, type Call } from '../../../volume/lock-kernel.ts';

const asked = (call: Call) => ({ epoch: 1, number: 1, request: aRequest(call, 0) });
const many = (length: number, callOf: (at: number) => Call) =>
  Array.from({ length }, (_, at) => asked(callOf(at)));

type Calls = ReturnType<typeof many>;

function fileOf(held: Calls, waiting: Calls = []) {
  return { file: held[0]?.request.file ?? '', held: held.map(lockOf), waiting, woken: [] };
}

const THIRD = Math.floor(LOCK_LIMIT / 3) - 1;
const shared = { verb: 'wait', isExclusive: false } as const;
const byte = (at: number) => ({ start: at, end: at + 1 });

/** In each, owner 1 holds what the waiters of file 1 need first. */
export const WORST_LOCKS: readonly FileLocks[] = [
  // Readers wait for one writer.
  [
    fileOf(
      [asked({ verb: 'try' })],
      many(LOCK_LIMIT / 2 - 1, (at) => ({ ...shared, owner: 2 + at })),
    ),
  ],
  // Each grant makes an exclusive lock shared, and so frees the next waiter.
  [
    fileOf(
      many(THIRD + 1, (at) => ({ verb: 'try', owner: 1 + at, ...byte(at) })),
      many(THIRD, (at) => ({ ...shared, owner: 2 + at, start: at, end: at + 2 })).reverse(),
    ),
  ],
  // Each waiter passes many locks before it finds the one that is still in its way.
  [
    fileOf(
      many(LOCK_LIMIT / 2, (at) => ({
        verb: 'try',
        owner: 1 + at,
        ...byte(at),
        isExclusive: at === LOCK_LIMIT / 2 - 1,
      })),
      many(LOCK_LIMIT / 4 - 1, (at) => ({ ...shared, owner: LOCK_LIMIT + at })),
    ),
  ],
  // Each lock has a file of its own.
  many(LOCK_LIMIT - 1, (at) => ({ verb: 'try', file: 1 + at })).map((request) => fileOf([request])),
].map((files) => ({ ...NO_LOCKS, files }));
