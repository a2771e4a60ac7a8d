/**
 * Draws a script from a seed. It is complete before it runs, so that single strikes can be left out.
 *
 * Each script uses only a few faults and resources, so that they meet often.
 * Reference: Groce et al., _Swarm Testing_, 2012.
 */
import { assertDefined } from '../../../src/lib/assert.ts';
import type { Millis } from '../../../src/lib/ids.ts';
import { type Random, seededRandom } from '../../../src/lib/random.ts';
import { BEARABLE, FAULTS, type FaultName, OF_A_RESOURCE, type Target } from './faults.ts';
import { EXTRAS, type Extra, MISTAKES, type Shape } from './resources.ts';

export type Strike = Target & {
  readonly fault: FaultName;
  /** After the strike before it. */
  readonly afterMs: Millis;
  /** It comes earlier if the owner has been told of this many results and grants by then. */
  readonly afterSteps: number | null;
};

export type Script = Shape & {
  readonly seed: number;
  /** Only optional resources have trouble, and each other fault is bearable. No critical application may end. */
  readonly isBearable: boolean;
  readonly extras: readonly Extra[];
  readonly strikes: readonly Strike[];
};

const MOST_STRIKES = 12;
const PAUSES_MS: readonly Millis[] = [0, 5, 50, 300, 1_000, 3_000, 6_000, 12_000];
/** On both sides of a lease, and of the time for which a group without a disk stays frozen. */
const DURATIONS_MS: readonly Millis[] = [300, 2_000, 5_500, 7_000, 11_000, 25_000];
const MOST_STEPS = 8;
/** A bearable fault begins only when the last one is over. */
const RECOVERY_MS: Millis = 8_000;

const namesIn = <Name extends string>(table: Record<Name, unknown>) => Object.keys(table) as Name[];
const OPTIONAL = namesIn(EXTRAS).filter((name) => EXTRAS[name].critical === false);

export function scriptOf(seed: number): Script {
  const random = seededRandom(seed);
  const isBearable = random.below(4) === 0;
  const some = <T>(count: number, all: readonly T[]) =>
    Array.from({ length: count }, () => pick(random, all));
  const faults = [
    ...some(3, [...namesIn(OF_A_RESOURCE), 'added-or-removed', 'changed'] as const),
    ...some(2, isBearable ? namesIn(BEARABLE) : ANY_OTHER),
  ];
  const resources = some(
    2,
    isBearable ? OPTIONAL : (['app', 'app', 'ip', ...namesIn(EXTRAS)] as const),
  );
  const strikes = some(1 + random.below(MOST_STRIKES), faults).map((fault) =>
    drawStrike(random, fault, pick(random, resources)),
  );
  return {
    seed,
    isBearable,
    hasDisk: isBearable || random.below(4) > 0,
    hasPowerFence: !isBearable && random.below(4) === 0,
    extras: namesIn(EXTRAS).filter((name) => random.below(4) < (resources.includes(name) ? 3 : 1)),
    strikes: isBearable ? apart(strikes) : strikes,
  };
}

function drawStrike(random: Random, fault: FaultName, resource: Target['resource']): Strike {
  return {
    fault,
    resource,
    mistake: random.below(2) === 0 ? pick(random, namesIn(MISTAKES)) : null,
    lastsMs: fault === 'unkillable' && random.below(2) === 0 ? null : pick(random, DURATIONS_MS),
    afterMs: pick(random, PAUSES_MS),
    afterSteps: random.below(2) === 0 ? 1 + random.below(MOST_STEPS) : null,
  };
}

function pick<T>(random: Random, all: readonly T[]): T {
  return assertDefined(all[random.below(all.length)], 'a choice');
}

/** Lapses and adoptions meet most of the owner's rules, so they are drawn more often. */
const ANY_OTHER: readonly FaultName[] = [
  ...namesIn(FAULTS).filter((name) => !(name in OF_A_RESOURCE)),
  'blackout',
  'blackout',
  'blackout',
  'daemon-crashes',
  'daemon-restarts',
];

function apart(strikes: readonly Strike[]): readonly Strike[] {
  let busyMs: Millis = 0;
  return strikes.map((strike) => {
    if (!(strike.fault in BEARABLE)) return strike;
    const afterMs = strike.afterMs + busyMs;
    busyMs = (strike.lastsMs ?? 0) + RECOVERY_MS;
    return { ...strike, afterMs, afterSteps: afterMs > strike.afterMs ? null : strike.afterSteps };
  });
}
