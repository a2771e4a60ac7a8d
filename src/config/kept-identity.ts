/**
 * Keeps an identity as the log has it, when an edit only spells it differently. The records of a disk's keys and
 * writers go by that text, and a changed parameter would restart the group.
 */
import { isSharedDisk, type ResourceDefinition } from '../cluster/definition.ts';
import { hasFenced } from '../cluster/disk-past.ts';
import type { GroupState } from '../cluster/state.ts';
import { isSameIdentity, usualIdentity } from '../lib/identity-spelling.ts';

/** The disks that were last taken over by their present spelling. Any other spelling may be the mistake to correct. */
export function usedDisksOf(group: GroupState | null): readonly ResourceDefinition[] {
  if (group === null) return [];
  return group.definition.resources.filter((disk) => isSharedDisk(disk) && hasFenced(group, disk));
}

/** `committed` has the present disks of the same group or volume. A new identity gets the usual spelling. */
export function withKeptIdentity(
  wanted: ResourceDefinition,
  committed: readonly ResourceDefinition[],
): ResourceDefinition {
  const written = identityIn(wanted);
  if (written === null) return wanted;
  const kept = committed.map(identityIn).find((known) => known && isSameIdentity(known, written));
  const identity = kept ?? usualIdentity(written) ?? written;
  return { ...wanted, parameters: { ...wanted.parameters, identity } };
}

function identityIn({ type, parameters: { identity } }: ResourceDefinition): string | null {
  return type === 'disk' && identity !== undefined ? String(identity) : null;
}
