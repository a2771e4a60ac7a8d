/**
 * Watches one interconnect to one peer. Only its own methods change its fields.
 *
 * A link is alive for `silenceMs` after its last heartbeat. Delays of the local event loop are not silence.
 */
import type { Millis } from '../lib/ids.ts';
import type { LinkState } from './heartbeat.ts';

export type LinkOptions = { readonly heartbeatMs: Millis; readonly silenceMs: Millis };

const LEAST_PROBE_PAUSE_MS: Millis = 3;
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
  /** When the pulse found the peer dark. Null: it was heard since, or was never dark. */
  darkMs: Millis | null = null;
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

  /** When the peer closed the connection of this link while it was alive; null: heard since then, or never. */
  hungUpMs: Millis | null = null;

  constructor(options: LinkOptions, now: Millis) {
    this.options = options;
    this.sinceMs = now;
    this.suspectedMs = now;
    this.probeAtMs = now + options.silenceMs;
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

  /** Any state -> alive. False: a copy or a straggler that says nothing new. */
  heard(sequence: number, now: Millis): boolean {
    if (sequence <= this.sequence) return false;
    this.darkMs = null;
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
    this.hungUpMs = null;
    return true;
  }

  /** Another daemon speaks there now: nothing that was learnt about the old one holds. */
  reborn(): void {
    this.sequence = -1;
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
    if (this.state !== 'alive') return;
    this.hungUpMs = now;
    this.suspect(now);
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
    const pauseMs = Math.max(now - this.closedMs, LEAST_PROBE_PAUSE_MS);
    this.probeAtMs = Math.min(this.probeAtMs, now + pauseMs);
  }

  /** Any state -> dead. The last sign of life of a living link was an echo. */
  darken(silentMs: Millis, now: Millis): void {
    if (this.state === 'alive') this.heardMs = now - silentMs;
    this.darkMs = now;
    this.state = 'dead';
    this.probes = MAX_PROBES;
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
    const deadline = this.sinceMs + this.creditMs + this.options.silenceMs;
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
    if (!wanted) return Number.POSITIVE_INFINITY;
    // A short cut needs no new handshake, and a takeover needs the CPU.
    if (this.darkMs !== null && this.openedMs <= this.darkMs)
      return this.darkMs + this.options.heartbeatMs;
    return this.openedMs + this.options.silenceMs;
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
}
