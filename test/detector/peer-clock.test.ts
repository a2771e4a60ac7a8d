/** How far a peer's clock ran ahead of ours; the peer's began 1000 ms before ours, and the way takes 1 ms. */
import { expect, it } from 'vitest';
import { PeerClock } from '../../src/detector/peer-clock.ts';

const HEARTBEAT_MS = 30;

function watch() {
  const clock = new PeerClock(HEARTBEAT_MS);
  let lostMs = 0;
  /** `atMs` on the peer's clock; `lateMs`: beyond what the way takes. */
  const hear = (atMs: number, lateMs = 0): number =>
    clock.observe(atMs, atMs + lateMs + 1 - 1_000 - lostMs);
  const standStill = (byMs: number): void => {
    lostMs += byMs;
  };
  return { hear, standStill };
}

it('a pause is seen against a peer that has been heard three times', () => {
  const { hear, standStill } = watch();
  expect([0, 30, 60].map((atMs) => hear(atMs))).toEqual([0, 0, 0]);
  standStill(133);
  // What was sent meanwhile comes in a burst: each is only one interval ahead of the last.
  for (const atMs of [90, 120, 150, 180]) hear(atMs, 208 - atMs);
  expect(hear(210)).toBeGreaterThan(3 * HEARTBEAT_MS);
});

it('first heartbeats that were late together say nothing of a pause', () => {
  const { hear } = watch();
  const late = [0, 30, 60, 90].map((atMs) => hear(atMs, 200 - atMs));
  expect([...late, ...[210, 240, 270].map((atMs) => hear(atMs))]).toEqual(Array(7).fill(0));
});

it('what was heard long ago is no measure: clocks drift', () => {
  const { hear, standStill } = watch();
  for (const atMs of [0, 30, 60]) hear(atMs);
  standStill(133);
  expect([40_000, 40_030, 40_060].map((atMs) => hear(atMs))).toEqual([0, 0, 0]);
});
