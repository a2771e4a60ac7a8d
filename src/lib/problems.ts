/**
 * Every code that an operator can meet, with its cause and its remedy. Each module has its table in `problems/`, and a
 * test checks that no code is in two of them. The manual's list is generated from them.
 */
import { PROBLEMS } from './all-problems.ts';

export { PROBLEMS };

export type ProblemCode = keyof typeof PROBLEMS;

/** Whether a resource that failed with this code fails again on that node until an operator changes something. */
export function lasts(code: string): boolean {
  return Object.hasOwn(PROBLEMS, code) && 'lasts' in PROBLEMS[code as ProblemCode];
}
