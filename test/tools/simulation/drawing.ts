/** The random choices that the scripts of all families share. */
import type { Millis } from '../../../src/lib/ids.ts';
import type { Random } from '../../../src/lib/random.ts';
import type { Strike } from './script.ts';
import type { StormFault } from './storm.ts';

export const AIMS: readonly Strike['aim'][] = ['any', 'any', 'leader', 'owner'];

export function strikeOf(
  random: Random,
  { fault, blow, longestMs }: Omit<StormFault, 'rate'>,
  atMs: Millis,
): Strike {
  return {
    atMs,
    fault,
    forMs: 10 + random.below(longestMs),
    aim: blow && random.below(8) > 0 ? 'busiest' : (AIMS[random.below(AIMS.length)] ?? 'any'),
    host: random.below(60),
    other: random.below(60),
    group: random.below(60),
    amount: random.below(1_000),
  };
}

export function weighed<T extends { readonly rate: number }>(random: Random, all: readonly T[]): T {
  let left = random.below(all.reduce((sum, { rate }) => sum + rate, 0));
  for (const fault of all) {
    left -= fault.rate;
    if (left < 0) return fault;
  }
  throw new Error('nothing to draw from');
}
