/** The status as this node sees it, for the explanation of one subject. */
import type { ClusterState } from '../../cluster/state.ts';
import { volumesUsedBy } from '../../cluster/volume-queries.ts';
import type { GroupId } from '../../lib/ids.ts';
import type { Answer, ClusterStatus } from '../api/operator.ts';
import { type OperatorContext, stateOf } from '../context.ts';
import { labelled } from './read.ts';
import { clusterStatus } from './status.ts';

export type Subject = { readonly kind: 'group' | 'volume' | 'node'; readonly name: string };

/** It has only the groups that the explanation reads. */
export async function statusAbout(
  { runtime, version }: OperatorContext,
  subject: Subject,
): Promise<Answer<ClusterStatus>> {
  const data = clusterStatus(runtime, version, groupsAbout(stateOf(runtime), subject));
  return labelled(runtime, data, 'unasked');
}

/** Undefined: all groups. */
function groupsAbout(state: ClusterState, { kind, name }: Subject): readonly GroupId[] | undefined {
  switch (kind) {
    case 'group':
      return [name];
    case 'volume':
      return Object.values(state.groups)
        .filter(({ definition }) => volumesUsedBy(definition).includes(name))
        .map(({ definition }) => definition.group);
    case 'node':
      return undefined;
  }
}
