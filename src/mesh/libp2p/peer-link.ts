/**
 * Keeps one link open to one peer over one interconnect. The node with the smaller peer id dials. While
 * there is no link, the other node probes the port, so both learn at once when the peer's daemon is gone.
 *
 * Two attempts never begin within `redialMs`. So a link that lived longer is redialled at once, and a peer
 * that keeps hanging up is not flooded.
 */
import type { Connection, Stream } from '@libp2p/interface';
import type { Clock } from '../../lib/clock.ts';
import type { Millis } from '../../lib/ids.ts';
import type { ConnectionState, Greeting, ProbeResult } from '../mesh.ts';
import { abortConnection } from './end-connection.ts';
import { Link, type LinkOptions, type StreamKind } from './link.ts';
import { isRefusal } from './tcp-probe.ts';

/** Connections of one peer that may be waiting for their greeting; more, and the oldest goes. */
const MAX_CANDIDATES = 4;
/**
 * A healthy peer dials long before this. The probes must not use up what `handshake-limit.ts` allows an unknown peer.
 */
const PROBES_BEFORE_ASKING = 15;

export type PeerLinkOptions = {
  readonly clock: Clock;
  readonly redialMs: Millis;
  readonly connectTimeoutMs: Millis;
  /** From the first SYN to the open link. */
  readonly handshakeTimeoutMs: Millis;
  /** Whether this side has the smaller peer id. */
  readonly dials: boolean;
  readonly link: LinkOptions;
  readonly dial: (signal: AbortSignal) => Promise<Connection>;
  readonly openStream: (
    connection: Connection,
    kind: StreamKind,
    signal: AbortSignal,
  ) => Promise<Stream>;
  readonly probe: (signal: AbortSignal) => Promise<ProbeResult>;
  /** Called on each change. The initial state is `closed`. */
  readonly onState: (state: ConnectionState) => void;
};

export class PeerLink {
  readonly #options: PeerLinkOptions;
  readonly #stopping = new AbortController();
  readonly #candidates = new Map<string, Link>();
  #current: Link | null = null;
  #state: ConnectionState = 'closed';
  /** How many links were opened: tells a probe that its answer is older than the state. */
  #openings = 0;
  /** Probes in a row that found the peer listening, although it did not dial. */
  #ignored = 0;
  #asking = false;
  #release: string | null = null;
  #refusal = { code: '', untilMs: -Infinity };
  #loop: Promise<void> = Promise.resolve();

  constructor(options: PeerLinkOptions) {
    this.#options = options;
  }

  get state(): ConnectionState {
    return this.#state;
  }

  /** The incarnation of the peer, while the link is open. */
  get linkedTo(): number | undefined {
    return this.#current?.incarnation;
  }

  get greeting(): Greeting {
    const isRefused = this.#state === 'closed' && this.#options.clock.now() < this.#refusal.untilMs;
    return { release: this.#release, refused: isRefused ? this.#refusal.code : null };
  }

  noteRelease(release: string | undefined): void {
    // A terminal prints this text.
    this.#release = release?.replace(/[^\w.+~-]/g, '?') ?? null;
    this.#refusal.untilMs = -Infinity;
  }

  /** Each attempt to connect repeats a refusal. So the note expires soon after the peer is gone. */
  noteRefusal(code: string): void {
    const { clock, redialMs, connectTimeoutMs } = this.#options;
    this.#refusal = { code, untilMs: clock.now() + 2 * (redialMs + connectTimeoutMs) };
  }

  start(afterMs: Millis = 0): void {
    const attempt = this.#options.dials ? () => this.#dial() : () => this.#watch();
    this.#loop = this.#repeat(attempt, afterMs);
  }

  /** Reports no more changes. Resolves when the endpoint has closed the open link. */
  async stop(): Promise<void> {
    this.#stopping.abort();
    for (const link of this.#candidates.values()) link.abort('stopping');
    await this.#loop;
  }

  /** As `stop`, for a peer that was cut off: nothing leaves any more. */
  async cutOff(): Promise<void> {
    this.#current?.abort('not a member');
    await this.stop();
  }

  send(kind: StreamKind, frame: Uint8Array): void {
    this.#current?.send(kind, frame);
  }

  reset(): void {
    this.#current?.abort('reset');
  }

  probe(signal: AbortSignal): Promise<ProbeResult> {
    return this.#options.probe(signal);
  }

  /** A connection that the peer opened. */
  accept(connection: Connection): void {
    if (this.#options.dials || this.#stopping.signal.aborted) {
      abortConnection(connection, 'not expected');
      return;
    }
    const [oldest] = this.#candidates.values();
    if (this.#candidates.size >= MAX_CANDIDATES) oldest?.abort('replaced');
    const link = this.#prepare(connection);
    this.#openWithin(link, AbortSignal.timeout(this.#options.handshakeTimeoutMs));
  }

  attach(kind: StreamKind, stream: Stream, connection: Connection): void {
    const link = this.#candidates.get(connection.id);
    if (link === undefined) stream.abort(new Error('not expected'));
    else link.attach(kind, stream);
  }

  #prepare(connection: Connection): Link {
    const link = new Link(connection, this.#options.link);
    this.#candidates.set(link.id, link);
    void link.closed.then(() => this.#onClosed(link));
    void link.opened.then(() => this.#onOpened(link));
    return link;
  }

  #handshakeSignal(): AbortSignal {
    const late = AbortSignal.timeout(this.#options.handshakeTimeoutMs);
    return AbortSignal.any([this.#stopping.signal, late]);
  }

  #openWithin(link: Link, deadline: AbortSignal): void {
    const late = (): void => link.abort('no greeting in time');
    if (deadline.aborted) late();
    deadline.addEventListener('abort', late, { once: true });
    void Promise.race([link.opened, link.closed]).then(() =>
      deadline.removeEventListener('abort', late),
    );
  }

  /** The newest link counts: the peer would not dial if it thought that the old one lived. */
  #onOpened(link: Link): void {
    if (!this.#candidates.delete(link.id) || this.#stopping.signal.aborted) return;
    const previous = this.#current;
    this.#current = link;
    this.#openings += 1;
    if (previous !== null) {
      previous.abort('replaced');
      this.#become('closed');
    }
    this.#become('open');
  }

  #onClosed(link: Link): void {
    this.#candidates.delete(link.id);
    if (this.#current !== link) return;
    this.#current = null;
    this.#become('closed');
  }

  #become(state: ConnectionState): void {
    if (this.#state === state || this.#stopping.signal.aborted) return;
    this.#state = state;
    this.#options.onState(state);
  }

  async #repeat(attempt: () => Promise<void>, afterMs: Millis): Promise<void> {
    const { clock } = this.#options;
    const signal = this.#stopping.signal;
    if (afterMs > 0) await clock.after(afterMs, signal).catch(() => {});
    while (!signal.aborted) {
      const beganMs = clock.now();
      await attempt();
      const pauseMs = beganMs + this.#options.redialMs - clock.now();
      // Rejects when the loop is stopped, which is what the condition looks at.
      if (pauseMs > 0) await clock.after(pauseMs, signal).catch(() => {});
    }
  }

  /** One dial, and the whole life of the link that came of it. Never rejects. */
  async #dial(): Promise<void> {
    const signal = this.#handshakeSignal();
    let connection: Connection;
    try {
      connection = await this.#options.dial(signal);
    } catch (error) {
      this.#become(isRefusal(error) ? 'refused' : 'closed');
      return;
    }
    const link = this.#prepare(connection);
    this.#openWithin(link, signal);
    try {
      await this.#openStreams(link, connection, signal);
    } catch {
      // The peer hung up or was silent; the next attempt will tell.
      link.abort('could not be opened');
    }
    await link.closed;
    // The dial got through, so a process listens there.
    if (this.#state === 'refused') this.#become('closed');
  }

  async #openStreams(link: Link, connection: Connection, signal: AbortSignal): Promise<void> {
    const { openStream } = this.#options;
    link.attach('raft', await openStream(connection, 'raft', signal));
    await Promise.race([link.greeted, link.closed]);
    const kinds = ['heartbeat', 'snapshot'] as const;
    await Promise.all(
      kinds.map(async (kind) => link.attach(kind, await openStream(connection, kind, signal))),
    );
  }

  /** While there is no link: is there a process? Never rejects. */
  async #watch(): Promise<void> {
    const { probe } = this.#options;
    if (this.#current !== null) await this.#current.closed;
    const openings = this.#openings;
    const result = await probe(this.#stopping.signal);
    if (this.#current !== null || this.#openings !== openings) return;
    this.#become(result === 'refused' ? 'refused' : 'closed');
    this.#ignored = result === 'connected' ? this.#ignored + 1 : 0;
    if (this.#ignored >= PROBES_BEFORE_ASKING) {
      this.#ignored = 0;
      void this.#ask();
    }
  }

  /**
   * The peer listens but does not dial, perhaps because this node was removed. Only a dial gets that answer.
   * A peer that still counts this node as a member refuses the dial. Never rejects.
   */
  async #ask(): Promise<void> {
    if (this.#asking) return;
    this.#asking = true;
    const { dial, openStream } = this.#options;
    const signal = this.#handshakeSignal();
    try {
      const connection = await dial(signal);
      const link = new Link(connection, this.#options.link);
      this.#openWithin(link, signal);
      link.attach('raft', await openStream(connection, 'raft', signal));
      await Promise.race([link.greeted, link.closed]);
      link.abort('asked');
    } catch {
      // The next probe reports the state of the peer.
    } finally {
      this.#asking = false;
    }
  }
}
