/** Suggests a known name for one that was mistyped. */

import { nearest } from '../../lib/nearest.ts';

/** A fact for the error about a mistyped name. */
export function guessFor(
  name: string,
  known: readonly string[],
): { readonly 'did you mean'?: string } {
  const guess = nearest(name, known);
  return guess === null ? {} : { 'did you mean': guess };
}
