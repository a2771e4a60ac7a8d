/** Decides which claims exclude each other. The state machine, `holdfast apply` and the file check all ask here. */
import { allowsNode } from '../policy.ts';
import { type Claim, isSameHolder } from './claims.ts';
import { KINDS } from './kinds.ts';

export type Conflict = { readonly wanted: Claim; readonly held: Claim };

/** Yields the conflicts in the order of `held`, with one pass over each list. A claim may be in both lists. */
export function* conflictsBetween(
  wantedClaims: readonly Claim[],
  heldClaims: readonly Claim[],
): Generator<Conflict, undefined> {
  const at = new Map<string, Claim[]>();
  const below = new Map<string, Claim[]>();
  for (const wanted of wantedClaims) {
    at.getOrInsertComputed(wanted.value, () => []).push(wanted);
    for (const parent of wanted.parents) below.getOrInsertComputed(parent, () => []).push(wanted);
  }
  for (const held of heldClaims) {
    const overlapping = [at.get(held.value), below.get(held.value)];
    for (const parent of held.parents) overlapping.push(at.get(parent));
    for (const claims of overlapping) {
      if (claims === undefined) continue;
      for (const wanted of claims) if (excludes(wanted, held)) yield { wanted, held };
    }
  }
}

/** Such as "disk naa.1 is already used". The caller adds where, or by whom. */
export function conflictText({ wanted, held }: Conflict): string {
  const subject = `${wanted.kind} ${wanted.value}`;
  if (wanted.value === held.value) return `${subject} is already used`;
  const relation = wanted.parents.includes(held.value) ? 'below' : 'above';
  return `${subject} lies ${relation} ${held.kind} ${held.value}, which is already used`;
}

/** For two claims whose values are equal or nested. */
function excludes(a: Claim, b: Claim): boolean {
  const isOneHolder = isSameHolder(a.holder, b.holder);
  if (isOneHolder && a.resource === b.resource) return false;
  if (KINDS[a.kind].isTree && KINDS[b.kind].isTree) return treesExclude(a, b);
  if (a.kind !== b.kind) return false;
  // A group may export one directory to several sets of clients.
  if (isOneHolder && (a.kind === 'export' || a.kind === 'fsid')) return false;
  // Members and the witness may share a host, on different ports.
  if (a.kind === 'IP address') return a.holder.kind === 'group' || b.holder.kind === 'group';
  return shareNode(a.nodes, b.nodes);
}

function treesExclude(a: Claim, b: Claim): boolean {
  if (a.kind === 'directory' && b.kind === 'directory') return true;
  // One group mounts in the order of its list. Two groups have no order, so the outer mount could hide the inner one.
  if (isSameHolder(a.holder, b.holder)) return a.kind === b.kind && a.value === b.value;
  return !liesOnVolume(a, b) && !liesOnVolume(b, a);
}

function liesOnVolume(inner: Claim, outer: Claim): boolean {
  const isInside = inner.parents.length >= outer.parents.length;
  return inner.kind === 'directory' && outer.holder.kind === 'volume' && isInside;
}

/** Without `only` on either side, the next member that joins is a common node. */
function shareNode(a: Claim['nodes'], b: Claim['nodes']): boolean {
  const named = [...a.only, ...b.only];
  return named.length === 0 || named.some((node) => allowsNode(a, node) && allowsNode(b, node));
}
