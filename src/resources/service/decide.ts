/** Decides what a start does with the directory of a service. Pure. */
import type { ExpectedData } from '../../cluster/service-data.ts';

/** `identity` is null for data that Holdfast has never marked. */
export type FoundData =
  | { readonly kind: 'none' }
  | { readonly kind: 'data'; readonly identity: string | null };

/** `missing` and `different` stop the start. */
export type DataDecision = 'create' | 'adopt' | 'serve' | 'missing' | 'different';

export function decide(expected: ExpectedData, found: FoundData): DataDecision {
  if (found.kind === 'none') return expected.kind === 'any-or-none' ? 'create' : 'missing';
  if (expected.kind !== 'recorded') return 'adopt';
  return found.identity === expected.record.identity ? 'serve' : 'different';
}
