/**
 * Orders the changes of one `holdfast apply`, so that a file can move an address or a disk to another group. The group
 * that has it changes first. Two groups that swap their claims have no such order, and the state refuses them.
 */
import { conflictsBetween } from '../claims/conflicts.ts';
import { claimsIn, claimsOfCommand } from '../claims/rule.ts';
import type { ClusterState } from '../state.ts';
import type { Change } from './wanted.ts';

/** Takes changes of groups and volumes. It postpones those that take over a claim, and sets their `takesFrom`. */
export function inOrderOfClaims(
  state: ClusterState,
  changes: readonly Change[],
): readonly Change[] {
  const givers = giversByTaker(state, changes);
  const waiting = new Set(changes);
  const done = new Set<string>();
  const ordered: Change[] = [];
  let countBefore: number;
  do {
    countBefore = ordered.length;
    for (const change of waiting) {
      const takesFrom = [...(givers.get(change.name) ?? [])];
      if (!takesFrom.every((giver) => done.has(giver))) continue;
      ordered.push(takesFrom.length === 0 ? change : { ...change, takesFrom });
      waiting.delete(change);
      done.add(change.name);
    }
  } while (ordered.length > countBefore);
  return [...ordered, ...waiting];
}

/** Groups and volumes share one name space. */
function giversByTaker(state: ClusterState, changes: readonly Change[]) {
  const subjects = new Map<string, string>(changes.map(({ name, subject }) => [name, subject]));
  const wantedClaims = changes.flatMap(({ command }) => claimsOfCommand(command));
  const heldClaims = claimsIn(state)
    .flat()
    .filter(({ holder }) => subjects.get(holder.name) === holder.kind);
  const givers = new Map<string, Set<string>>();
  for (const { wanted, held } of conflictsBetween(wantedClaims, heldClaims)) {
    if (wanted.holder.name === held.holder.name) continue;
    givers.getOrInsertComputed(wanted.holder.name, () => new Set()).add(held.holder.name);
  }
  return givers;
}
