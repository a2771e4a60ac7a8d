/** The mutants of one source file that one test file catches. */
import type { Mutant } from '../mutant.ts';

type Rule = Omit<Mutant, 'file' | 'caughtBy'> & { readonly test: string };

export function mutantsOf(
  file: `src/${string}`,
  tests: `test/${string}`,
  rules: readonly Rule[],
): readonly Mutant[] {
  return rules.map(({ test, ...rule }) => ({ ...rule, file, caughtBy: { file: tests, test } }));
}
