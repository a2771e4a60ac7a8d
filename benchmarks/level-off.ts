/** Finds where a series of memory samples stops growing. */
import { quantile } from './quantile.ts';

export type Sample = { readonly moves: number; readonly privateMb: number };

/** The garbage collector makes the samples of a level series differ by this share. */
const NOISE = 0.05;

/**
 * The level is the median of the last third of the samples. `moves` is that of the first sample that reaches it.
 * Null: the second half of the series still grows, so it takes more moves to tell.
 */
export function levelOff(samples: readonly Sample[]): Sample | null {
  const last = samples.slice(-Math.ceil(samples.length / 3)).map(({ privateMb }) => privateMb);
  const privateMb = quantile(last, 0.5);
  const at = samples.findIndex((sample) => sample.privateMb >= privateMb * (1 - NOISE));
  const first = samples[at];
  return first === undefined || at > samples.length / 2 ? null : { moves: first.moves, privateMb };
}
