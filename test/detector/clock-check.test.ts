/** A peer whose clock jumps must not keep this node's leases void, nor hide a real pause. */
import { expect, test } from 'vitest';
import { H, settled } from './a-detector.ts';

/** Returns a function that lets these peers beat, each after a jump of its clock. It counts the pauses. */
function clocks() {
  const bench = settled();
  const ahead: Record<string, number> = {};
  return (beats: number, jumps: Record<string, number>): number => {
    bench.forget();
    for (let i = 0; i < beats; i += 1) {
      bench.pass(H);
      for (const [node, ms] of Object.entries(jumps)) {
        ahead[node] = (ahead[node] ?? 0) + ms;
        bench.beat(node, { sentMs: bench.now + ahead[node] });
      }
    }
    return bench.told('paused').length;
  };
}

const FAULTY = { n2: 1_000, n3: 0 };
const STEADY = { n2: 0, n3: 0 };
const PAUSE = { n2: 1_000, n3: 1_000 };

test('a clock that jumps alone is ignored within a second, and a real pause still shows', () => {
  const beat = clocks();
  expect(beat(20, FAULTY)).toBeGreaterThan(0);
  expect(beat(20, FAULTY)).toBe(0);
  expect(beat(1, PAUSE)).toBe(1);
  expect(beat(2_000, FAULTY)).toBe(0);
});

test('pauses that both peers show cost no peer its credit', () => {
  const beat = clocks();
  for (let i = 0; i < 6; i += 1) expect(beat(1, PAUSE) + beat(10, STEADY)).toBe(1);
  expect(beat(1, FAULTY)).toBe(1);
});

test.each([
  ['after a steady minute', 1_300, STEADY],
  ['when no other peer is alive', 20, { n2: 0 }],
])('an ignored clock counts again %s', (_when, beats, jumps) => {
  const beat = clocks();
  beat(20, FAULTY);
  beat(beats, jumps);
  expect(beat(1, { n2: 1_000 })).toBe(1);
});
