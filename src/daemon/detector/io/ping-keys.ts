/**
 * Authenticates the pings of the pulse, because one marked ping ends a lease, and any user can send pings.
 *
 * A daemon draws one random key for each peer, and sends it in each heartbeat to that peer, through the encrypted mesh.
 * Its pings to that peer carry a *tag*, an HMAC of all their fields. The keys never reach the driver, so no trace, log
 * or answer can show them.
 *
 * The key comes with the heartbeat that names the peer's incarnation, so both daemons have it before their first ping.
 *
 * Reference: src/detector/README.md, "Failure detection"; RFC 2104.
 */
import { createHmac, timingSafeEqual } from 'node:crypto';
import type { Heartbeat } from '../../../detector/heartbeat.ts';
import type { Ping, PulsePacket } from '../../../detector/pulse.ts';
import type { NodeId } from '../../../lib/ids.ts';
import { keepNewest } from '../../../lib/map.ts';
import type { Tagged } from '../../world.ts';

export const TAG_BYTES = 16;
/** For each node. A late heartbeat of an earlier daemon must not displace the key of the present one. */
const REMEMBERED_DAEMONS = 16;

/** The keys with which this daemon and one daemon of a peer ping each other. */
type KeyPair = { readonly ownKey: string; readonly peersKey: string };

export class PingKeys {
  readonly #newSecret: () => string;
  readonly #ownKeys = new Map<NodeId, string>();
  /** By node and incarnation. */
  readonly #pairs = new Map<NodeId, Map<number, KeyPair>>();

  constructor(newSecret: () => string) {
    this.#newSecret = newSecret;
  }

  /** The heartbeat as it goes to this one peer. */
  withKey(heartbeat: Heartbeat, to: NodeId): Heartbeat {
    return { ...heartbeat, pingKey: this.#ownKeyFor(to) };
  }

  /** Stores the key of a peer's heartbeat, and returns the heartbeat without it. */
  takeKey({ pingKey, ...heartbeat }: Heartbeat): Heartbeat {
    if (pingKey === undefined) return heartbeat;
    const { from, incarnation } = heartbeat;
    const pairs = this.#pairs.getOrInsertComputed(from, () => new Map<number, KeyPair>());
    pairs.set(incarnation, { ownKey: this.#ownKeyFor(from), peersKey: pingKey });
    keepNewest(pairs, REMEMBERED_DAEMONS);
    return heartbeat;
  }

  /** The ping as it goes on the wire. Null: its receiver has sent no key. */
  tagged(ping: Ping): Tagged<Ping> | null {
    const pair = this.#pairWith(ping.to);
    return pair === undefined ? null : { ...ping, tag: tagOf(ping, pair.ownKey) };
  }

  /** Whether a peer has made this ping, or this daemon the ping of this echo. The packet may still be a replay. */
  isAuthentic(packet: Tagged<PulsePacket>): boolean {
    const pair = this.#pairWith(packet.isEcho ? packet.to : packet.from);
    if (pair === undefined || packet.tag.length !== TAG_BYTES) return false;
    return timingSafeEqual(packet.tag, tagOf(packet, packet.isEcho ? pair.ownKey : pair.peersKey));
  }

  /** The tag of a hello to this daemon (`hello-format.ts`). Null: it has sent no key. */
  helloTag(to: number, fields: string): Uint8Array | null {
    const pair = this.#pairWith(to);
    return pair === undefined ? null : hmac(`hello ${fields}`, pair.ownKey);
  }

  isAuthenticHello(from: number, fields: string, tag: Uint8Array): boolean {
    const pair = this.#pairWith(from);
    if (pair === undefined || tag.length !== TAG_BYTES) return false;
    return timingSafeEqual(tag, hmac(`hello ${fields}`, pair.peersKey));
  }

  #ownKeyFor(node: NodeId): string {
    return this.#ownKeys.getOrInsertComputed(node, () => this.#newSecret());
  }

  #pairWith(incarnation: number): KeyPair | undefined {
    for (const pairs of this.#pairs.values()) {
      if (pairs.has(incarnation)) return pairs.get(incarnation);
    }
    return undefined;
  }
}

function tagOf({ from, to, tick, link, mark }: Ping, key: string): Uint8Array {
  return hmac(`${from} ${to} ${tick} ${link} ${mark}`, key);
}

function hmac(fields: string, key: string): Uint8Array {
  return createHmac('sha256', key).update(fields).digest().subarray(0, TAG_BYTES);
}
