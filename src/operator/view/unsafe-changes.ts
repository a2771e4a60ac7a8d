/** Refuses a new definition that would stop a group which does not start again (`planner/unsafe-restart.ts`). */
import { servicesOf } from '../../cluster/data-past.ts';
import type { GroupDefinition } from '../../cluster/definition.ts';
import { groupOf } from '../../cluster/queries.ts';
import type { ClusterState } from '../../cluster/state.ts';
import type { Change } from '../../cluster/wanted.ts';
import type { View } from '../../detector/view.ts';
import { isEqual } from '../../lib/equal.ts';
import { HoldfastError } from '../../lib/error.ts';
import { whyRestartIsUnsafe } from '../../planner/unsafe-restart.ts';
import { isStorage } from '../../resources/verdict.ts';

/** A change of the storage or of a service's directory passes, because it may be the remedy. @throws HoldfastError */
export function refuseUnsafeRestarts(
  state: ClusterState,
  view: View,
  changes: readonly Change[],
): void {
  for (const { name, interrupts, definitions } of changes) {
    const group = groupOf(state, name);
    if (!interrupts || group === null || definitions === undefined) continue;
    const detail = whyRestartIsUnsafe(state, view, group);
    if (detail !== null && isEqual(storageOf(definitions.before), storageOf(definitions.after)))
      throw new HoldfastError('RESTART_UNSAFE', { group: name, detail });
  }
}

function storageOf(definition: GroupDefinition): readonly unknown[] {
  return [
    ...definition.resources.filter(isStorage).map(({ parameters }) => parameters),
    ...servicesOf(definition).map(({ parameters }) => parameters['directory']),
  ];
}
