/** A witness's record as text. Equal records give equal texts, because a store compares the texts. */
import { HoldfastError } from '../../../lib/error.ts';
import { parseJson } from '../../../lib/json.ts';
import { conform } from '../../../lib/schema.ts';
import { recordSchema, type WitnessRecord } from '../../../raft/witness/record.ts';

const KEYS = [
  'sequence',
  'generation',
  'creator',
  'peerId',
  'index',
  'term',
  'votedFor',
  'signed',
  'countedBy',
];

export function recordText(record: WitnessRecord | null): string {
  return record === null ? '' : JSON.stringify(record, KEYS);
}

/** @throws HoldfastError WITNESS_FOREIGN */
export function parseRecord(text: string): WitnessRecord | null {
  if (text === '') return null;
  const read = conform(recordSchema, parseJson(text), 'record');
  if (read.ok && recordText(read.value) === text) return read.value;
  throw new HoldfastError('WITNESS_FOREIGN', { detail: 'its content is not a witness record' });
}
