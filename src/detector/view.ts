/** What one node believes about the others at one moment. The detector makes it; the planner and `status` read it. */
import type { GroupId, Interconnect, Millis, NodeId } from '../lib/ids.ts';
import type { Heartbeat, Lapses, LinkState, LocalGroup, Preflight } from './heartbeat.ts';

export type LinkView = {
  readonly state: LinkState;
  /** Since the last heartbeat over this interconnect; null: never heard. */
  readonly silentMs: Millis | null;
  /** The node says that it hears us here: with `alive`, packets pass in both directions. */
  readonly hearsUs: boolean;
};

export type NodeView = {
  readonly node: NodeId;
  /** Alive when any interconnect is; dead only when every one is. */
  readonly state: LinkState;
  /** Every connection is closed and the host refuses new ones: no daemon runs there. */
  readonly proofOfDeath: boolean;
  /** It is dead because its kernel has not answered. Its lease may still last long. */
  readonly isDark?: true;
  /** Its host has refused connections, but that is no proof now. A new daemon may be about to send heartbeats. */
  readonly isStarting?: true;
  /** Of the daemon that was heard last; a new one proves only the death of the old daemon. */
  readonly incarnation: number | null;
  readonly links: Readonly<Record<Interconnect, LinkView>>;
  /** Since the last sign of life on any interconnect; null: never heard. */
  readonly silentMs: Millis | null;
  /** With `proofOfDeath`: since its last living connection closed. Missing: it had fallen silent before that. */
  readonly endedAgoMs?: Millis;
  /** A node that we hear says that it hears this one. */
  readonly heardByOthers: boolean;
  /** Whom it hears on which interconnect, as last reported. Missing: it was never heard. */
  readonly hears?: Heartbeat['hears'] | undefined;
  /** As last reported; `ageMs` has grown by the time since. */
  readonly preflight: readonly Preflight[];
  readonly groups: readonly LocalGroup[];
  readonly lateMs: Millis;
  readonly witnessProblem?: string;
  /** As last reported, `silentMs` ago. */
  readonly lapses?: Lapses;
  /** Of a leader, as last reported. */
  readonly waits?: Heartbeat['waits'];
  /** As last reported. */
  readonly ownerWaits?: Heartbeat['ownerWaits'];
  /** As last reported. */
  readonly leftovers?: Heartbeat['leftovers'];
  /** As last reported. */
  readonly exposed?: Heartbeat['exposed'];
  /** As last reported. */
  readonly receivers?: Heartbeat['receivers'];
  /** As last reported. */
  readonly mirrors?: Heartbeat['mirrors'];
  /** The highest feature level that it knows; undefined: it was never heard. */
  readonly level?: number | undefined;
};

export type View = {
  readonly self: NodeId;
  readonly nodes: Readonly<Record<NodeId, NodeView>>;
  /** Goes into our heartbeats: whom we hear on which interconnect. */
  readonly hears: Heartbeat['hears'];
};

/** The node as it is seen, or null when it is no peer (and not ourselves: see `withSelf`). */
export function nodeView(view: View, node: NodeId): NodeView | null {
  return Object.hasOwn(view.nodes, node) ? (view.nodes[node] ?? null) : null;
}

/** What it said of its part in the group; null: nothing. */
export function localGroup(seen: NodeView | null, name: GroupId): LocalGroup | null {
  return seen === null ? null : of(seen.groups, name);
}

/** Whether it could take the group, as it said last; null: it has not said. */
export function preflightFor(seen: NodeView | null, name: GroupId): Preflight | null {
  return seen === null ? null : of(seen.preflight, name);
}

const indexes = new WeakMap<readonly object[], ReadonlyMap<GroupId, object>>();

/** Uses an index, since each plan looks up every group in every node's list. */
function of<T extends { readonly group: GroupId }>(list: readonly T[], name: GroupId): T | null {
  let index = indexes.get(list) as ReadonlyMap<GroupId, T> | undefined;
  if (index === undefined) {
    index = new Map(list.map((entry) => [entry.group, entry]));
    indexes.set(list, index);
  }
  return index.get(name) ?? null;
}

/** Adds this node to the view, as its own heartbeat describes it. Placement must consider this node too. */
export function withSelf(view: View, heartbeat: Heartbeat): View {
  const self: NodeView = {
    node: view.self,
    state: 'alive',
    proofOfDeath: false,
    incarnation: heartbeat.incarnation,
    links: {},
    silentMs: 0,
    heardByOthers: false,
    preflight: heartbeat.preflight,
    groups: heartbeat.groups,
    lateMs: heartbeat.lateMs,
    ...(heartbeat.lapses && { lapses: heartbeat.lapses }),
    level: heartbeat.level,
  };
  return { ...view, nodes: { ...view.nodes, [view.self]: self } };
}

/** Whether packets from us reach the node on some interconnect, as far as it has told us. */
export function isHeardBy(view: View, node: NodeView): boolean {
  return (
    node.node === view.self ||
    Object.values(node.links).some((link) => link.state === 'alive' && link.hearsUs)
  );
}
