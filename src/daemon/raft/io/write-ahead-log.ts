/**
 * Looks for damage in LevelDB's write-ahead log before LevelDB opens it.
 *
 * LevelDB replays its log up to the first damaged record and silently drops the rest. That is right for
 * a record torn by a power loss, whose batch was never acknowledged. Damage in the middle, however, would
 * lose synced votes and entries. Two facts show that a damaged record had been synced:
 *   - Another record begins behind it. The store syncs one batch before it begins the next.
 *   - It lies within the length that the length file has noted (`durable-length.ts`).
 *
 * Reference: LevelDB `doc/log_format.md`, `util/crc32c.h` (masked CRC-32C).
 */
import { crc32c } from 'node:zlib';

// The package @types/node does not declare it yet.
declare module 'node:zlib' {
  function crc32c(data: Uint8Array): number;
}

const BLOCK_BYTES = 32_768;
const HEADER_BYTES = 7;
const FULL = 1;
const FIRST = 2;
const LAST = 4;

/** LevelDB's logs among these files, oldest first. LevelDB writes to the last one. */
export function logsAmong(files: readonly string[]): readonly string[] {
  const logs = files.filter((name) => /^\d+\.log$/.test(name));
  return logs.toSorted((a, b) => numberOf(a) - numberOf(b));
}

export function numberOf(log: string): number {
  return Number.parseInt(log, 10);
}

type Damage = {
  /** Where the damaged record begins, in bytes. */
  readonly at: number;
  /** Where the first sound record behind it begins; null: it is known to have been synced. */
  readonly followedAt: number | null;
};

/** The first damage that is not the torn end of the log, or null. `durable`: bytes that were synced. */
export function findDamage(log: Uint8Array, durable = 0): Damage | null {
  if (log.byteLength < durable) return { at: log.byteLength, followedAt: null };
  let damagedAt: number | null = null;
  for (const record of recordsIn(log)) {
    const { at, kind } = record;
    if (kind !== 'sound' && at < durable) return { at, followedAt: null };
    if (kind === 'damaged') damagedAt ??= at;
    if (kind !== 'sound' || damagedAt === null) continue;
    if (record.type === FULL || record.type === FIRST) return { at: damagedAt, followedAt: at };
  }
  return null;
}

/** What the sound records hold, whole and in their order. */
export function* payloadsIn(log: Uint8Array): Generator<Uint8Array> {
  let pieces: Uint8Array[] = [];
  for (const record of recordsIn(log)) {
    if (record.kind !== 'sound') continue;
    if (record.type === FULL || record.type === FIRST) pieces = [];
    pieces.push(log.subarray(record.at + HEADER_BYTES, record.next));
    if (record.type === FULL || record.type === LAST) yield Buffer.concat(pieces);
  }
}

/** All records, block by block. Skips the rest of a block after a record without a usable length. */
function* recordsIn(log: Uint8Array): Generator<LogRecord & { readonly at: number }> {
  for (let block = 0; block < log.byteLength; block += BLOCK_BYTES) {
    const end = Math.min(block + BLOCK_BYTES, log.byteLength);
    let at: number | null = block;
    while (at !== null && at + HEADER_BYTES <= end) {
      const record = recordAt(log, at, end);
      yield { ...record, at };
      at = record.kind === 'padding' ? null : record.next;
    }
  }
}

type LogRecord =
  | { readonly kind: 'padding' }
  | { readonly kind: 'sound'; readonly type: number; readonly next: number }
  /** `next` is null where not even the length can be believed: go on at the next block. */
  | { readonly kind: 'damaged'; readonly next: number | null };

function recordAt(log: Uint8Array, at: number, end: number): LogRecord {
  const view = new DataView(log.buffer, log.byteOffset + at, end - at);
  const expected = view.getUint32(0, true);
  const length = view.getUint16(4, true);
  const type = view.getUint8(6);
  if (type === 0 && length === 0 && expected === 0) return { kind: 'padding' };
  const next = at + HEADER_BYTES + length;
  if (next > end || type > LAST) return { kind: 'damaged', next: null };
  if (masked(crc32c(log.subarray(at + 6, next))) !== expected) return { kind: 'damaged', next };
  return { kind: 'sound', type, next };
}

/** LevelDB stores checksums of checksums apart: rotated right by 15 and shifted by a constant. */
function masked(crc: number): number {
  return (((crc >>> 15) | (crc << 17)) + 0xa282ead8) >>> 0;
}
