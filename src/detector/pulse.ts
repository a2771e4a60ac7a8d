/**
 * The pulse asks the kernel of each peer whether its machine runs. No process of the peer takes part in the answer.
 *
 * Time is counted in planned *ticks*, ten in one `detection`. So a pause of this process is no silence of a peer.
 * A peer is `lost` ten ticks after its last answered ping left. It is `dark` ten ticks after its last packet came,
 * be it an echo or its own ping. So a node has always lost its peer before that peer finds it dark.
 *
 * A machine that was paused has not counted. So the pings to a dark peer carry a *mark*, until its kernel has one.
 *
 * The caller passes only authentic packets (`daemon/detector/io/ping-keys.ts`), but they may be replayed.
 *
 * Reference: src/detector/README.md, "Failure detection"; RFC 9747 (BFD's echo).
 */
import type { Millis, NodeId } from '../lib/ids.ts';

/** `from` and `to` are incarnations, which are no secret. An echo repeats all fields. */
export type Ping = {
  readonly from: number;
  readonly to: number;
  readonly tick: number;
  /** The index of the receiver's address. */
  readonly link: number;
  /** The tick of the receiver's last ping before it became dark. 0: no mark. */
  readonly mark: number;
};
export type PulsePacket = Ping & { readonly isEcho: boolean };

export type PulsePeer = {
  readonly node: NodeId;
  readonly incarnation: number;
  readonly addresses: readonly string[];
};

/** `late`: no ping was answered for most of a `detection`. A peer begins as `lost`. */
export type PulseLevel = 'answers' | 'late' | 'lost' | 'dark';

export type PulseEvent =
  | { readonly kind: 'peers'; readonly peers: readonly PulsePeer[] }
  | { readonly kind: 'packet'; readonly packet: PulsePacket }
  /** `ticksAhead` have passed. `isLate`: this process has stalled. `beatTicks` is from `beatTicksOf`. */
  | { readonly kind: 'tick'; readonly isLate: boolean; readonly beatTicks: number };

export type PulseEffect =
  | { readonly kind: 'ping'; readonly address: string; readonly ping: Ping }
  | (Omit<PulsePeer, 'addresses'> & { readonly kind: 'pulse'; readonly level: PulseLevel })
  /** The peer has found this node dark, while this node missed nothing. */
  | { readonly kind: 'marked'; readonly node: NodeId };

export const TICKS_IN_A_DETECTION = 10;
const LONGEST_BEAT_TICKS = 4;
/** More pings would cost an idle node too much. */
const WANTED_BEAT_MS: Millis = 40;
const LATE_TICKS = 8;
/** A peer that stays silent for this long is asked only at each beat again. */
const HURRIED_TICKS = 600;

/**
 * The *beat* is the time between two pings to a peer that answers. Any other peer is asked at each tick, on all its
 * addresses. A dead peer is dark after one `detection` and at most one beat.
 */
export function beatTicksOf(detectionMs: Millis): number {
  const wanted = Math.floor((WANTED_BEAT_MS * TICKS_IN_A_DETECTION) / detectionMs);
  return Math.max(1, Math.min(LONGEST_BEAT_TICKS, wanted));
}

/** How long ago a peer that becomes dark now has given its last sign of life, at most. */
export function silenceUntilDarkMs(detectionMs: Millis): Millis {
  return detectionMs * (1 + beatTicksOf(detectionMs) / TICKS_IN_A_DETECTION);
}

type Watch = {
  peer: PulsePeer;
  level: PulseLevel;
  /** The link and the tick of the newest ping that was answered. */
  link: number;
  answered: number;
  /** The last tick with a packet of the peer, and the last one at which the peer was lost. */
  heard: number;
  lost: number;
  /** The peer's own tick in its newest ping. 0: it has sent none, so it is never dark. */
  peersTick: number;
  mark: number;
};

const UNHEARD = { link: 0, answered: -Infinity, heard: 0, lost: 0, peersTick: 0, mark: 0 };

export class Pulse {
  /** Until the next `tick`. */
  ticksAhead = 1;
  readonly #incarnation: number;
  readonly #effects: PulseEffect[] = [];
  /** By incarnation. */
  #watches = new Map<number, Watch>();
  #tick = 0;
  #hurriesUntil = 0;

  constructor(incarnation: number) {
    this.#incarnation = incarnation;
  }

  step(event: PulseEvent): readonly PulseEffect[] {
    if (event.kind === 'packet') this.#read(event.packet);
    else if (event.kind === 'tick') this.#advance(event);
    else
      this.#watches = new Map(event.peers.map((peer) => [peer.incarnation, this.#watchOf(peer)]));
    return this.#effects.splice(0);
  }

  #watchOf(peer: PulsePeer): Watch {
    return { ...UNHEARD, level: 'lost', ...this.#watches.get(peer.incarnation), peer };
  }

  #read({ isEcho, from, to, tick, link, mark }: PulsePacket): void {
    const watch = this.#watches.get(isEcho ? to : from);
    if (watch === undefined || (isEcho ? from : to) !== this.#incarnation) return;
    // An older ping cannot keep its sender from losing this node, so a replay need not delay the darkness.
    const newestTick = isEcho ? watch.answered : watch.peersTick;
    if (tick > newestTick) this.#hear(watch);
    if (isEcho) {
      if (mark === watch.mark) watch.mark = 0;
      if (tick > watch.answered && tick <= this.#tick)
        Object.assign(watch, { answered: tick, link });
      return;
    }
    watch.peersTick = Math.max(watch.peersTick, tick);
    if (mark <= watch.lost || mark > this.#tick) return;
    watch.lost = mark;
    this.#effects.push({ kind: 'marked', node: watch.peer.node });
  }

  #hear(watch: Watch): void {
    watch.heard = this.#tick + this.ticksAhead;
    if (watch.level === 'dark') this.#enter(watch, 'lost');
  }

  #advance({ isLate, beatTicks }: Extract<PulseEvent, { kind: 'tick' }>): void {
    this.#tick += this.ticksAhead;
    const tick = this.#tick;
    if (isLate) this.#hurriesUntil = tick + beatTicks;
    this.ticksAhead = tick < this.#hurriesUntil ? 1 : beatTicks - (tick % beatTicks);
    for (const watch of this.#watches.values()) {
      this.#judge(watch);
      const silence = tick - watch.answered;
      if (silence > beatTicks && silence < HURRIED_TICKS) this.ticksAhead = 1;
      if (watch.level !== 'answers' || tick % beatTicks === 0) this.#ask(watch);
    }
  }

  #judge(watch: Watch): void {
    const silence = this.#tick - watch.answered;
    if (silence < TICKS_IN_A_DETECTION) {
      this.#enter(watch, silence < LATE_TICKS ? 'answers' : 'late');
      return;
    }
    // The ping of this tick may be answered, so a mark with this tick is about a later silence.
    watch.lost = Math.max(watch.lost, this.#tick - 1);
    const isDark = watch.peersTick > 0 && this.#tick - watch.heard >= TICKS_IN_A_DETECTION;
    if (isDark) watch.mark = watch.peersTick;
    this.#enter(watch, isDark ? 'dark' : 'lost');
  }

  #enter(watch: Watch, level: PulseLevel): void {
    if (level === watch.level) return;
    watch.level = level;
    const { node, incarnation } = watch.peer;
    this.#effects.push({ kind: 'pulse', node, incarnation, level });
  }

  #ask({ peer, level, link: best, mark }: Watch): void {
    for (const [link, address] of peer.addresses.entries()) {
      if (level === 'answers' && link !== best) continue;
      const ping = { from: this.#incarnation, to: peer.incarnation, tick: this.#tick, link, mark };
      this.#effects.push({ kind: 'ping', address, ping });
    }
  }
}
