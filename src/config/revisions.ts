/** Reads the revisions that `holdfast show` has written into a file. */
import type { Revisions } from '../cluster/wanted/revisions.ts';
import { listAt, textAt } from './shape.ts';

/**
 * Undefined: the files have none. `listed` comes from their key `revisions`. It counts only for the names that no
 * file defines, so that removing the `revision` of a group is enough to overwrite that group.
 */
export function revisionsIn(
  files: readonly unknown[],
  listed: Revisions | undefined,
): Revisions | undefined {
  const revisions = new Map(Object.entries(listed ?? {}));
  const entries = files.flatMap((file) => [...listAt(file, 'groups'), ...listAt(file, 'volumes')]);
  for (const entry of entries) {
    const [name, revision] = [textAt(entry, 'name') ?? '', textAt(entry, 'revision')];
    if (revision === null) revisions.delete(name);
    else revisions.set(name, revision);
  }
  return listed === undefined && revisions.size === 0 ? undefined : Object.fromEntries(revisions);
}
