/**
 * Copies the lists of this node's connections to the other nodes. Each peer gets only the changes.
 *
 * A peer has one unconfirmed update of a list at a time. So the updates arrive in order, and a slow or dead peer never
 * has a queue of them in front of Raft's messages. An unchanged list costs no message.
 */
import type { Epoch, GroupId, Millis, NodeId } from '../../lib/ids.ts';
import { type ClientMessage, MOST_CHANGES } from '../../mesh/control.ts';
import type { OfKind } from '../events.ts';

type Update = OfKind<ClientMessage, 'connections'>;
type Daemon = { readonly node: NodeId; readonly incarnation: number };

/** The way of one list to one daemon. */
type Feed = {
  readonly peer: Daemon;
  /** What the peer has not been sent yet. A connection that has come and gone meanwhile is in neither set. */
  readonly opened: Set<string>;
  readonly closed: Set<string>;
  hasBegun: boolean;
  unconfirmed: { readonly update: Update; readonly sentMs: Millis } | null;
};

type List = {
  readonly group: GroupId;
  readonly epoch: Epoch;
  connections: ReadonlySet<string>;
  feeds: readonly Feed[];
};

export type PublisherEvent =
  | {
      readonly kind: 'listed';
      /** All epochs that have a list here. `connections` null: they are unknown now, and the last list stays. */
      readonly lists: readonly {
        readonly group: GroupId;
        readonly epoch: Epoch;
        readonly connections: readonly string[] | null;
      }[];
      /** The daemons that shall have the lists. */
      readonly peers: readonly Daemon[];
    }
  | OfKind<ClientMessage, 'connections-stored'>;

export const RESEND_AFTER_MS: Millis = 1_000;

export class ConnectionPublisher {
  private readonly self: Daemon;
  /** By epoch. */
  private lists = new Map<Epoch, List>();
  private lastRequestId = 0;

  constructor(self: Daemon) {
    this.self = self;
  }

  step(event: PublisherEvent, now: Millis): readonly Update[] {
    return event.kind === 'listed' ? this.listed(event, now) : this.confirmed(event, now);
  }

  private listed({ lists, peers }: OfKind<PublisherEvent, 'listed'>, now: Millis): Update[] {
    const before = this.lists;
    this.lists = new Map();
    return lists.flatMap(({ group, epoch, connections }) => {
      const list = before.get(epoch) ?? { group, epoch, connections: new Set(), feeds: [] };
      this.lists.set(epoch, list);
      if (connections !== null) replaceConnections(list, new Set(connections));
      list.feeds = peers.map((peer) => feedTo(peer, list));
      return list.feeds.flatMap((feed) => this.nextUpdate(list, feed, now) ?? []);
    });
  }

  private confirmed(reply: OfKind<ClientMessage, 'connections-stored'>, now: Millis): Update[] {
    const list = this.lists.get(reply.epoch);
    const feed = list?.feeds.find(({ peer }) => peer.node === reply.from);
    const isAwaited =
      reply.incarnation === this.self.incarnation &&
      reply.requestId === feed?.unconfirmed?.update.requestId;
    if (list === undefined || !isAwaited) return [];
    feed.unconfirmed = null;
    const next = this.nextUpdate(list, feed, now);
    return next === null ? [] : [next];
  }

  private nextUpdate(list: List, feed: Feed, now: Millis): Update | null {
    if (feed.unconfirmed !== null && now < feed.unconfirmed.sentMs + RESEND_AFTER_MS) return null;
    const update = feed.unconfirmed?.update ?? this.takeChanges(list, feed);
    feed.unconfirmed = update && { update, sentMs: now };
    return update;
  }

  /** Closed connections come first, so that the peer's copy is never longer than a list. */
  private takeChanges({ group, epoch }: List, feed: Feed): Update | null {
    const closed = takeFrom(feed.closed, MOST_CHANGES);
    const opened = takeFrom(feed.opened, MOST_CHANGES - closed.length);
    if (closed.length + opened.length === 0) return null;
    const isFirst = !feed.hasBegun;
    feed.hasBegun = true;
    this.lastRequestId += 1;
    const { node: from, incarnation } = this.self;
    const header = { from, to: feed.peer.node, incarnation, requestId: this.lastRequestId };
    return { kind: 'connections', ...header, group, epoch, isFirst, opened, closed };
  }
}

/** The lists are compared once, however many peers there are. */
function replaceConnections(list: List, connections: ReadonlySet<string>): void {
  const before = list.connections;
  list.connections = connections;
  for (const connection of connections) {
    if (before.has(connection)) continue;
    for (const { opened, closed } of list.feeds)
      if (!closed.delete(connection)) opened.add(connection);
  }
  for (const connection of before) {
    if (connections.has(connection)) continue;
    for (const { opened, closed } of list.feeds)
      if (!opened.delete(connection)) closed.add(connection);
  }
}

/** A new daemon knows nothing, so its feed begins with the whole list. */
function feedTo(peer: Daemon, { feeds, connections }: List): Feed {
  const isSame = ({ peer: { node, incarnation } }: Feed) =>
    node === peer.node && incarnation === peer.incarnation;
  const known = feeds.find(isSame);
  if (known !== undefined) return known;
  const opened = new Set(connections);
  return { peer, opened, closed: new Set(), hasBegun: false, unconfirmed: null };
}

function takeFrom(set: Set<string>, most: number): readonly string[] {
  const taken = set.values().take(most).toArray();
  for (const connection of taken) set.delete(connection);
  return taken;
}
