/** Decides what a start does with the directory of a service. Pure. */
import type { ExpectedData } from '../../cluster/service-data.ts';
import type { Mark } from './identity.ts';

export type FoundData =
  | { readonly kind: 'none' }
  /** Holdfast has never marked them, or nobody has looked because there is no record. */
  | { readonly kind: 'unmarked' }
  /** The stamp's `seal` describes the control files as they are now. */
  | ({ readonly kind: 'marked' } & Mark);

/**
 * These stop the start:
 *
 * - `missing`: there are no data.
 * - `different`: they have another identity.
 * - `outdated`: a backup was restored over them, or the disk was rolled back.
 * - `changed`: something has overwritten them since the server's graceful stop.
 */
export type DataRefusal = 'missing' | 'different' | 'outdated' | 'changed';
export type DataDecision = 'create' | 'adopt' | 'serve' | DataRefusal;

export function decide(expected: ExpectedData, found: FoundData): DataDecision {
  if (found.kind === 'none') return expected.kind === 'any-or-none' ? 'create' : 'missing';
  if (expected.kind !== 'recorded') return 'adopt';
  if (found.kind === 'unmarked' || found.identity !== expected.record.identity) return 'different';
  const { atMs = 0, seal } = expected.stamp ?? {};
  if (found.stamp.atMs < atMs) return 'outdated';
  // A newer stamp shows that a server was started again, which may have changed any file.
  if (seal === undefined || found.stamp.atMs > atMs) return 'serve';
  // A control file that is missing is left to the check of the places, which can name it.
  const isIntact = (found.stamp.seal ?? []).every((modifiedMs) => seal.includes(modifiedMs));
  return isIntact ? 'serve' : 'changed';
}
