/**
 * The state machine's rule that a thing belongs to one group: no command may add a conflict.
 *
 * A conflict that the state has already is no reason to refuse. Feature level 1 accepted conflicts, and an upgraded
 * cluster must still be able to change those groups, and to take up their pending definitions.
 */
import { type Refused, refuse } from '../apply/result.ts';
import type { Command } from '../command.ts';
import { formerDefinitions } from '../edit.ts';
import { membersInOrder } from '../queries.ts';
import type { ClusterState } from '../state.ts';
import { allVolumes } from '../volume-queries.ts';
import {
  type Claim,
  claimsOfGroup,
  claimsOfMember,
  claimsOfVolume,
  claimsOfWitness,
  holderText,
  isSameHolder,
} from './claims.ts';
import { type Conflict, conflictsBetween, conflictText } from './conflicts.ts';

/** The refusal DUPLICATE_ADDRESS, or null if the command adds no conflict. It does not look at the feature level. */
export function refuseConflict(state: ClusterState, command: Command): Refused | null {
  const wanted = claimsOfCommand(command);
  const [first] = wanted;
  if (first === undefined) return null;
  const replaced: (readonly Claim[])[] = [];
  const others: Claim[] = [];
  for (const claims of claimsIn(state)) {
    if (claims[0] && isSameHolder(claims[0].holder, first.holder)) replaced.push(claims);
    else for (const claim of claims) others.push(claim);
  }
  const conflictsOf = (claims: readonly Claim[]) => [
    ...conflictsBetween(claims, others.concat(claims)),
  ];
  const conflicts = conflictsOf(wanted);
  if (conflicts.length === 0) return null;
  const known = new Set(replaced.flatMap(conflictsOf).map(describe));
  const added = conflicts.map(describe).find((conflict) => !known.has(conflict));
  return added === undefined ? null : refuse('DUPLICATE_ADDRESS', added);
}

/** What the command's subject would claim. Most commands claim nothing. */
export function claimsOfCommand(command: Command): readonly Claim[] {
  switch (command.kind) {
    case 'define-group':
      return claimsOfGroup(command.definition);
    case 'define-volume':
      return claimsOfVolume(command.definition);
    case 'admit-member':
      return claimsOfMember(command.member.node, command.member.addresses);
    case 'set-interconnect':
      return Object.entries(command.addresses ?? {}).flatMap(([node, address]) =>
        claimsOfMember(node, { [command.interconnect]: address }),
      );
    case 'set-witness':
      return claimsOfWitness(command.address);
    default:
      return [];
  }
}

/** One list for each definition. A group holds the claims of its current, former and pending definitions. */
export function claimsIn(state: ClusterState): readonly (readonly Claim[])[] {
  const lists = [
    claimsOfWitness(state.witness),
    ...membersInOrder(state).map(({ member }) => claimsOfMember(member.node, member.addresses)),
    ...allVolumes(state).map(({ definition }) => claimsOfVolume(definition)),
  ];
  for (const group of Object.values(state.groups)) {
    const { definition, pending } = group;
    lists.push(claimsOfGroup(definition), ...formerDefinitions(group).map(claimsOfGroup));
    if (pending !== null) lists.push(claimsOfGroup(pending.definition));
  }
  return lists;
}

function describe(conflict: Conflict): string {
  const { wanted, held } = conflict;
  return `${holderText(wanted.holder)}: ${conflictText(conflict)} by ${holderText(held.holder)}`;
}
