/**
 * This node's copies of the owners' lists of connections, for the day that it takes a group over. They are only in
 * memory. A copy may be stale: a tickle for a connection that has ended does no harm.
 *
 * A list outlives its epoch for a while, because the next owner may fail before its tickles reach the clients.
 */
import type { ClusterState } from '../../cluster/state.ts';
import type { Epoch, GroupId, Millis } from '../../lib/ids.ts';
import { keepNewest } from '../../lib/map.ts';
import type { ClientMessage } from '../../mesh/control.ts';
import type { OfKind } from '../events.ts';

/** An owner lists no more than this, for all its groups together. */
export const MOST_CONNECTIONS = 32_768;
/** For each group. */
export const MOST_LISTS = 3;
/** Longer than an owner that no client reaches keeps its group. */
export const KEPT_FOR_MS: Millis = 60_000;

type Copy = {
  readonly connections: Set<string>;
  /** The last update that it has got. */
  last: { readonly incarnation: number; readonly requestId: number } | null;
  /** Null: no newer epoch has served yet. */
  outdatedSinceMs: Millis | null;
};

export class ConnectionLists {
  private readonly groups = new Map<GroupId, Map<Epoch, Copy>>();

  /** Returns the confirmation. A repeated or overtaken update changes nothing. */
  store(update: OfKind<ClientMessage, 'connections'>): OfKind<ClientMessage, 'connections-stored'> {
    const { from, to, incarnation, requestId, group, epoch } = update;
    const copies = this.groups.getOrInsertComputed(group, () => new Map<Epoch, Copy>());
    const copy = copies.getOrInsertComputed(epoch, emptyCopy);
    keepNewest(copies, MOST_LISTS);
    if (copy.last?.incarnation !== incarnation || copy.last.requestId < requestId) {
      copy.last = { incarnation, requestId };
      if (update.isFirst) copy.connections.clear();
      for (const connection of update.closed) copy.connections.delete(connection);
      for (const connection of update.opened) copy.connections.add(connection);
      keepNewest(copy.connections, MOST_CONNECTIONS);
    }
    return { kind: 'connections-stored', from: to, to: from, incarnation, requestId, epoch };
  }

  /** The connections that the group had in the epochs before this one. */
  before(group: GroupId, epoch: Epoch): readonly string[] {
    const earlier = [...(this.groups.get(group) ?? [])].filter(([listed]) => listed < epoch);
    return [...new Set(earlier.flatMap(([, { connections }]) => [...connections]))];
  }

  forgetOutdated({ groups, deleted }: Pick<ClusterState, 'groups' | 'deleted'>, now: Millis): void {
    for (const [group, copies] of this.groups) {
      // A replica that lags behind may not know the group yet.
      const servedEpoch = groups[group]?.servedEpoch ?? (deleted.includes(group) ? Infinity : 0);
      for (const [epoch, copy] of copies) {
        if (epoch < servedEpoch) copy.outdatedSinceMs ??= now;
        if (now >= (copy.outdatedSinceMs ?? Infinity) + KEPT_FOR_MS) copies.delete(epoch);
      }
      if (copies.size === 0) this.groups.delete(group);
    }
  }
}

function emptyCopy(): Copy {
  return { connections: new Set(), last: null, outdatedSinceMs: null };
}
