/**
 * Ten thousand frames that no member would send: cut short, bytes changed, fields of the wrong kind,
 * rubbish. Each is read to its end or refused as FRAME_GARBLED with a reason, nothing is thrown, and
 * memory does not grow with their number. A frame is named by its number: the generator has one seed.
 */
import { expect, test } from 'vitest';
import { encode } from '../../src/lib/codec.ts';
import { seededRandom } from '../../src/lib/random.ts';
import {
  encodeFrame,
  readCarried,
  readEnvelope,
  readHeartbeat,
} from '../../src/mesh/wire/codec.ts';
import { collectGarbage } from '../lib/collect-garbage.ts';
import { everyControlMessage, everyRaftMessage } from './support/messages.ts';

const FRAMES = 10_000;
const SEED = 20_262;
const PAIR = { from: 'a', to: 'b' };
const STAMP = { incarnation: 7, sequence: 3 };
/** How many of ten thousand may still be what somebody could have sent: another number, another letter. */
const HARMLESS = 3_500;

const GOOD: readonly Uint8Array[] = [
  ...everyRaftMessage(PAIR).map((message) => encodeFrame({ kind: 'raft', message }, STAMP)),
  ...everyControlMessage(PAIR).map((message) => encodeFrame({ kind: 'control', message }, STAMP)),
];
const WRONG: readonly unknown[] = [
  null,
  -1,
  1.5,
  2 ** 60,
  '',
  [],
  {},
  { from: 1 },
  'n'.repeat(999),
];

const random = seededRandom(SEED);
const below = (bound: number): number => random.below(bound);
const pick = <T>(items: readonly T[]): T => {
  const item = items[below(items.length)];
  if (item === undefined) throw new Error('an empty list');
  return item;
};

function malformed(): Uint8Array {
  const good = Uint8Array.from(pick(GOOD));
  switch (below(4)) {
    case 0:
      return good.subarray(0, below(good.byteLength));
    case 1:
      for (let i = 0; i < 3; i += 1) good[below(good.byteLength)] = below(256);
      return good;
    case 2:
      return encode([below(4), pick(WRONG), below(9), { from: 'a', to: 'b', kind: pick(WRONG) }]);
    default:
      return Uint8Array.from({ length: below(200) }, () => below(256));
  }
}

/** What is wrong with it; null: nothing, it could have been sent. */
function complaintOf(frame: Uint8Array): string | null {
  const envelope = readEnvelope(frame);
  const read = envelope.ok ? readCarried(envelope.value) : envelope;
  if (read.ok) return null;
  expect(read.error.code).toBe('FRAME_GARBLED');
  return read.error.detail;
}

test('control: what a member sends is not refused', () => {
  expect(GOOD.length).toBeGreaterThan(10);
  expect(GOOD.map(complaintOf)).toEqual(GOOD.map(() => null));
});

test(`${FRAMES} malformed frames are refused with a reason, and nothing of them is kept`, () => {
  const sizes: number[] = [];
  let refused = 0;
  for (let at = 0; at < FRAMES; at += 1) {
    const frame = malformed();
    const complaint = complaintOf(frame);
    expect(complaint, `frame ${at}`).not.toBe('');
    if (complaint !== null) refused += 1;
    readHeartbeat(frame);
    if ((at + 1) % (FRAMES / 10) === 0) {
      collectGarbage();
      sizes.push(process.memoryUsage().heapUsed);
    }
  }
  expect(refused).toBeGreaterThan(FRAMES - HARMLESS);
  const [, early = 0] = sizes;
  expect((sizes.at(-1) ?? 0) - early).toBeLessThan(FRAMES * 100);
});
