/** The warnings of an eligible standby that are no guess. `planner/standby-lacks.ts` says what follows from them. */

export const OF_FILES: readonly (string | null)[] = ['FILES_DIFFER', 'FILES_NEWER'];
export const STOPS_PLANNED_MOVES: readonly (string | null)[] = [
  'SERVICE_NEED_MISSING',
  ...OF_FILES,
];
