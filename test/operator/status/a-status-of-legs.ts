/** The status of a cluster whose group `web` has legs on n1 and n2. */
import type { ClusterState } from '../../../src/cluster/state.ts';
import type { ClusterStatus, GroupStatus } from '../../../src/operator/api/operator.ts';
import { mirrorStatuses, reportsByLeg } from '../../../src/operator/status/mirror-status.ts';
import { group } from '../../cluster/a-cluster.ts';
import { alive, Leader, type Seen } from '../../planner/a-plan.ts';
import { QUORATE, withVerdict } from '../server/fake-daemon.ts';

/** The status of n3, which has no leg. */
export function statusOf(
  state: ClusterState,
  seen: Record<string, Seen> = {},
  change: Partial<GroupStatus> = {},
): ClusterStatus {
  const view = {
    ...new Leader(state, { n1: alive(), n2: alive(), n3: alive(), ...seen }).view(),
    self: 'n3',
  };
  const mirrors = mirrorStatuses(
    { state, view, reports: reportsByLeg(view, []) },
    group(state).definition,
  );
  const eligible = mirrors[0]?.state === 'redundant';
  const code = eligible ? null : 'MIRROR_LEG_STALE';
  const web = {
    group: 'web',
    owner: 'n1',
    mirrors,
    preflight: [{ node: 'n2', eligible, code }],
    candidates: [{ node: 'n2', code, why: `its leg of ${mirrors[0]?.resource} is stale` }],
  };
  return withVerdict({
    ...QUORATE,
    members: QUORATE.members.map((member, at) => ({
      ...member,
      node: `n${at + 1}`,
      state: view.nodes[`n${at + 1}`]?.state ?? 'dead',
      links: [],
    })),
    groups: QUORATE.groups.map((ledger) => ({ ...ledger, ...web, ...change })),
  });
}

export const alertsOf = ({ verdict }: ClusterStatus) =>
  verdict.dangers.filter(({ kind }) => kind === 'group');
