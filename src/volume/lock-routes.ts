/** The lock manager needs a direct link between each two members. The daemons do not, because a third node relays. */
import type { VolumeMember } from '../cluster/state.ts';
import { isHeardBy, nodeView, type View } from '../detector/view.ts';
import type { Failure } from './member-run.ts';

/** Names a member that lives, but has no link to this node in both directions. The leader deals with a dead one. */
export function missingRoute(view: View, members: readonly VolumeMember[]): Failure | null {
  const member = members.find(({ node }) => {
    const seen = nodeView(view, node);
    return (
      seen !== null && (seen.state === 'alive' || seen.heardByOthers) && !isHeardBy(view, seen)
    );
  });
  if (member === undefined) return null;
  return { code: 'VOLUME_LOCKS_UNREACHABLE', detail: `it has no link to ${member.node}` };
}
