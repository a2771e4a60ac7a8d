/** Draws hiccups: alone for the family `hiccups`, or on top of the real faults of a script. */
import type { Millis } from '../../../src/lib/ids.ts';
import { type Random, seededRandom } from '../../../src/lib/random.ts';
import { strikeOf, weighed } from './drawing.ts';
import { filterFlushed, type Hiccup, hiccupFaults, lastingFaults } from './faults/hiccups.ts';
import type { Fault, FaultName } from './faults.ts';
import type { Script, Strike } from './script.ts';

/** The other families have short timeouts, so their hiccups are shorter by this factor. */
const COMPRESSION = 10;
const MIXED_GAP_MS: Millis = 4_000;
/** A failover is over within this time after its cause. */
const TAKEOVER_MS: Millis = 500;

/** Each hiccup and its rest are over within `safetyMs`. */
export function hiccupStrikes(
  random: Random,
  safetyMs: Millis,
  { allowed, hasPlainDisks }: { allowed: readonly FaultName[] | undefined; hasPlainDisks: boolean },
): readonly Strike[] {
  const hiccups = hiccupFaults.filter(
    ({ name, needsPlainDisks }) =>
      (allowed?.includes(name) ?? true) && (hasPlainDisks || !needsPlainDisks),
  );
  return [...Map.groupBy(hiccups, ({ lane }) => lane).values()]
    .flatMap((lane) => laneStrikes(random, safetyMs, lane))
    .toSorted((a, b) => a.atMs - b.atMs);
}

function laneStrikes(random: Random, safetyMs: Millis, lane: readonly Hiccup[]): readonly Strike[] {
  const strikes: Strike[] = [];
  for (let freeMs = 0; freeMs < safetyMs;) {
    const hiccup = weighed(random, lane);
    const atMs = freeMs + random.below(1_000 + 2 * hiccup.restMs);
    const strike = aimedStrike(random, hiccup, atMs);
    freeMs = atMs + strike.forMs + hiccup.restMs;
    if (atMs + strike.forMs < safetyMs) strikes.push(strike);
  }
  return strikes;
}

/**
 * Adds hiccups and their lasting kin to every other script, and leaves its own strikes as they are. Each one begins
 * around a strike of the script, so that it meets a takeover.
 */
export function withHiccups(script: Script): Script {
  const { setting, safetyMs, strikes } = script;
  const random = seededRandom(setting.seed + 2 ** 29);
  if (random.below(2) === 0) return script;
  const faults = [...hiccupFaults.filter((fault) => fault !== filterFlushed), ...lastingFaults];
  const added = Array.from({ length: Math.ceil(safetyMs / MIXED_GAP_MS) }, () => {
    const nearMs = strikes[random.below(strikes.length + 1)]?.atMs ?? 0;
    const atMs = Math.max(0, nearMs + random.below(2 * TAKEOVER_MS) - TAKEOVER_MS);
    const strike = aimedStrike(random, weighed(random, faults), atMs);
    return { ...strike, forMs: Math.ceil(strike.forMs / COMPRESSION) };
  });
  return { ...script, strikes: [...strikes, ...added].toSorted((a, b) => a.atMs - b.atMs) };
}

function aimedStrike(random: Random, { name, longestMs }: Fault, atMs: Millis): Strike {
  const strike = strikeOf(random, { fault: name, longestMs, blow: false }, atMs);
  return random.below(4) === 0 ? strike : { ...strike, aim: 'owner' };
}
