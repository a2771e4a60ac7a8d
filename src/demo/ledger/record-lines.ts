/**
 * Records as they lie on a disk, a line each: checksum, space, JSON. A line counts if it ends in a newline and its
 * checksum fits. The first other line begins the torn end of a write that no client was told about.
 */

import { crc32 } from 'node:zlib';
import type { LedgerRecord } from './record-store.ts';

export function encode(record: LedgerRecord): Buffer {
  const json = JSON.stringify(record);
  return Buffer.from(`${crc32(json).toString(16).padStart(8, '0')} ${json}\n`);
}

/** The whole records from the start on, and how many bytes they take. */
export function decode(bytes: Buffer): {
  readonly records: readonly LedgerRecord[];
  readonly goodBytes: number;
} {
  const records: LedgerRecord[] = [];
  let at = 0;
  for (;;) {
    const end = bytes.indexOf(10, at);
    if (end < 0) break;
    const line = bytes.toString('utf8', at, end);
    const json = line.slice(9);
    if (line.slice(0, 9) !== `${crc32(json).toString(16).padStart(8, '0')} `) break;
    records.push(JSON.parse(json) as LedgerRecord);
    at = end + 1;
  }
  return { records, goodBytes: at };
}
