/**
 * Keeps a group where it is while its owner knows that it would not start again. A service may run on with a tablespace
 * on a local disk, or with a syntax error in its settings. A move would stop it, and every node would refuse the start.
 *
 * So no other node is eligible for as long as the owner serves. That holds for a move, a standby, a reboot and a
 * failback alike. It never holds a failover back: an owner that is lost or stalled serves no client.
 */
import type { ClusterState, GroupState } from '../cluster/state.ts';
import { ownersReport, type View } from '../detector/view.ts';
import { followersOf } from './neighbours.ts';

/** Why the group must not stop, or null. A group that runs `with` it counts too, since it would have to follow. */
export function whyRestartIsUnsafe(
  state: ClusterState,
  view: View,
  group: GroupState,
): string | null {
  const report = ownersReport(view, group);
  if (group.phase !== 'serving' || report?.state !== 'serving' || report.stalled !== undefined)
    return null;
  const unsafe = [group, ...followersOf(state, group.definition.group)].find(
    (tied) => tied.owner === group.owner && ownersReport(view, tied)?.isRestartUnsafe,
  );
  return unsafe ? `${unsafe.definition.group} would not start again with all its data` : null;
}
