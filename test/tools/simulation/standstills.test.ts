/** Whose clock shows a machine that its own stalled: `here` stood from 1000 to 1200 ms, and is asked then. */
import { expect, it } from 'vitest';
import type { Heartbeat } from '../../../src/detector/heartbeat.ts';
import { Standstills } from './standstills.ts';

const HEARTBEAT_MS = 30;

/** `heardMs`: when `here` heard the other one, whose clock stalled in `still`. */
function shows(heardMs: readonly number[], still?: readonly [number, number]): boolean {
  const here = new Standstills('here');
  const there = new Standstills('there');
  const heartbeat = { from: 'there', incarnation: 1 } as Heartbeat;
  for (const atMs of heardMs) here.heard(heartbeat, atMs);
  if (still !== undefined) there.stoodStill({ fromMs: still[0], untilMs: still[1] });
  here.stoodStill({ fromMs: 1_000, untilMs: 1_200 });
  return here.showAgainst(there, HEARTBEAT_MS);
}

it.each([
  ['one that went on', [100, 990], undefined, true],
  ['one that stood still for as long', [100, 990], [1_000, 1_190], false],
  ['one that stood still for much less', [100, 990], [1_000, 1_050], true],
  ['one that stood still before the two spoke last', [100, 990], [200, 900], true],
  ['one that was new', [950, 980], undefined, false],
] as const)('against %s', (_, heardMs, still, expected) => {
  expect(shows(heardMs, still)).toBe(expected);
});

it('a peer that only an earlier daemon has heard shows no pause', () => {
  const [own, peer] = [new Standstills('node1'), new Standstills('node2')];
  own.heard({ from: 'node2', incarnation: 1 } as Heartbeat, 100);
  own.stoodStill({ fromMs: 1_000, untilMs: 2_000 });
  expect(own.showAgainst(peer, 30)).toBe(true);
  own.daemonStarted();
  expect(own.showAgainst(peer, 30)).toBe(false);
});

it.each([
  ['a fresh one', {}, true],
  ['one that has waited for most of the pause', { ageMs: 150 }, false],
  ['one of another daemon', { incarnation: 2 }, false],
  ['one of a peer that stood still too', { stillMs: 150 }, false],
  ['one of a peer that was new', { firstMs: 950 }, false],
])('a heartbeat after the pause: %s', (_, change, expected) => {
  const { firstMs, stillMs, ...late } = {
    firstMs: 100,
    stillMs: 0,
    incarnation: 1,
    ageMs: 1,
    ...change,
  };
  const [here, there] = [new Standstills('here'), new Standstills('there')];
  const heartbeat = { from: 'there', incarnation: 1 } as Heartbeat;
  for (const atMs of [firstMs, 990]) here.heard(heartbeat, atMs);
  there.stoodStill({ fromMs: 1_000, untilMs: 1_000 + stillMs });
  here.stoodStill({ fromMs: 1_000, untilMs: 1_200 });
  // An old heartbeat that arrives first does not hide the pause from later ones.
  here.heard(heartbeat, 1_500);
  expect(here.areShownBy(there, late, HEARTBEAT_MS)).toBe(expected);
});
