/**
 * The failure detector says which nodes are alive, and on which interconnects.
 *
 * - Silence on all interconnects makes a node suspect. One heartbeat interval later it is dead.
 * - A node is dead at once if the pulse finds it dark, or if its host has closed and refuses all connections.
 * - Time in which the local event loop did not run is not counted as silence.
 * - If a peer's clock ran ahead, this node was paused and must not trust its leases.
 *
 * A wrong suspicion interrupts service but never costs data. See src/detector/README.md, "Failure detection".
 */
import { soonMs } from '../cluster/timing.ts';
import { assertDefined } from '../lib/assert.ts';
import type { GroupId, Interconnect, Millis, NodeId } from '../lib/ids.ts';
import { ClockCheck } from './clock-check.ts';
import type { Heartbeat, LinkState } from './heartbeat.ts';
import type { LinkOptions, LinkWatch } from './link-watch.ts';
import { PeerWatch } from './peer-watch.ts';
import type { NodeView, View } from './view.ts';

export type DetectorOptions = LinkOptions & {
  readonly self: NodeId;
  readonly interconnects: readonly Interconnect[];
};

type OnLink<Kind> = { readonly kind: Kind; readonly node: NodeId; readonly over: Interconnect };

export type DetectorEvent =
  /** The members, in any order; those that left are forgotten. This node may be among them. */
  | {
      readonly kind: 'peers';
      readonly peers: readonly NodeId[];
      readonly interconnects?: readonly Interconnect[];
    }
  | { readonly kind: 'heartbeat'; readonly over: Interconnect; readonly heartbeat: Heartbeat }
  | (OnLink<'link'> & { readonly state: 'open' | 'closed' | 'refused' })
  | (OnLink<'probe'> & { readonly result: 'connected' | 'refused' | 'silent' })
  | { readonly kind: 'dark'; readonly node: NodeId; readonly silentMs: Millis }
  | { readonly kind: 'timeouts'; readonly timeouts: LinkOptions }
  /** Our own loop did not run for this long. */
  | { readonly kind: 'woke-late'; readonly byMs: Millis }
  | { readonly kind: 'deadline' };

export type DetectorEffect =
  | (OnLink<'link-changed'> & { readonly state: LinkState })
  /** State, proof or incarnation of a node changed. `proof`: its daemon is known to be gone. */
  | {
      readonly kind: 'node-changed';
      readonly node: NodeId;
      readonly state: LinkState;
      readonly proof: boolean;
      readonly isDark?: true;
    }
  /** The last live peer that still heard this silent node no longer does. */
  | { readonly kind: 'unheard'; readonly node: NodeId }
  /** The node's report about these groups has changed. */
  | { readonly kind: 'said'; readonly node: NodeId; readonly groups: readonly GroupId[] }
  /** Abort the connection and dial again; once for each silence. */
  | OnLink<'reset-link'>
  | OnLink<'probe'>
  /** We were paused, our clock with us: a peer's ran ahead by `byMs`. Leases are void. */
  | { readonly kind: 'paused'; readonly byMs: Millis }
  /**
   * The last established connection was lost, or the majority by the pulse. Leases are void.
   * `reconnectedMs`: newer connections remain, and the oldest of them opened then. Later requests still count.
   */
  | { readonly kind: 'alone'; readonly reconnectedMs?: Millis };

type Reported = {
  state: LinkState;
  proof: boolean;
  /** Another peer hears it. Always false while it is alive. */
  heard: boolean;
  readonly links: Map<Interconnect, LinkState>;
};

/** A peer's clock that ran ahead by more than this many times `soonMs` shows a pause. */
const PAUSE_INTERVALS = 3;
/** After a gap: time for every living peer to be heard once, wherever in its interval it is. */
const HOLD_INTERVALS = 2;

export class FailureDetector {
  /** The watches read this same object, and so see new timeouts. */
  private readonly options: DetectorOptions;
  private readonly peers = new Map<NodeId, PeerWatch>();
  private readonly clockCheck = new ClockCheck();
  /** What the driver knows of each peer. */
  private readonly told = new Map<NodeId, Reported>();
  /** Silence is not judged before this time, since this node must catch up first. */
  private holdUntilMs: Millis = Number.NEGATIVE_INFINITY;
  private nextDeadlineMs: Millis = Number.POSITIVE_INFINITY;
  /** Every link is alive, and the driver knows it. */
  private allWell = false;
  private effects: DetectorEffect[] = [];

  constructor(options: DetectorOptions, now: Millis) {
    this.options = { ...options };
    this.holdUntilMs = now;
  }

  /** `nextDeadlineMs`: call with `deadline` then; Infinity when only events can change anything. */
  step(
    event: DetectorEvent,
    now: Millis,
  ): { readonly effects: readonly DetectorEffect[]; readonly nextDeadlineMs: Millis } {
    this.effects = [];
    this.noticeOwnLateness(event, now);
    this.take(event, now);
    if (event.kind !== 'heartbeat' || !this.changesNothing(now)) {
      this.accuse(now);
      this.tell();
      this.nextDeadlineMs = this.earliest(now);
    }
    return { effects: this.effects, nextDeadlineMs: this.nextDeadlineMs };
  }

  /** Most heartbeats change no state, and an early deadline is harmless. */
  private changesNothing(now: Millis): boolean {
    return this.allWell && now < this.nextDeadlineMs && this.effects.length === 0;
  }

  /** `only`: the reports of the nodes leave the other groups out. */
  view(now: Millis, only?: readonly GroupId[]): View {
    const { self } = this.options;
    const nodes: Record<NodeId, NodeView> = {};
    for (const [node, peer] of this.peers) {
      nodes[node] = peer.view(self, this.heardByOthers(peer), now, only);
    }
    return { self, nodes, hears: this.hears() };
  }

  /** Of the daemon that was heard last. */
  incarnationOf(node: NodeId): number | null {
    return this.peers.get(node)?.incarnation ?? null;
  }

  /** Since the node's daemon was last known to live; null: never heard. */
  goneMs(node: NodeId, now: Millis): Millis | null {
    return this.peers.get(node)?.goneMs(now) ?? null;
  }

  isAlive(node: NodeId): boolean {
    return this.peers.get(node)?.state === 'alive';
  }

  /** The part of the view that a heartbeat carries. */
  hears(): View['hears'] {
    const heard: { node: NodeId; interconnect: Interconnect }[] = [];
    for (const peer of this.peers.values()) {
      for (const [over, link] of peer.links) {
        if (link.state === 'alive') heard.push({ node: peer.node, interconnect: over });
      }
    }
    return heard;
  }

  private take(event: DetectorEvent, now: Millis): void {
    switch (event.kind) {
      case 'peers':
        this.admit(event.peers, event.interconnects ?? this.options.interconnects, now);
        break;
      case 'heartbeat':
        this.heartbeat(event.over, event.heartbeat, now);
        break;
      case 'link': {
        const link = this.link(event.node, event.over);
        const isLost = link?.connected === true && event.state !== 'open';
        if (event.state === 'open') link?.opened(now);
        else if (event.state === 'closed') link?.closed(now);
        else link?.refused(now, true);
        // The pulse has already drawn the conclusion from a dark link.
        if (isLost && link.darkMs === null) this.lostConnection(link, now);
        break;
      }
      case 'probe': {
        const link = this.link(event.node, event.over);
        if (event.result === 'refused') link?.refused(now, false);
        if (event.result === 'connected') link?.accepted(now);
        break;
      }
      case 'dark':
        for (const link of this.peers.get(event.node)?.links.values() ?? [])
          link.darken(event.silentMs, now);
        break;
      case 'timeouts':
        Object.assign(this.options, event.timeouts);
        break;
      case 'woke-late':
        this.wokeLate(event.byMs, now);
        break;
      case 'deadline':
        break;
    }
  }

  private admit(
    nodes: readonly NodeId[],
    interconnects: readonly Interconnect[],
    now: Millis,
  ): void {
    const { self } = this.options;
    const wanted = new Set(nodes.filter((node) => node !== self));
    for (const node of this.peers.keys()) {
      if (wanted.has(node)) continue;
      this.peers.delete(node);
      this.told.delete(node);
    }
    for (const node of wanted) {
      this.peers.get(node)?.watchOnly(interconnects, now);
      if (this.peers.has(node)) continue;
      const peer = new PeerWatch(node, interconnects, this.options, now);
      const links = new Map(Array.from(peer.links, ([over, { state }]) => [over, state]));
      this.peers.set(node, peer);
      const { state, proofOfDeath: proof } = peer;
      this.told.set(node, { state, proof, heard: false, links });
    }
  }

  private heartbeat(over: Interconnect, heartbeat: Heartbeat, now: Millis): void {
    const peer = this.peers.get(heartbeat.from);
    if (peer === undefined || !peer.links.has(over)) return;
    const wasAlone = !this.allWell && this.hears().length === 0;
    const what = peer.heard(over, heartbeat, now);
    if (what === 'stale') return;
    if (what === 'new-life') this.nodeChanged(peer);
    else if (what.reported.length > 0)
      this.effects.push({ kind: 'said', node: peer.node, groups: what.reported });
    this.compareClock(peer, heartbeat, wasAlone, now);
  }

  private compareClock(
    peer: PeerWatch,
    heartbeat: Heartbeat,
    wasAlone: boolean,
    now: Millis,
  ): void {
    if (this.clockCheck.compare(peer.node, peer.clock.behindMs(heartbeat.sentMs, now), now)) {
      // The false jumps have shifted all minima, which would hide a real pause.
      for (const other of this.peers.values()) other.forgetClock();
    }
    const limitMs = PAUSE_INTERVALS * soonMs(this.options);
    const gainMs = peer.clock.gainMs(heartbeat.sentMs, now);
    const aheadMs = peer.clock.observe(heartbeat.sentMs, now);
    if (aheadMs <= limitMs) {
      // An earlier pause of the peer can hide ours. A lone node has leases from a witness, and no other way to notice.
      if (wasAlone && gainMs > limitMs) this.effects.push({ kind: 'paused', byMs: gainMs });
      return;
    }
    const isBelieved = this.clockCheck.jumped({ node: peer.node, byMs: aheadMs, atMs: now });
    if (!isBelieved && this.hears().some(({ node }) => node !== peer.node)) {
      peer.clock.shift(aheadMs);
      peer.clock.anchor(heartbeat.sentMs, now);
      return;
    }
    // Our clock stalled, so it lost that time against every peer.
    for (const other of this.peers.values()) other.clock.shift(aheadMs);
    peer.clock.anchor(heartbeat.sentMs, now);
    this.effects.push({ kind: 'paused', byMs: aheadMs });
    this.hold(now);
  }

  /**
   * Leases end with the last connection: this node can neither renew them nor detect a pause of its own clock. The
   * peers may have given this node up, so it listens before it suspects them. Peers reconnect one by one, so a new
   * connection counts only if the lost one showed life after it opened.
   */
  private lostConnection(lost: LinkWatch, now: Millis): void {
    const oldMs = Math.max(lost.signMs, now - HOLD_INTERVALS * this.options.heartbeatMs);
    const links = [...this.peers.values()].flatMap((peer) => [...peer.links.values()]);
    const reconnectedMs = Math.min(...links.map((link) => link.connectedSinceMs));
    if (reconnectedMs <= oldMs) return;
    this.effects.push({ kind: 'alone', ...(reconnectedMs < Infinity && { reconnectedMs }) });
    this.hold(now);
  }

  /** The driver may not know that it was late, but a deadline that comes late does. */
  private noticeOwnLateness(event: DetectorEvent, now: Millis): void {
    const byMs = now - this.nextDeadlineMs;
    if (event.kind !== 'woke-late' && byMs > this.options.heartbeatMs) this.wokeLate(byMs, now);
  }

  private wokeLate(byMs: Millis, now: Millis): void {
    for (const peer of this.peers.values()) {
      for (const link of peer.links.values()) link.late(byMs);
    }
    if (byMs >= this.options.heartbeatMs) this.hold(now);
  }

  private hold(now: Millis): void {
    const untilMs = now + HOLD_INTERVALS * this.options.heartbeatMs;
    this.holdUntilMs = Math.max(this.holdUntilMs, untilMs);
  }

  private accuse(now: Millis): void {
    for (const { node, links } of this.peers.values()) {
      for (const [over, link] of links) {
        if (now >= this.holdUntilMs) link.tick(now);
        if (link.takeReset(now)) this.effects.push({ kind: 'reset-link', node, over });
        if (link.takeProbe(now)) this.effects.push({ kind: 'probe', node, over });
      }
    }
  }

  /** Emits an effect for each difference from the last report. */
  private tell(): void {
    this.allWell = true;
    for (const peer of this.peers.values()) {
      const told = assertDefined(this.told.get(peer.node), peer.node);
      for (const [over, { state }] of peer.links) {
        if (state !== 'alive') this.allWell = false;
        if (state === told.links.get(over)) continue;
        told.links.set(over, state);
        this.effects.push({ kind: 'link-changed', node: peer.node, over, state });
      }
      const { state, proofOfDeath: proof } = peer;
      const heard = state !== 'alive' && this.heardByOthers(peer);
      if (told.heard && !heard && state !== 'alive') {
        this.effects.push({ kind: 'unheard', node: peer.node });
      }
      told.heard = heard;
      if (told.state === state && told.proof === proof) continue;
      told.state = state;
      told.proof = proof;
      this.nodeChanged(peer);
    }
  }

  private nodeChanged({ node, state, proofOfDeath: proof, isDark }: PeerWatch): void {
    this.effects.push({ kind: 'node-changed', node, state, proof, ...(isDark && { isDark }) });
  }

  private heardByOthers(peer: PeerWatch): boolean {
    for (const other of this.peers.values()) {
      if (other !== peer && other.state === 'alive' && other.hears(peer.node, null)) return true;
    }
    return false;
  }

  private earliest(now: Millis): Millis {
    let earliest = Number.POSITIVE_INFINITY;
    for (const { links } of this.peers.values()) {
      for (const link of links.values()) {
        const changeMs = Math.max(link.nextChangeMs, this.holdUntilMs);
        earliest = Math.min(earliest, changeMs, link.nextProbeMs, link.nextResetMs);
      }
    }
    return Math.max(earliest, now);
  }

  private link(node: NodeId, over: Interconnect): LinkWatch | undefined {
    return this.peers.get(node)?.links.get(over);
  }
}
