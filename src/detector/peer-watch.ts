/** Watches one peer on all interconnects. A node is as alive as its best link. Only its methods change its fields. */
import { assertDefined } from '../lib/assert.ts';
import type { GroupId, Interconnect, Millis, NodeId } from '../lib/ids.ts';
import { GroupStatusReceiver } from './group-status.ts';
import type { Heartbeat, LinkState } from './heartbeat.ts';
import { type LinkOptions, LinkWatch } from './link-watch.ts';
import { PeerClock } from './peer-clock.ts';
import type { LinkView, NodeView } from './view.ts';

/** `said`: the groups about which the peer now says something else. */
export type Hearing = 'stale' | 'new-life' | { readonly reported: readonly GroupId[] };

/** Earlier lives of a daemon whose stragglers may still arrive. */
const REMEMBERED_LIVES = 8;

export class PeerWatch {
  readonly node: NodeId;
  links: ReadonlyMap<Interconnect, LinkWatch> = new Map();
  private readonly options: LinkOptions;
  clock: PeerClock;
  private earlierLives: readonly number[] = [];
  incarnation: number | null = null;
  private newest: Heartbeat | null = null;
  private groups = new GroupStatusReceiver();

  constructor(
    node: NodeId,
    interconnects: readonly Interconnect[],
    options: LinkOptions,
    now: Millis,
  ) {
    this.node = node;
    this.options = options;
    this.clock = new PeerClock(options.heartbeatMs);
    this.watchOnly(interconnects, now);
  }

  /** An interconnect that stays keeps its watch. */
  watchOnly(interconnects: readonly Interconnect[], now: Millis): void {
    this.links = new Map(
      interconnects.map((over) => [over, this.links.get(over) ?? new LinkWatch(this.options, now)]),
    );
  }

  get state(): LinkState {
    let best: LinkState = 'dead';
    for (const { state } of this.links.values()) {
      if (state === 'alive') return state;
      if (state !== 'dead') best = 'suspect';
    }
    return best;
  }

  private get isStarting(): boolean {
    if (this.state === 'alive' || this.proofOfDeath) return false;
    return [...this.links.values()].some(({ wasRefused }) => wasRefused);
  }

  get isDark(): boolean {
    return [...this.links.values()].every(({ darkMs }) => darkMs !== null) && !this.proofOfDeath;
  }

  get proofOfDeath(): boolean {
    for (const { provenDead } of this.links.values()) if (!provenDead) return false;
    return this.links.size > 0;
  }

  /**
   * `stale`: a duplicate, or from an earlier incarnation.
   * Incarnations may arrive out of order, so an earlier one is accepted again when the newer one falls silent.
   */
  heard(over: Interconnect, heartbeat: Heartbeat, now: Millis): Hearing {
    const { incarnation, sequence } = heartbeat;
    if (this.earlierLives.includes(incarnation) && this.state === 'alive') return 'stale';
    const newLife = this.incarnation !== null && this.incarnation !== incarnation;
    if (this.incarnation !== incarnation) this.begin(incarnation);
    if (!assertDefined(this.links.get(over), over).heard(sequence, now)) return 'stale';
    if (this.newest !== null && this.newest.sequence >= sequence) return { reported: [] };
    this.newest = heartbeat;
    const reported = this.groups.hear(heartbeat, now);
    return newLife ? 'new-life' : { reported };
  }

  forgetClock(): void {
    this.clock = new PeerClock(this.options.heartbeatMs);
  }

  hears(node: NodeId, over: Interconnect | null): boolean {
    const pairs = this.newest?.hears ?? [];
    return pairs.some(
      (pair) => pair.node === node && (over === null || pair.interconnect === over),
    );
  }

  /** Since the last sign of life on any interconnect; null: never heard. */
  silentMs(now: Millis): Millis | null {
    const heard = [...this.links.values()].flatMap(({ heardMs }) => heardMs ?? []);
    return heard.length === 0 ? null : now - Math.max(...heard);
  }

  /** As `silentMs`, but the last heartbeat may be much older than a crash. */
  goneMs(now: Millis): Millis | null {
    const silentMs = this.silentMs(now);
    return silentMs === null ? null : Math.min(silentMs, this.ending(now).endedAgoMs ?? Infinity);
  }

  view(self: NodeId, heardByOthers: boolean, now: Millis, only?: readonly GroupId[]): NodeView {
    const links: Record<Interconnect, LinkView> = {};
    for (const [over, link] of this.links) {
      const silentMs = link.heardMs === null ? null : now - link.heardMs;
      links[over] = { state: link.state, silentMs, hearsUs: this.hears(self, over) };
    }
    return {
      node: this.node,
      state: this.state,
      proofOfDeath: this.proofOfDeath,
      ...(this.isDark && { isDark: true }),
      ...(this.isStarting && { isStarting: true }),
      incarnation: this.incarnation,
      links,
      silentMs: this.silentMs(now),
      ...this.ending(now),
      heardByOthers,
      hears: this.newest?.hears,
      ...this.groups.report(now, only),
      lateMs: this.newest?.lateMs ?? 0,
      ...(this.newest?.witnessProblem && { witnessProblem: this.newest.witnessProblem }),
      ...(this.newest?.lapses && { lapses: this.newest.lapses }),
      ...(this.newest?.waits && { waits: this.newest.waits }),
      ...(this.newest?.ownerWaits && { ownerWaits: this.newest.ownerWaits }),
      ...(this.newest?.leftovers && { leftovers: this.newest.leftovers }),
      ...(this.newest?.exposed && { exposed: this.newest.exposed }),
      ...(this.newest?.receivers && { receivers: this.newest.receivers }),
      ...(this.newest?.mirrors && { mirrors: this.newest.mirrors }),
      level: this.newest?.level,
    };
  }

  private ending(now: Millis): Pick<NodeView, 'endedAgoMs'> {
    if (!this.proofOfDeath) return {};
    const hangUpsMs = [...this.links.values()].flatMap(({ hungUpMs }) => hungUpMs ?? []);
    return hangUpsMs.length === 0 ? {} : { endedAgoMs: now - Math.max(...hangUpsMs) };
  }

  private begin(incarnation: number): void {
    if (this.incarnation !== null) {
      const earlier = this.earlierLives.filter((life) => life !== incarnation);
      this.earlierLives = [...earlier, this.incarnation].slice(-REMEMBERED_LIVES);
      for (const link of this.links.values()) link.reborn();
    }
    this.incarnation = incarnation;
    this.newest = null;
    this.groups = new GroupStatusReceiver();
    this.forgetClock();
  }
}
