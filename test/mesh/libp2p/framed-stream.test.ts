/** Frames out of bytes, and the bounds on frames that wait. `back-pressure.programs.test.ts` stalls a real stream. */
import type { Stream } from '@libp2p/interface';
import * as fc from 'fast-check';
import * as lengthPrefixed from 'it-length-prefixed';
import { describe, expect, test } from 'vitest';
import {
  FramedStream,
  MAX_WAITING_BYTES,
  MAX_WAITING_FRAMES,
} from '../../../src/mesh/libp2p/framed-stream.ts';

const MAX_BYTES = 300;
const prefixed = (frame: Uint8Array) => lengthPrefixed.encode.single(frame).subarray();

/** A stream that delivers `pieces`, and whose peer reads only at `drain`. */
function stalled(pieces: readonly Uint8Array[] = []) {
  const written: Uint8Array[] = [];
  const stream = Object.assign(new EventTarget(), {
    writeBufferLength: 0,
    writableNeedsDrain: true,
    send(bytes: Uint8Array): void {
      written.push(bytes);
      this.writeBufferLength += bytes.byteLength;
    },
    async *[Symbol.asyncIterator]() {
      yield* pieces;
    },
  });
  const drain = (): void => {
    stream.writeBufferLength = 0;
    stream.writableNeedsDrain = false;
    stream.dispatchEvent(new Event('drain'));
  };
  return { framed: new FramedStream(stream as unknown as Stream), stream, written, drain };
}

async function read(...pieces: Uint8Array[]) {
  const frames: number[][] = [];
  const complaint = await stalled(pieces).framed.read(MAX_BYTES, (bytes) =>
    frames.push([...bytes]),
  );
  return { frames, complaint };
}

describe('reading', () => {
  test('frames come out as they were, wherever the bytes were cut', async () => {
    const frames = fc.array(fc.uint8Array({ maxLength: MAX_BYTES, size: 'max' }));
    await fc.assert(
      fc.property(frames, fc.array(fc.nat()), async (sent, cuts) => {
        const bytes = Buffer.concat(sent.map(prefixed));
        const ends = cuts.map((at) => at % (bytes.length + 1)).toSorted((a, b) => a - b);
        const pieces = [...ends, bytes.length].map((to, i) => bytes.subarray(ends[i - 1] ?? 0, to));
        const expected = sent.map((frame) => [...frame]);
        expect(await read(...pieces)).toEqual({ frames: expected, complaint: null });
      }),
    );
  });

  test('a frame is refused by its length, before it has come', async () => {
    const tooLong = prefixed(new Uint8Array(MAX_BYTES + 1)).subarray(0, 2);
    const { frames, complaint } = await read(prefixed(new Uint8Array(MAX_BYTES)), tooLong);
    expect(frames).toHaveLength(1);
    expect(complaint).toMatch(/too long/);
  });

  test('a length that does not end is refused', async () => {
    expect((await read(new Uint8Array(9).fill(0xff))).complaint).toMatch(/too long/);
  });

  test('no bytes make it reject, or deliver more than the bound', async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 600, size: 'max' }), async (bytes) =>
        (await read(bytes)).frames.every(({ length }) => length <= MAX_BYTES),
      ),
      { numRuns: 2000 },
    );
  });
});

describe('while the peer does not read', () => {
  test.each([
    ['bytes', MAX_WAITING_BYTES / 4 - 8, 4],
    ['frames', 1, MAX_WAITING_FRAMES],
  ])('frames beyond the bound on %s are dropped', (_name, bytes, fitting) => {
    const { framed, written, drain } = stalled();
    for (let i = 0; i < fitting + 2; i += 1) framed.send(new Uint8Array(bytes));
    expect(written.length).toBe(fitting);
    drain();
    framed.send(new Uint8Array(bytes));
    expect(written.length).toBe(fitting + 1);
  });

  test('frames that have left do not count, although the buffer is never empty', () => {
    const { framed, stream, written } = stalled();
    for (let i = 0; i < 2 * MAX_WAITING_FRAMES; i += 1) {
      framed.send(Uint8Array.of(1));
      stream.writeBufferLength = 1;
    }
    expect(written.length).toBe(2 * MAX_WAITING_FRAMES);
  });

  test('only the newest heartbeat waits, and it leaves once', () => {
    const { framed, written, drain } = stalled();
    for (const byte of [7, 8, 9]) framed.sendNewest(Uint8Array.of(byte));
    drain();
    drain();
    expect(written.map((bytes) => [...bytes])).toEqual([[1, 9]]);
  });
});

test('sending into a stream that has ended does not throw', () => {
  const { framed, stream } = stalled();
  stream.send = () => {
    throw new Error('closed');
  };
  expect(() => framed.send(Uint8Array.of(1))).not.toThrow();
});
