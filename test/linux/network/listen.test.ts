/** When a probe looks at its socket. */
import { expect, it } from 'vitest';
import { listen } from '../../../src/linux/network/listen.ts';

/** The times of the looks, and the first byte of each frame. */
async function listenFor(timeoutMs: number, received: (nowMs: number) => Iterable<Buffer>) {
  let nowMs = 0;
  const after = async (delayMs: number) => {
    nowMs += delayMs;
  };
  const { signal } = new AbortController();
  const bound = { clock: { now: () => nowMs, after }, timeoutMs, signal };
  const looksMs: number[] = [];
  const bytes: (number | undefined)[] = [];
  for await (const frames of listen(() => received(nowMs), bound)) {
    looksMs.push(nowMs);
    bytes.push(...frames.map((frame) => frame[0]));
  }
  return { looksMs, bytes };
}

it('a silent socket gets fewer and fewer looks, and the last one at the deadline', async () => {
  const { looksMs } = await listenFor(500, () => []);
  expect(looksMs).toEqual([5, 15, 35, 75, 155, 235, 315, 395, 475, 500]);
});

it('a busy socket gets a look every 5 ms', async () => {
  const { looksMs } = await listenFor(50, (nowMs) => (nowMs < 35 ? [] : [Buffer.of(1)]));
  expect(looksMs).toEqual([5, 15, 35, 40, 45, 50]);
});

it('each frame keeps its bytes although the socket reuses its buffer', async () => {
  function* reusing() {
    const frame = Buffer.of(1);
    yield frame;
    yield frame.fill(2);
  }
  expect((await listenFor(5, reusing)).bytes).toEqual([1, 2]);
});
