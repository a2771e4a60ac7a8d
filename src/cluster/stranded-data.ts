/** What the cluster knows about running containers whose data would stay behind on their owner. */
import { clipped } from './apply/result.ts';
import type { GroupDefinition, ResourceDefinition } from './definition.ts';
import { lookup } from './queries.ts';
import type { GroupState } from './state.ts';

export function containersOf({
  resources,
}: Pick<GroupDefinition, 'resources'>): readonly ResourceDefinition[] {
  return resources.filter(({ type }) => type === 'container');
}

export function isContainer({ definition }: GroupState, resource: string): boolean {
  return containersOf(definition).some(({ name }) => name === resource);
}

/** What the owner has found about this container in the current epoch. Null: nothing. */
export function strandedDataOf(group: GroupState, resource: string): string | null {
  const found = lookup(group.strandedData ?? {}, resource);
  return found?.epoch === group.epoch ? found.reason : null;
}

/** Null withdraws the finding. Those of earlier epochs go too. */
export function withStrandedData(
  { strandedData = {}, ...group }: GroupState,
  resource: string,
  reason: string | null,
): GroupState {
  const entries = Object.entries(strandedData).filter(
    ([name, { epoch }]) => name !== resource && epoch === group.epoch,
  );
  if (reason !== null) entries.push([resource, { epoch: group.epoch, reason: clipped(reason) }]);
  return entries.length === 0 ? group : { ...group, strandedData: Object.fromEntries(entries) };
}
