/** Adds to the status of two legs what only a replicated database has: a primary, a standby, and its lag. */

import type { ResourceDefinition } from '../../cluster/definition.ts';
import { databaseOn, mirrorOf } from '../../cluster/mirror.ts';
import { groupOf } from '../../cluster/queries.ts';
import type { ClusterState } from '../../cluster/state.ts';
import { runDefinition } from '../../cluster/up-to.ts';
import type { MirrorReport } from '../../detector/mirror-report.ts';
import type { View } from '../../detector/view.ts';
import type { GroupId, NodeId } from '../../lib/ids.ts';
import type { MirrorStatus } from '../api/operator.ts';
import { unequalLegs } from '../explain/mirror-text.ts';
import { ownersReport } from './why-not-served.ts';

type Facts = {
  readonly state: ClusterState;
  readonly view: View;
  readonly group: GroupId;
  readonly definition: ResourceDefinition;
  reportOf(node: NodeId): MirrorReport | undefined;
};

export function replicatedStatus(ofLegs: MirrorStatus, facts: Facts): MirrorStatus {
  const { state, view, definition, reportOf } = facts;
  const status = { ...ofLegs, isReplicated: true } as const;
  const group = groupOf(state, facts.group);
  const database = group?.owner
    ? databaseOn(definition, runDefinition(group).resources)
    : undefined;
  if (group === null || database === undefined) return withoutPrimary(status);
  const live = status.legs.filter(({ isNodeAlive }) => isNodeAlive);
  const primary = live.find(({ node, state }) => node === group.owner && state === 'current');
  if (primary === undefined || group.phase === 'taking-over') return status;

  const { pairing } = mirrorOf(state, { group: facts.group, resource: status.resource }) ?? {};
  const other = pairing?.source === primary.node ? live.find((leg) => leg !== primary) : undefined;
  const lagBytes = other && reportOf(primary.node)?.lagBytes;
  const standby = other?.state === 'current' || lagBytes !== undefined ? other : undefined;
  const legs = status.legs.map((leg): typeof leg => {
    if (leg === primary) return { ...leg, role: 'primary' };
    return leg === standby ? { ...leg, role: 'standby' } : leg;
  });
  const limitMs = Number(database.parameters['recovery-time'] ?? Infinity);
  const replayMs = ownersReport(view, group)?.recoveryMs ?? 0;
  return {
    ...status,
    legs,
    ...(lagBytes !== undefined && { lagBytes }),
    ...(standby?.state === 'current' && replayMs > limitMs && { isLagging: true }),
  };
}

/** Unlike a mirror, a database is copied only while it runs. So no command may wait for that copy. */
function withoutPrimary(status: MirrorStatus): MirrorStatus {
  const node = unequalLegs(status)?.source.node;
  if (node === undefined || status.state === 'degraded') return status;
  const { copy: _copy, link: _link, ...rest } = status;
  const problem = { node, code: 'REPLICA_NO_PRIMARY', detail: 'the database does not run' };
  return { ...rest, state: 'degraded', problem };
}
