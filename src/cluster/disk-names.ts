/**
 * Keeps a cluster to one name for each disk. Some disks have two (`lib/disk-identity.ts`), and claims and the records
 * of keys and writers compare only names. Under the second name, another group could take the disk, or a group would
 * lose its records.
 *
 * Only a node that sees the disk knows that two names belong together. So the state machine cannot apply these rules.
 * The node that gets a definition applies them, and each node applies them again before it takes a disk.
 */

import type { DiskIdentity } from '../lib/disk-identity.ts';
import { isSameIdentity } from '../lib/identity-spelling.ts';
import type { GroupId } from '../lib/ids.ts';
import { type Claim, holderText, isSameHolder } from './claims/claims.ts';
import { KINDS } from './claims/kinds.ts';
import { claimsIn, claimsOfCommand } from './claims/rule.ts';
import type { Command } from './command.ts';
import { WWID_LEVEL } from './level.ts';
import type { ClusterState } from './state.ts';

/** A disk as a node lists it: `identity` is what `nameChooser` has chosen. */
type Listed = { readonly identity: string; readonly otherIdentity?: string | undefined };

/** A disk resource of a group, and the name that its definition has. */
export type DiskUse = { readonly group: GroupId; readonly resource: string; readonly name: string };

const { spell } = KINDS.disk;

/** Returns the name that a new definition should use for a disk. */
export function nameChooser(state: ClusterState): (disk: DiskIdentity) => string {
  const known = namesKnownTo(state);
  return ({ wwid, former }) =>
    state.level < WWID_LEVEL || known.has(spell(former)) ? former : wwid;
}

/** The disks that these commands name, and that nothing in the cluster claims under that name yet. */
export function newDiskClaims(state: ClusterState, commands: readonly Command[]): readonly Claim[] {
  const wanted = commands.flatMap(claimsOfCommand).filter(namesDisk);
  if (wanted.length === 0) return [];
  const claimed = new Set(diskClaimsIn(state).map(({ value }) => value));
  return wanted.filter(({ value }) => !claimed.has(value));
}

/** Why the cluster refuses one of these new claims. Null if it accepts all. */
export function faultOfNewNames(
  state: ClusterState,
  wanted: readonly Claim[],
  disks: readonly Listed[],
): string | null {
  const used = namesKnownTo(state).union(new Set(wanted.map(({ value }) => value)));
  for (const { identity, otherIdentity = identity } of disks) {
    if (spell(identity) === spell(otherIdentity)) continue;
    const claim = wanted.find(({ value }) => value === spell(otherIdentity));
    if (claim !== undefined && (state.level < WWID_LEVEL || used.has(spell(identity))))
      return `${holderText(claim.holder)}: this cluster calls the disk ${otherIdentity} by the name ${identity}`;
  }
  return null;
}

/** Why a node must not take the disk for this resource. Null if it may. */
export function faultOfDiskUse(
  state: ClusterState,
  use: DiskUse,
  disk: DiskIdentity,
): string | null {
  if (disk.wwid === disk.former) return null;
  const isWwid = use.name !== disk.former && isSameIdentity(use.name, disk.wwid);
  const other = isWwid ? disk.former : disk.wwid;
  // An older member would not find the disk, and would give it to a group that has the former name.
  if (state.level < WWID_LEVEL && other === disk.former)
    return `a member of an older release knows the disk only as ${other}`;
  if (spell(other) === spell(use.name)) return null;
  const rival = diskClaimsIn(state).find(
    ({ value, holder, resource }) =>
      value === spell(other) &&
      !(isSameHolder(holder, { kind: 'group', name: use.group }) && resource === use.resource),
  );
  return rival === undefined ? null : `${holderText(rival.holder)} uses the disk as ${other}`;
}

/** A `device` adds nothing, since a real disk needs an identity too. Its link may well have the other name. */
function namesDisk({ kind, parameter }: Claim): boolean {
  return kind === 'disk' && parameter !== 'device';
}

function diskClaimsIn(state: ClusterState): readonly Claim[] {
  return claimsIn(state).flat().filter(namesDisk);
}

/** The records outlive the definition that named the disk. */
function namesKnownTo(state: ClusterState): ReadonlySet<string | null> {
  const pasts = [...Object.values(state.groups), ...state.restorable.map(({ past }) => past)];
  const records = [...(state.issuedKeys ?? []), ...pasts.flatMap(({ diskWriters }) => diskWriters)];
  return new Set([
    ...diskClaimsIn(state).map(({ value }) => value),
    ...records.map(({ parameters }) => spell(parameters.identity.trim())),
  ]);
}
