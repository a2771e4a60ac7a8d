import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import type { Command } from '../../../src/cluster/command.ts';
import { encode } from '../../../src/lib/codec.ts';
import type { ControlMessage } from '../../../src/mesh/control.ts';
import {
  type Carried,
  encodeFrame,
  encodeHeartbeat,
  readCarried,
  readEnvelope,
  readHeartbeat,
} from '../../../src/mesh/wire/codec.ts';
import type { RaftMessage } from '../../../src/raft/types.ts';
import {
  append,
  everyCommand,
  everyControlMessage,
  everyRaftMessage,
  heartbeat,
  vote,
} from '../support/messages.ts';

const PAIR = { from: 'a', to: 'b' };
const STAMP = { incarnation: 2 ** 53 - 1, sequence: 3 };

function roundTrip(carried: Carried): unknown {
  const envelope = readEnvelope(encodeFrame(carried, STAMP));
  return envelope.ok ? readCarried(envelope.value) : envelope;
}

/** A kind that is added to the types must be added here, and so to the schemas. */
const RAFT_KINDS: Readonly<Record<RaftMessage['kind'], true>> = {
  'pre-vote': true,
  vote: true,
  'pre-vote-reply': true,
  'vote-reply': true,
  append: true,
  'append-reply': true,
  snapshot: true,
  'snapshot-reply': true,
  'timeout-now': true,
  'transfer-refused': true,
};
const CONTROL_KINDS: Readonly<Record<ControlMessage['kind'], true>> = {
  'lease-round': true,
  'lease-round-reply': true,
  'unwatch-pulse': true,
  'pulse-unwatched': true,
  'dark-poll': true,
  'dark-poll-reply': true,
  propose: true,
  'propose-refused': true,
  question: true,
  'question-reply': true,
  connections: true,
  'connections-stored': true,
  'held-syns': true,
  read: true,
  'read-reply': true,
};
const COMMAND_KINDS: Readonly<Record<Command['kind'], true>> = {
  'create-cluster': true,
  'admit-member': true,
  'remove-member': true,
  invite: true,
  'revoke-invitation': true,
  'set-role': true,
  recover: true,
  'define-group': true,
  'delete-group': true,
  assign: true,
  release: true,
  'teardown-hash': true,
  stopped: true,
  fenced: true,
  'power-fenced': true,
  'record-data': true,
  'stamp-data': true,
  'judge-restart': true,
  'pin-image': true,
  'accept-data': true,
  'mirror-create': true,
  'mirror-alone': true,
  'mirror-join': true,
  'mirror-checkpoint': true,
  'mirror-synced': true,
  'mirror-copy': true,
  'mirror-generation': true,
  'mirror-grow': true,
  'mirror-forget': true,
  'mirror-replace': true,
  'mirror-trust': true,
  'mirror-delete': true,
  edited: true,
  'order-resource': true,
  'order-done': true,
  abandon: true,
  serving: true,
  report: true,
  repair: true,
  resumed: true,
  'last-served': true,
  'still-served': true,
  'takeover-failed': true,
  'set-mode': true,
  'set-level': true,
  'set-up-to': true,
  'forget-failures': true,
  'clear-location-preference': true,
  'set-timeouts': true,
  'advance-timeouts': true,
  booted: true,
  returned: true,
  'inherit-initiators': true,
  'set-initiators': true,
  'set-interconnect': true,
  'set-capacity': true,
  'define-volume': true,
  'delete-volume': true,
  'set-volume-mode': true,
  'offer-mount': true,
  'begin-generation': true,
  'start-generation': true,
  'order-unmount': true,
  'file-lock': true,
  'grant-locks': true,
  'member-report': true,
  reboot: true,
  'set-witness': true,
  expired: true,
  extend: true,
  'extension-held': true,
  'end-extension': true,
  disarm: true,
  'owner-silent': true,
  'extensions-counted': true,
  arm: true,
  vouch: true,
  vacated: true,
};

const kinds = (messages: readonly { kind: string }[]) =>
  [...new Set(messages.map(({ kind }) => kind))].sort();

describe('codec', () => {
  test('the examples cover every kind of message', () => {
    expect(kinds(everyRaftMessage(PAIR))).toEqual(Object.keys(RAFT_KINDS).sort());
    expect(kinds(everyControlMessage(PAIR))).toEqual(Object.keys(CONTROL_KINDS).sort());
    expect(kinds(everyCommand())).toEqual(Object.keys(COMMAND_KINDS).sort());
  });

  test.each(everyRaftMessage(PAIR))('raft message $kind survives', (message) => {
    expect(roundTrip({ kind: 'raft', message })).toStrictEqual({
      ok: true,
      value: { kind: 'raft', message },
    });
  });

  test.each(everyControlMessage(PAIR))('control message $kind survives', (message) => {
    expect(roundTrip({ kind: 'control', message })).toStrictEqual({
      ok: true,
      value: { kind: 'control', message },
    });
  });

  test('a heartbeat survives', () => {
    const read = readHeartbeat(encodeHeartbeat(heartbeat('a', 1)));
    expect(read).toStrictEqual({ ok: true, value: heartbeat('a', 1) });
  });

  test('a heartbeat that announces words without end is garbled', () => {
    const withPieces = (of: number) => ({ ...heartbeat('a', 1), piece: { round: 1, at: 0, of } });
    expect(readHeartbeat(encodeHeartbeat(withPieces(40)))).toMatchObject({ ok: true });
    expect(readHeartbeat(encodeHeartbeat(withPieces(1e9)))).toMatchObject({ ok: false });
  });

  test('bytes come back as a copy of their own', () => {
    const frame = encodeFrame({ kind: 'raft', message: everyRaftMessage(PAIR)[4] as never }, STAMP);
    const envelope = readEnvelope(Buffer.from(frame));
    const carried = envelope.ok ? readCarried(envelope.value) : envelope;
    frame.fill(0);
    expect(carried).toMatchObject({ ok: true, value: { message: everyRaftMessage(PAIR)[4] } });
  });

  test('an unknown field of a message is dropped', () => {
    const message = { ...vote(PAIR, 1), later: true };
    const value = { kind: 'raft', message: vote(PAIR, 1) };
    expect(roundTrip({ kind: 'raft', message })).toStrictEqual({ ok: true, value });
  });

  test('an entry that the log store could not read back is garbled, with a short complaint', () => {
    const entry = { kind: 'no-op', index: 1, term: 1, ['x'.repeat(9_999)]: 1 } as const;
    const message = { ...append(PAIR, new Uint8Array()), entries: [entry] };
    const error = { code: 'FRAME_GARBLED', detail: expect.stringMatching(/^entries.{1,500}$/) };
    expect(roundTrip({ kind: 'raft', message })).toEqual({ ok: false, error });
  });

  test.each([
    ['an empty frame', new Uint8Array(0)],
    ['no array', encode({ kind: 0 })],
    ['an unknown kind', encode([9, 1, 1, vote(PAIR, 1)])],
    ['a negative sequence', encode([0, 1, -1, vote(PAIR, 1)])],
    ['a sequence that is no number', encode([0, 1, '1', vote(PAIR, 1)])],
    ['a sequence beyond the safe integers', encode([0, 1, 2n ** 60n, vote(PAIR, 1)])],
    ['no message', encode([0, 1, 1, null])],
    ['no sender', encode([0, 1, 1, { to: 'b' }])],
    ['bytes after the frame', Uint8Array.of(...encode([0, 1, 1, vote(PAIR, 1)]), 0)],
  ])('%s is garbled', (_, frame) => {
    expect(readEnvelope(frame)).toMatchObject({ ok: false, error: { code: 'FRAME_GARBLED' } });
  });

  test.each([
    ['a term that is NaN', { ...vote(PAIR, Number.NaN) }],
    ['a term that is a text', { ...vote(PAIR, 1), term: '1' }],
    ['a term with a fraction', { ...vote(PAIR, 1.5) }],
    ['an unknown kind', { ...PAIR, term: 1, kind: 'hello' }],
    ['an append without entries', { ...PAIR, term: 1, kind: 'append' }],
  ])('a raft message with %s is garbled', (_, body) => {
    const envelope = readEnvelope(encode([0, 1, 1, body]));
    const carried = envelope.ok ? readCarried(envelope.value) : envelope;
    expect(carried).toMatchObject({ ok: false, error: { code: 'FRAME_GARBLED' } });
  });

  test('no bytes make it throw', async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 200 }), (bytes) => {
        const envelope = readEnvelope(bytes);
        if (envelope.ok) readCarried(envelope.value);
        readHeartbeat(bytes);
      }),
      { numRuns: 2000 },
    );
  });

  test('no single wrong byte makes it throw', async () => {
    const sound = encodeHeartbeat(heartbeat('a', 1));
    const position = fc.integer({ min: 0, max: sound.length - 1 });
    await fc.assert(
      fc.property(position, fc.integer({ min: 0, max: 255 }), (at, byte) => {
        const bytes = Uint8Array.from(sound);
        bytes[at] = byte;
        readHeartbeat(bytes);
      }),
      { numRuns: 2000 },
    );
  });

  test('a frame that nests beyond all measure is garbled, not fatal', () => {
    const deep = new Uint8Array(100_000).fill(0x91);
    expect(readEnvelope(deep)).toMatchObject({ ok: false });
  });
});
