/**
 * What an edit that has not succeeded yet means for those who start, move or describe the group.
 *
 * Most edits mean little to them, because the next owner starts the proven definition (`rollback.ts`). An edit without
 * a rollback outlasts its owner, so the next one must know what it can do without, and what will fail again.
 */
import type { ResourceFailure } from './command.ts';
import type { GroupState } from './state.ts';
import { fatalFailureOf, newcomersOf } from './upgrade/level-2-edits.ts';

export type OpenEdit = {
  /** The failure that explains why the group is not served. */
  readonly failure: ResourceFailure | null;
  /** The same, if the next owner would meet it too. */
  readonly lastingFailure: ResourceFailure | null;
  /** Critical resources without which the next owner serves. It only retries them. */
  readonly dispensable: readonly string[];
};

export function openEditOf(group: GroupState): OpenEdit {
  const { edit } = group;
  if (edit === undefined || edit.rollsBack)
    return { failure: edit?.failure ?? null, lastingFailure: null, dispensable: [] };
  const failure = fatalFailureOf(group, edit);
  return { failure, lastingFailure: failure, dispensable: newcomersOf(group, edit) };
}
