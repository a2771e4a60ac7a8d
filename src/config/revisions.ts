/** Reads the revisions that `holdfast show` has written into a file. */
import type { Revisions } from '../cluster/wanted/revisions.ts';
import { listAt, textAt } from './shape.ts';

/**
 * Undefined: the file has none. `listed` is the file's key `revisions`. It counts only for the names that the file does
 * not define, so that removing the `revision` of a group is enough to overwrite that group.
 */
export function revisionsIn(file: unknown, listed: Revisions | undefined): Revisions | undefined {
  const revisions = new Map(Object.entries(listed ?? {}));
  for (const entry of [...listAt(file, 'groups'), ...listAt(file, 'volumes')]) {
    const [name, revision] = [textAt(entry, 'name') ?? '', textAt(entry, 'revision')];
    if (revision === null) revisions.delete(name);
    else revisions.set(name, revision);
  }
  return listed === undefined && revisions.size === 0 ? undefined : Object.fromEntries(revisions);
}
