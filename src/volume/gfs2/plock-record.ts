/** `struct dlm_plock_info`, little-endian. Reference: linux/dlm_plock.h; `fs/dlm/plock.c` of Linux 6.1 and 6.12. */
import { constants } from 'node:os';
import { type LockRequest, toWide } from '../../cluster/file-locks/schema.ts';
import type { KernelAnswer, KernelRequest } from '../lock-port.ts';

export const RECORD_BYTES = 64;

const AT = {
  major: 0,
  minor: 4,
  operation: 12,
  exclusive: 13,
  wait: 14,
  flags: 15,
  pid: 16,
  node: 20,
  result: 24,
  lockspace: 28,
  file: 32,
  start: 40,
  last: 48,
  owner: 56,
};
const OPERATION = { try: 1, wait: 1, unlock: 2, close: 2, test: 3, cancel: 4 };
const FLAG_CLOSE = 1;
/** linux/errno.h: the kernel repeats the call, unless a signal handler asks for EINTR. */
const ERESTARTSYS = 512;

/** Null for an operation that only a later kernel knows. */
export function decodeRequest(
  record: Buffer,
  sequence: number,
  userOf: (pid: number) => number,
): KernelRequest | null {
  const verb = verbOf(record);
  if (verb === null) return null;
  const wide = (at: number) => toWide(record.readBigUInt64LE(at));
  const pid = record.readUInt32LE(AT.pid);
  const request = {
    sequence,
    verb,
    file: wide(AT.file),
    owner: wide(AT.owner),
    pid,
    user: userOf(pid),
    start: wide(AT.start),
    end: toWide(BigInt.asUintN(63, record.readBigUInt64LE(AT.last)) + 1n),
    isExclusive: record[AT.exclusive] !== 0,
  };
  return { lockspaceId: record.readUInt32LE(AT.lockspace), request };
}

/**
 * The records to write, in their order.
 *
 * After a successful `cancel`, the kernel fails the wait with EINTR, even for the SIGSTOP of a suspension. So the wait
 * gets an answer of its own, and the `cancel` fails. ENOENT would make the NFS server unlock the range.
 */
export function encodeAnswer(answer: KernelAnswer): readonly Buffer[] {
  const { request, result } = answer;
  if (request.verb !== 'cancel' || result !== 'ok') return [recordOf(answer)];
  const wait = recordOf({ ...answer, request: { ...request, verb: 'wait' } });
  wait.writeInt32LE(-ERESTARTSYS, AT.result);
  return [wait, recordOf({ ...answer, result: 'EINTR' })];
}

function recordOf({ lockspaceId, request, result, conflict }: KernelAnswer): Buffer {
  const record = Buffer.alloc(RECORD_BYTES);
  const { pid, start, end, isExclusive } = conflict ?? request;
  record[AT.major] = 1;
  record[AT.minor] = 2;
  record[AT.operation] = OPERATION[request.verb];
  record[AT.exclusive] = Number(isExclusive);
  record[AT.wait] = Number(request.verb === 'wait');
  record.writeUInt32LE(pid, AT.pid);
  record.writeInt32LE(conflict?.number ?? 0, AT.node);
  record.writeInt32LE(
    result === 'ok' ? Number(conflict !== undefined) : -constants.errno[result],
    AT.result,
  );
  record.writeUInt32LE(lockspaceId, AT.lockspace);
  record.writeBigUInt64LE(BigInt(`0x${request.file}`), AT.file);
  record.writeBigUInt64LE(BigInt(`0x${start}`), AT.start);
  record.writeBigUInt64LE(BigInt(`0x${end}`) - 1n, AT.last);
  record.writeBigUInt64LE(BigInt(`0x${request.owner}`), AT.owner);
  return record;
}

/** The answer to a request that `decodeRequest` does not know. */
export function encodeUnknown(request: Buffer): Buffer {
  const record = Buffer.from(request);
  record.writeInt32LE(-constants.errno.ENOSYS, AT.result);
  return record;
}

function verbOf(record: Buffer): LockRequest['verb'] | null {
  switch (record[AT.operation]) {
    case OPERATION.try:
      return record[AT.wait] === 0 ? 'try' : 'wait';
    case OPERATION.unlock:
      return record.readUInt8(AT.flags) & FLAG_CLOSE ? 'close' : 'unlock';
    case OPERATION.test:
      return 'test';
    case OPERATION.cancel:
      return 'cancel';
    default:
      return null;
  }
}
