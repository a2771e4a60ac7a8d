/** What every `WitnessStore` must do. Plain assertions, so that a guest can run them on a real target. */
import assert from 'node:assert/strict';
import { parseRecord, recordText } from '../../../src/daemon/witness/io/record-text.ts';
import type { WitnessStore } from '../../../src/daemon/witness/store.ts';
import { firstRecord } from '../../../src/raft/witness/record.ts';

const signal = new AbortController().signal;
const MOST = Number.MAX_SAFE_INTEGER;
const LONGEST = {
  ...firstRecord('g'.repeat(24), { peerId: 'p'.repeat(52), term: MOST }),
  sequence: MOST,
  signed: { index: MOST, term: MOST },
  votedFor: 'a'.repeat(64),
  countedBy: 'b'.repeat(64),
};

/** Two ways to one blank store. It is blank again afterwards. */
export async function checkWitnessStore(a: WitnessStore, b: WitnessStore): Promise<void> {
  const swap = (store: WitnessStore, expected: string, next: string) =>
    store.swap({ expected, next }, signal);
  assert.equal(await a.read(signal), '', 'a new store is blank');
  assert.equal(await swap(a, 'other', 'wrong'), false, 'a blank store matches no text');
  assert.equal(await swap(a, '', recordText(LONGEST)), true, 'the longest record fits');
  assert.equal(await swap(b, '', 'late'), false, 'a late swap finds no match');
  assert.deepEqual(parseRecord(await b.read(signal)), LONGEST, 'the other way shows the swap');
  assert.equal(await swap(b, recordText(LONGEST), '0'), true);
  await Promise.all([countUp(a, 20), countUp(b, 20)]);
  assert.equal(await swap(a, '40', ''), true, 'of competing swaps, exactly one wins');
  await assert.rejects(a.read(AbortSignal.abort()), 'a call ends with its signal');
}

/** Adds 1 to the stored number so many times. Returns how often another swap came first. */
export async function countUp(store: WitnessStore, times: number): Promise<number> {
  let lost = 0;
  for (let won = 0; won < times;) {
    const expected = await store.read(signal);
    if (await store.swap({ expected, next: String(Number(expected) + 1) }, signal)) won += 1;
    else lost += 1;
  }
  return lost;
}
