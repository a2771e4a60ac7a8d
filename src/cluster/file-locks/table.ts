/**
 * Decides the fcntl locks of a volume. Every node applies the same requests in the order of the log.
 * The answers stay in the table, in the session of their member. Reference: README.md; Raft thesis §6.3.
 */
import type { Epoch } from '../../lib/ids.ts';
import { conflictWith, hasSameOwner, lockOf, unlocked, WHOLE_FILE } from './ranges.ts';
import type { Asked, FileLocks, LockAnswer, LockedFile, LockSession } from './schema.ts';
import { capacityUsedBy, isWithinShares } from './shares.ts';
import { pass, withLock, withWoken } from './waiters.ts';

export function sessionOf(locks: FileLocks | undefined, epoch: Epoch): LockSession {
  const session = locks?.sessions.find((candidate) => candidate.epoch === epoch);
  return session ?? { epoch, sequence: 0, answers: [], grants: [] };
}

/** The file whose woken waiters come next. Undefined: no pass is due. */
export function fileAwaitingPass({ files }: FileLocks): LockedFile | undefined {
  return files.find(({ woken }) => woken.length > 0);
}

/** A repeated or late request changes nothing. */
export function withRequest(before: FileLocks, asked: Asked): FileLocks {
  const { epoch, request } = asked;
  const { sequence, file: inode } = request;
  if (sequence <= sessionOf(before, epoch).sequence) return before;
  const known = before.files.find((candidate) => candidate.file === inode);
  const file = known ?? { file: inode, held: [], waiting: [], woken: [] };
  const [wanted, results] = decide(file, asked);
  const isRefused =
    capacityUsedBy(wanted) > capacityUsedBy(file) &&
    !isWithinShares(filesWith(before, wanted), lockOf(asked));
  const after = isRefused || wanted === file ? before : withPass(before, wanted);
  const own = isRefused ? [{ request, result: 'ENOLCK' } as const] : results;
  const answers = [...sessionOf(after, epoch).grants, ...own];
  return withSession(after, { epoch, sequence, answers, grants: [] });
}

/** Goes on with the waiters that earlier entries have left woken. Only the first entry with this number counts. */
export function withExtraPass(locks: FileLocks, number: number): FileLocks {
  const file = fileAwaitingPass(locks);
  if (file === undefined || number !== locks.extraPasses) return locks;
  return withPass({ ...locks, extraPasses: number + 1 }, file);
}

/** Frees the locks of former members. The disk must refuse them, and their leases must be over. */
export function withMembersOnly(locks: FileLocks, epochs: readonly Epoch[]): FileLocks {
  const members = new Set(epochs);
  const stays = ({ epoch }: { readonly epoch: Epoch }) => members.has(epoch);
  const files = locks.files.map(({ file, held, waiting, woken }) => {
    const rest = {
      file,
      held: held.filter(stays),
      waiting: waiting.filter(stays),
      woken: woken.filter(stays),
    };
    return rest.held.length < held.length ? withWoken(rest, WHOLE_FILE) : rest;
  });
  return { ...locks, files: files.filter(isInUse), sessions: locks.sessions.filter(stays) };
}

function decide(file: LockedFile, asked: Asked): readonly [LockedFile, readonly LockAnswer[]] {
  const { request } = asked;
  const { held } = file;
  const lock = lockOf(asked);
  const ok = { request, result: 'ok' } as const;
  const ownWaits = () =>
    [...file.woken, ...file.waiting].filter((waiter) => hasSameOwner(lockOf(waiter), lock));
  switch (request.verb) {
    case 'test': {
      const conflict = conflictWith(held, lock);
      return [file, [conflict === undefined ? ok : { ...ok, conflict }]];
    }
    case 'try':
    case 'wait':
      if (!conflictWith(held, lock)) return [withLock(file, lock), [ok]];
      if (request.verb === 'try') return [file, [{ request, result: 'EAGAIN' }]];
      return [{ ...file, waiting: [...file.waiting, asked] }, []];
    case 'unlock':
      return [withWoken({ ...file, held: unlocked(held, lock) }, lock), [ok]];
    case 'close': {
      // Linux 6.1 reports a killed waiter as a close. After a real close, a waiting thread still needs an answer.
      const ended = ownWaits();
      const rest = {
        ...withoutWaits(file, ended),
        held: held.filter((heldLock) => !hasSameOwner(heldLock, lock)),
      };
      return [
        withWoken(rest, WHOLE_FILE),
        ended.map((waiter) => ({ request: waiter.request, result: 'EINTR' })),
      ];
    }
    case 'cancel': {
      const same = ['pid', 'start', 'end', 'isExclusive'] as const;
      const wait = ownWaits().find((candidate) =>
        same.every((key) => candidate.request[key] === request[key]),
      );
      if (wait === undefined) return [file, [{ request, result: 'ENOENT' }]];
      return [withoutWaits(file, [wait]), [ok]];
    }
  }
}

function withoutWaits(file: LockedFile, waits: readonly Asked[]): LockedFile {
  const ended = new Set(waits);
  const stays = (waiter: Asked) => !ended.has(waiter);
  return { ...file, waiting: file.waiting.filter(stays), woken: file.woken.filter(stays) };
}

/** Stores the file after one pass, and gives each grant to the session of its member. */
function withPass(before: FileLocks, changed: LockedFile): FileLocks {
  const { file, granted } = pass(changed);
  let locks = { ...before, files: filesWith(before, file) };
  for (const epoch of new Set(granted.map((waiter) => waiter.epoch))) {
    const session = sessionOf(locks, epoch);
    const grants = granted
      .filter((waiter) => waiter.epoch === epoch)
      .map(({ request }) => ({ request, result: 'ok' }) as const);
    locks = withSession(locks, { ...session, grants: [...session.grants, ...grants] });
  }
  return locks;
}

/** The file goes to the end, so a busy file cannot take all extra passes. */
function filesWith({ files }: FileLocks, changed: LockedFile): readonly LockedFile[] {
  const others = files.filter(({ file }) => file !== changed.file);
  return isInUse(changed) ? [...others, changed] : others;
}

function isInUse(file: LockedFile): boolean {
  return capacityUsedBy(file) > 0;
}

function withSession(locks: FileLocks, session: LockSession): FileLocks {
  const others = locks.sessions.filter(({ epoch }) => epoch !== session.epoch);
  return { ...locks, sessions: [...others, session] };
}
