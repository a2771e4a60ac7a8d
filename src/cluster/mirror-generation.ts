/**
 * A leg's *generation* proves how new its data are, so that an old snapshot of a disk cannot pass as the leg.
 *
 * With each mark, the node that runs the mirror writes a later generation to each leg in use, and then commits it.
 * The eras cannot serve as that proof, because they begin at 1 again whenever their metadata are formatted.
 *
 * Reference: src/mirror/README.md, "Old images of a leg".
 */
import type { z } from 'zod';
import { counter, fields, name } from '../lib/schema.ts';

export const generationSchema = fields({
  /** Random, and new after each `mirror trust`, because the two counters may then begin again at an earlier value. */
  lineage: name,
  /** The newest pairing. An old owner may have counted further than the new one, but only in an older pairing. */
  pairing: counter,
  /** One more than the leg had before. */
  count: counter,
});
export type Generation = z.infer<typeof generationSchema>;

/** What a disk says about its age. Null: it has no such record. */
export type Age = { readonly generation: Generation | null; readonly era: number | null };

/** What the log says about the age of each current leg. */
export type LeastAge = {
  readonly lineage: string;
  /** Null: none is committed yet, as in a mirror that has only run below `GENERATION_LEVEL`. */
  readonly generation: Generation | null;
  readonly mark: number | null;
};

/** Generations of two lineages cannot be compared, so this is false for them. */
export function hasReached(found: Generation | null, wanted: Generation): boolean {
  if (found?.lineage !== wanted.lineage) return false;
  if (found.pairing !== wanted.pairing) return found.pairing > wanted.pairing;
  return found.count >= wanted.count;
}

/** Whether a leg with the generation `found` is older than the committed one. False if none is committed. */
export function lacksGeneration(
  found: Generation | null,
  { lineage, generation }: Pick<LeastAge, 'lineage' | 'generation'>,
): boolean {
  if (generation === null) return false;
  // A leg gets the first generation of a new lineage before the log does.
  const isInNewLineage = generation.lineage !== lineage && found?.lineage === lineage;
  return !isInNewLineage && !hasReached(found, generation);
}

/** Completes "the disk …" for a leg that the log calls current. Null: the leg is new enough. */
export function whyRolledBack(found: Age, least: LeastAge): string | null {
  const { generation, mark } = least;
  if (generation === null) {
    const isOlder = mark !== null && (found.era ?? 0) < mark;
    return isOlder ? `is in era ${found.era ?? 'none'}, and has been in era ${mark}` : null;
  }
  if (!lacksGeneration(found.generation, least)) return null;
  return `has ${textOf(found.generation)}, and has had ${textOf(generation)}`;
}

function textOf(generation: Generation | null): string {
  if (generation === null) return 'no generation';
  return `generation ${generation.pairing}.${generation.count} of lineage ${generation.lineage.slice(-6)}`;
}
