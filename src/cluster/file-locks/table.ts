/**
 * Decides the fcntl locks of a volume. Every node applies the same requests in the order of the log.
 * The answers stay in the table, in the session of their member. Reference: README.md; Raft thesis §6.3.
 */
import type { Epoch } from '../../lib/ids.ts';
import { conflictWith, hasSameOwnerAndFile, locked, lockOf, overlap, unlocked } from './ranges.ts';
import {
  type Asked,
  type FileLocks,
  type HeldLock,
  LOCK_LIMIT,
  type LockAnswer,
  type LockSession,
} from './schema.ts';

export function sessionOf(locks: FileLocks | undefined, epoch: Epoch): LockSession {
  const session = locks?.sessions.find((one) => one.epoch === epoch);
  return session ?? { epoch, sequence: 0, answers: [], grants: [] };
}

/** A repeated or late request changes nothing. */
export function withRequest(before: FileLocks, asked: Asked): FileLocks {
  const { epoch, request } = asked;
  const { sequence } = request;
  if (sequence <= sessionOf(before, epoch).sequence) return before;
  const [decided, own] = decide(before, asked);
  const after = decided.held === before.held ? decided : withGrants(decided, [lockOf(asked)]);
  const answers = [...sessionOf(after, epoch).grants, ...own];
  return withSession(after, { epoch, sequence, answers, grants: [] });
}

/** Frees the locks of former members. The disk must refuse them, and their leases must be over. */
export function withMembersOnly(locks: FileLocks, epochs: readonly Epoch[]): FileLocks {
  const stays = ({ epoch }: { readonly epoch: Epoch }) => epochs.includes(epoch);
  const { held, waiting, sessions } = locks;
  return withGrants(
    { held: held.filter(stays), waiting: waiting.filter(stays), sessions: sessions.filter(stays) },
    held.filter((one) => !stays(one)),
  );
}

type Decision = readonly [FileLocks, readonly LockAnswer[]];

function decide(locks: FileLocks, asked: Asked): Decision {
  const { request } = asked;
  const { held, waiting } = locks;
  const lock = lockOf(asked);
  const ok = { request, result: 'ok' } as const;
  const ifRoom = (after: FileLocks, answers: readonly LockAnswer[]): Decision =>
    after.held.length + 2 * after.waiting.length <= LOCK_LIMIT
      ? [after, answers]
      : [locks, [{ request, result: 'ENOLCK' }]];
  const isOwn = (one: Asked) => hasSameOwnerAndFile(lockOf(one), lock);
  switch (request.verb) {
    case 'test': {
      const conflict = conflictWith(held, lock);
      return [locks, [conflict === undefined ? ok : { ...ok, conflict }]];
    }
    case 'try':
    case 'wait':
      if (!conflictWith(held, lock)) return ifRoom({ ...locks, held: locked(held, lock) }, [ok]);
      if (request.verb === 'try') return [locks, [{ request, result: 'EAGAIN' }]];
      return ifRoom({ ...locks, waiting: [...waiting, asked] }, []);
    case 'unlock':
      return ifRoom({ ...locks, held: unlocked(held, lock) }, [ok]);
    case 'close': {
      // Linux 6.1 reports a killed waiter as a close. After a real close, a waiting thread still needs an answer.
      const rest = held.filter((one) => !hasSameOwnerAndFile(one, lock));
      return [
        { ...locks, held: rest, waiting: waiting.filter((one) => !isOwn(one)) },
        waiting.filter(isOwn).map((one) => ({ request: one.request, result: 'EINTR' })),
      ];
    }
    case 'cancel': {
      const same = ['pid', 'start', 'end', 'isExclusive'] as const;
      const at = waiting.findIndex(
        (one) => isOwn(one) && same.every((key) => one.request[key] === request[key]),
      );
      if (at < 0) return [locks, [{ request, result: 'ENOENT' }]];
      return [{ ...locks, waiting: waiting.toSpliced(at, 1) }, [ok]];
    }
  }
}

/** Grants the waits that the changed ranges have set free, oldest first. */
function withGrants(before: FileLocks, changed: readonly HeldLock[]): FileLocks {
  let locks = before;
  // A shared grant may replace its owner's exclusive lock, and so free an older waiter.
  const shared: HeldLock[] = [];
  for (const waiter of before.waiting) {
    const lock = lockOf(waiter);
    if (!changed.some((one) => overlap(one, lock)) || conflictWith(locks.held, lock)) continue;
    if (!lock.isExclusive) shared.push(lock);
    const session = sessionOf(locks, waiter.epoch);
    const waiting = locks.waiting.filter((one) => one !== waiter);
    locks = withSession(
      { ...locks, held: locked(locks.held, lock), waiting },
      { ...session, grants: [...session.grants, { request: waiter.request, result: 'ok' }] },
    );
  }
  return shared.length > 0 ? withGrants(locks, shared) : locks;
}

function withSession(locks: FileLocks, session: LockSession): FileLocks {
  const others = locks.sessions.filter(({ epoch }) => epoch !== session.epoch);
  return { ...locks, sessions: [...others, session] };
}
