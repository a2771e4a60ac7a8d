/** A plan, a snapshot and a lapse of the lease each cost work for all groups. `npm run bench -- groups` tries it. */
export const MOST_GROUPS = 1_000;

/** The detail of TOO_MANY_GROUPS, or null. */
export function excessOfGroups(groups: number): string | null {
  if (groups <= MOST_GROUPS) return null;
  return `${groups} groups, but a cluster carries at most ${MOST_GROUPS}`;
}
