/**
 * Limits connections whose key is not proven yet. Each costs a place in libp2p, and a key exchange.
 *
 * - Unknown peers share a small number of handshakes in each period. They cannot use up the places.
 * - A member's host has no such limit. Nor has a host from which an admitted key came before, which
 *   covers host names and NAT.
 * - Any host may have only a few handshakes open, and so may all unknown peers together. A new one ends the oldest.
 * - Handshakes take turns, because many key exchanges at once would delay the heartbeats. Unknown peers have their own
 *   queue, or a member's handshake would time out behind theirs on a slow machine.
 * - A handshake gets only a few answers. libp2p would answer any number of offered protocols in one turn of the loop.
 */
import type { MultiaddrConnection } from '@libp2p/interface';
import { assert } from '../../lib/assert.ts';
import type { Millis } from '../../lib/ids.ts';
import { keepNewest } from '../../lib/map.ts';
import { Turns } from '../../linux/turns.ts';

const MOST = { unknownPeers: 40, ofOneUnknownPeer: 20, openOfOneHost: 32, provenHosts: 256 };
/** An honest peer needs three: two for multistream-select, and one for Noise. */
const MOST_ANSWERS = 8;
/** An honest peer sends less than 1 KB. */
const MOST_BYTES = 16_384;

export type Handshake = Pick<MultiaddrConnection, 'status' | 'abort' | 'send'> & {
  /** libp2p's transport calls it for the bytes that arrive. */
  onData?(data: Uint8Array): void;
};

export class HandshakeLimit {
  readonly #periodMs: Millis;
  readonly #isMembersHost: (host: string) => boolean;
  readonly #proven = new Map<string, true>();
  /** With their hosts, oldest first. */
  readonly #open = new Map<Handshake, string>();
  readonly #turns = { known: new Turns(), unknownPeers: new Turns() };
  #period = { untilMs: -Infinity, unknownPeers: [] as string[] };

  constructor(periodMs: Millis, isMembersHost: (host: string) => boolean) {
    this.#periodMs = periodMs;
    this.#isMembersHost = isMembersHost;
  }

  /** False: the caller must end the connection. */
  begin(handshake: Handshake, host: string, now: Millis): boolean {
    const isKnown = this.#isKnown(host);
    if (!isKnown && !this.#countUnknownPeer(host, now)) return false;
    for (const pending of this.#open.keys())
      if (pending.status !== 'open') this.#open.delete(pending);
    const open = [...this.#open.set(handshake, host)];
    const tooMany = [
      ...open.filter(([, from]) => from === host).slice(0, -MOST.openOfOneHost),
      ...(isKnown ? [] : open)
        .filter(([, from]) => !this.#isKnown(from))
        .slice(0, -MOST.unknownPeers),
    ];
    for (const [oldest] of tooMany) oldest.abort(new Error('too many handshakes'));
    this.#pace(handshake, isKnown ? this.#turns.known : this.#turns.unknownPeers);
    this.#limitAnswers(handshake);
    return true;
  }

  /** The handshake has proven an admitted key. */
  proven(handshake: Handshake): void {
    const host = this.#open.get(handshake);
    this.#open.delete(handshake);
    if (host !== undefined) keepNewest(this.#proven.set(host, true), MOST.provenHosts);
  }

  #isKnown(host: string): boolean {
    return this.#proven.has(host) || this.#isMembersHost(host);
  }

  #pace(handshake: Handshake, turns: Turns): void {
    assert(handshake.onData !== undefined, 'libp2p receives through onData');
    const deliver = handshake.onData.bind(handshake);
    const waiting: Uint8Array[] = [];
    const flush = (): void => {
      for (const data of waiting.splice(0)) deliver(data);
    };
    let bytes = 0;
    handshake.onData = (data) => {
      waiting.push(data);
      bytes += data.byteLength;
      if (!this.#open.has(handshake)) flush();
      else if (bytes > MOST_BYTES) handshake.abort(new Error('too long for a handshake'));
      else if (waiting.length === 1) void turns.take().then(flush);
    };
  }

  /** An aborted connection refuses to send, and that ends the negotiation. */
  #limitAnswers(handshake: Handshake): void {
    const send = handshake.send.bind(handshake);
    let answers = 0;
    handshake.send = (data) => {
      if (this.#open.has(handshake) && ++answers > MOST_ANSWERS)
        handshake.abort(new Error('too many offers'));
      return send(data);
    };
  }

  #countUnknownPeer(host: string, now: Millis): boolean {
    if (now >= this.#period.untilMs)
      this.#period = { untilMs: now + this.#periodMs, unknownPeers: [] };
    const { unknownPeers } = this.#period;
    const own = unknownPeers.filter((pending) => pending === host);
    if (unknownPeers.length >= MOST.unknownPeers || own.length >= MOST.ofOneUnknownPeer)
      return false;
    unknownPeers.push(host);
    return true;
  }
}
