/**
 * Keeps an identity as the log has it, when an edit only spells it differently. The records of a disk's keys and
 * writers go by that text, and a changed parameter would restart the group.
 */
import type { ResourceDefinition } from '../cluster/definition.ts';
import type { GroupState } from '../cluster/state.ts';
import { isSameIdentity, usualIdentity } from '../lib/identity-spelling.ts';

/** The disks that an owner of the group has used. A spelling that has no records may be the mistake to correct. */
export function usedDisksOf(group: GroupState | null): readonly ResourceDefinition[] {
  const used = group?.diskWriters.map(({ parameters }) => parameters.identity) ?? [];
  return group?.definition.resources.filter((disk) => used.includes(identityIn(disk) ?? '')) ?? [];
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
