/**
 * Watches one interconnect to one peer. Only its own methods change its fields.
 *
 * A link is alive for `timeoutMs` after its last heartbeat. The timeout follows the arrival jitter as TCP's
 * retransmission timer does (RFC 6298 §2), within [D, 2D]. Delays of the local event loop are not silence.
 */
import type { Millis } from '../lib/ids.ts';
import type { LinkState } from './heartbeat.ts';

export type LinkOptions = { readonly heartbeatMs: Millis; readonly detectionMs: Millis };

/** RFC 6298 §2.3: weights of a new sample for the mean and for the deviation. */
const MEAN_WEIGHT = 1 / 8;
const DEVIATION_WEIGHT = 1 / 4;
/** Missed heartbeats that jitter is added to. */
const MISSES = 2;
/** The part of a heartbeat interval that lies between two probes at least. */
const SOON = 16;
/** Probes for one silence; an answer that does not come by then says nothing more. */
const MAX_PROBES = 5;

export class LinkWatch {
  private readonly options: LinkOptions;
  /** Never heard yet: not known to live, and not yet confirmed dead. */
  state: LinkState = 'suspect';
  heardMs: Millis | null = null;
  /** Silence is counted from here: the last heartbeat, or the beginning of the watch. */
  private sinceMs: Millis;
  private suspectedMs: Millis;
  /** Own lateness since `sinceMs`. */
  private creditMs: Millis = 0;
  private sequence = -1;
  private meanMs: Millis;
  private deviationMs: Millis = 0;
  connected = false;
  private openedMs: Millis = Number.NEGATIVE_INFINITY;
  private isRefused = false;
  /** The host has refused a connection since the last heartbeat, so it was running then. */
  wasRefused = false;
  private resetAsked = false;
  private probes = 0;
  private probeAtMs: Millis;
  /** When a connection was closed that we had not asked to be reset; null: heard since then, or never. */
  private closedMs: Millis | null = null;

  constructor(options: LinkOptions, now: Millis) {
    this.options = options;
    this.sinceMs = now;
    this.suspectedMs = now;
    this.meanMs = options.heartbeatMs;
    this.probeAtMs = now + options.detectionMs;
  }

  /** No connection, and the host says that no daemon listens. */
  get provenDead(): boolean {
    return !this.connected && this.isRefused;
  }

  /** Since when there has been a connection; Infinity when there is none. */
  get connectedSinceMs(): Millis {
    return this.connected ? this.openedMs : Number.POSITIVE_INFINITY;
  }

  /** When there was a sign of life last: a heartbeat, or a connection that opened. */
  get signMs(): Millis {
    return Math.max(this.openedMs, this.heardMs ?? Number.NEGATIVE_INFINITY);
  }

  silentMs(now: Millis): Millis {
    return now - this.sinceMs;
  }

  /** How long this link may be silent now. */
  get timeoutMs(): Millis {
    const { heartbeatMs, detectionMs } = this.options;
    const patience = MISSES * heartbeatMs + this.meanMs + 4 * this.deviationMs;
    return Math.min(Math.max(patience, detectionMs), 2 * detectionMs);
  }

  /** Any state -> alive. False: a copy or a straggler that says nothing new. */
  heard(sequence: number, now: Millis): boolean {
    if (sequence <= this.sequence) return false;
    if (this.state === 'alive') this.learn(now - this.sinceMs - this.creditMs);
    this.sequence = sequence;
    this.heardMs = now;
    this.sinceMs = now;
    this.creditMs = 0;
    this.state = 'alive';
    this.isRefused = false;
    this.wasRefused = false;
    this.resetAsked = false;
    this.probes = 0;
    this.closedMs = null;
    return true;
  }

  /** Another daemon speaks there now: nothing that was learnt about the old one holds. */
  reborn(): void {
    this.sequence = -1;
    this.meanMs = this.options.heartbeatMs;
    this.deviationMs = 0;
  }

  opened(now: Millis): void {
    this.connected = true;
    this.openedMs = now;
    this.isRefused = false;
  }

  /** alive -> suspect: at once, since nothing can arrive any more; a redial may bring it back. */
  closed(now: Millis): void {
    if (this.connected && !this.resetAsked) this.closedMs = now;
    this.connected = false;
    if (this.state === 'alive') this.suspect(now);
  }

  /** suspect -> dead: the host is there and the daemon is not. */
  refused(now: Millis, connectionGone: boolean): void {
    if (connectionGone) this.closed(now);
    this.isRefused = true;
    this.wasRefused = true;
    if (!this.connected) this.state = 'dead';
  }

  /**
   * An accepted probe proves nothing, since a frozen process accepts too. A dying process closes its connections
   * before its listening socket. So after a close, the next probe comes soon, with a doubling pause.
   */
  accepted(now: Millis): void {
    this.isRefused = false;
    if (this.closedMs === null) return;
    const pauseMs = Math.max(now - this.closedMs, this.options.heartbeatMs / SOON);
    this.probeAtMs = Math.min(this.probeAtMs, now + pauseMs);
  }

  late(byMs: Millis): void {
    this.creditMs += byMs;
  }

  /** One transition at most: alive -> suspect, or suspect -> dead one heartbeat interval later. */
  tick(now: Millis): void {
    if (now < this.nextChangeMs) return;
    if (this.state === 'alive') this.suspect(now);
    else if (this.state === 'suspect') this.state = 'dead';
  }

  /** When `tick` would change the state; Infinity when only events can. */
  get nextChangeMs(): Millis {
    const deadline = this.sinceMs + this.creditMs + this.timeoutMs;
    if (this.state === 'alive') return deadline;
    if (this.state === 'dead') return Number.POSITIVE_INFINITY;
    return Math.max(deadline, this.suspectedMs) + this.options.heartbeatMs;
  }

  /** Once for each silence: a connection that carries nothing is not worth keeping; a new one may. */
  takeReset(now: Millis): boolean {
    if (now < this.nextResetMs) return false;
    this.resetAsked = true;
    return true;
  }

  get nextResetMs(): Millis {
    const wanted = this.state !== 'alive' && this.connected && !this.resetAsked;
    return wanted ? this.openedMs + this.timeoutMs : Number.POSITIVE_INFINITY;
  }

  /** A few times for each silence, one heartbeat interval apart. */
  takeProbe(now: Millis): boolean {
    if (now < this.nextProbeMs) return false;
    this.probes += 1;
    this.probeAtMs = now + this.options.heartbeatMs;
    return true;
  }

  get nextProbeMs(): Millis {
    const wanted = this.state !== 'alive' && !this.isRefused && this.probes < MAX_PROBES;
    return wanted ? this.probeAtMs : Number.POSITIVE_INFINITY;
  }

  private suspect(now: Millis): void {
    this.state = 'suspect';
    this.suspectedMs = now;
    this.probeAtMs = now;
  }

  private learn(gapMs: Millis): void {
    const gap = Math.min(Math.max(0, gapMs), 2 * this.options.detectionMs);
    const error = Math.abs(gap - this.meanMs);
    this.deviationMs += DEVIATION_WEIGHT * (error - this.deviationMs);
    this.meanMs += MEAN_WEIGHT * (gap - this.meanMs);
  }
}
