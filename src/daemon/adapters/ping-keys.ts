/**
 * Authenticates the pings of the pulse, because one marked ping ends a lease, and any user can send pings.
 *
 * A daemon draws one random key for each peer, and sends it in each heartbeat to that peer, through the encrypted mesh.
 * Its pings to that peer carry a *tag*, an HMAC of all their fields. The keys never reach the driver, so no trace, log
 * or answer can show them.
 *
 * A daemon of 0.1.0 sends no key, and ignores a ping with a tag. So two daemons use tags exactly if both send keys.
 * Each learns that from the heartbeat that names the other's incarnation. So they agree from their first ping on, and
 * never change the form while they run.
 *
 * Reference: src/detector/README.md, "Failure detection"; RFC 2104.
 */
import { createHmac, timingSafeEqual } from 'node:crypto';
import type { Heartbeat } from '../../detector/heartbeat.ts';
import type { Ping, PulsePacket } from '../../detector/pulse.ts';
import type { NodeId } from '../../lib/ids.ts';
import { getOrInsert, keepNewest } from '../../lib/map.ts';
import type { Tagged } from '../world.ts';

export const TAG_BYTES = 16;
const NO_TAG = new Uint8Array(0);
/** For each node. A late heartbeat of an earlier daemon must not displace the key of the present one. */
const REMEMBERED_DAEMONS = 16;

/** How this daemon and one daemon of a peer ping each other. */
type Form =
  | { readonly kind: 'untagged' }
  | { readonly kind: 'tagged'; readonly ownKey: string; readonly peersKey: string };

export class PingKeys {
  readonly #newSecret: () => string;
  readonly #ownKeys = new Map<NodeId, string>();
  /** By node and incarnation. */
  readonly #forms = new Map<NodeId, Map<number, Form>>();

  constructor(newSecret: () => string) {
    this.#newSecret = newSecret;
  }

  /** The heartbeat as it goes to this one peer. */
  withKey(heartbeat: Heartbeat, to: NodeId): Heartbeat {
    return { ...heartbeat, pingKey: this.#ownKeyFor(to) };
  }

  /** Stores the key of a peer's heartbeat, and returns the heartbeat without it. */
  takeKey({ pingKey, ...heartbeat }: Heartbeat): Heartbeat {
    const { from, incarnation } = heartbeat;
    const form: Form =
      pingKey === undefined
        ? { kind: 'untagged' }
        : { kind: 'tagged', ownKey: this.#ownKeyFor(from), peersKey: pingKey };
    const forms = getOrInsert(this.#forms, from, () => new Map<number, Form>());
    keepNewest(forms.set(incarnation, form), REMEMBERED_DAEMONS);
    return heartbeat;
  }

  /** The ping as it goes on the wire. */
  tagged(ping: Ping): Tagged<Ping> {
    const form = this.#formOf(ping.to);
    return { ...ping, tag: form?.kind === 'tagged' ? tagOf(ping, form.ownKey) : NO_TAG };
  }

  /** Whether a peer has made this ping, or this daemon the ping of this echo. The packet may still be a replay. */
  isAuthentic(packet: Tagged<PulsePacket>): boolean {
    const form = this.#formOf(packet.isEcho ? packet.to : packet.from);
    if (form === undefined) return false;
    if (form.kind === 'untagged') return true;
    if (packet.tag.length !== TAG_BYTES) return false;
    return timingSafeEqual(packet.tag, tagOf(packet, packet.isEcho ? form.ownKey : form.peersKey));
  }

  /** The tag of a hello to this daemon (`hello-format.ts`). Null: it has sent no key. */
  helloTag(to: number, fields: string): Uint8Array | null {
    const form = this.#formOf(to);
    return form?.kind === 'tagged' ? hmac(`hello ${fields}`, form.ownKey) : null;
  }

  isAuthenticHello(from: number, fields: string, tag: Uint8Array): boolean {
    const form = this.#formOf(from);
    if (form?.kind !== 'tagged' || tag.length !== TAG_BYTES) return false;
    return timingSafeEqual(tag, hmac(`hello ${fields}`, form.peersKey));
  }

  /** A daemon of 0.1.0 has none. */
  hasKeyOf(incarnation: number): boolean {
    return this.#formOf(incarnation)?.kind === 'tagged';
  }

  #ownKeyFor(node: NodeId): string {
    return getOrInsert(this.#ownKeys, node, this.#newSecret);
  }

  #formOf(incarnation: number): Form | undefined {
    for (const forms of this.#forms.values()) {
      if (forms.has(incarnation)) return forms.get(incarnation);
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
