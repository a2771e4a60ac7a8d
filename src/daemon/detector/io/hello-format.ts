/**
 * The bytes of a hello. One broadcast serves all peers, and has one entry for each:
 *
 *     "HFH1", sender's number (4), round (4), then for each peer: its number (4), "I hear you" (1), tag (16)
 *
 * The tag is an HMAC with the key of that pair (`ping-keys.ts`), because any client can send frames. It also covers the
 * receiver's incarnation, which the frame does not show. Hellos of another cluster on the same network fail that check.
 */
import type { Hello, RunningPeer } from '../../../detector/client-network.ts';
import { type PingKeys, TAG_BYTES } from './ping-keys.ts';

/** `number`: of the member. */
export type Speaker = RunningPeer & { readonly number: number };
export type Circle = {
  readonly self: Speaker;
  readonly peers: readonly Speaker[];
  readonly keys: PingKeys;
};

const MAGIC = Buffer.from('HFH1');
const HEADER_BYTES = 12;
const ENTRY_BYTES = 5 + TAG_BYTES;

export function encodeHello(
  { self, peers, keys }: Circle,
  round: number,
  hears: (peer: Speaker) => boolean,
): Uint8Array {
  const header = Buffer.alloc(HEADER_BYTES);
  header.set(MAGIC);
  header.writeUInt32BE(self.number, 4);
  header.writeUInt32BE(round, 8);
  const entries = peers.map((peer) => {
    const isHeard = hears(peer);
    const entry = Buffer.alloc(ENTRY_BYTES);
    entry.writeUInt32BE(peer.number);
    entry.writeUInt8(Number(isHeard), 4);
    entry.set(keys.helloTag(peer.incarnation, fieldsOf(peer, round, isHeard)) ?? [], 5);
    return entry;
  });
  return Buffer.concat([header, ...entries]);
}

/** Null: no running peer has made these bytes for this daemon. */
export function decodeHello({ self, peers, keys }: Circle, payload: Uint8Array): Hello | null {
  const bytes = Buffer.from(payload);
  if (bytes.length < HEADER_BYTES || !bytes.subarray(0, MAGIC.length).equals(MAGIC)) return null;
  const sender = peers.find(({ number }) => number === bytes.readUInt32BE(4));
  if (sender === undefined) return null;
  const round = bytes.readUInt32BE(8);
  for (let at = HEADER_BYTES; at + ENTRY_BYTES <= bytes.length; at += ENTRY_BYTES) {
    if (bytes.readUInt32BE(at) !== self.number) continue;
    const hearsUs = bytes[at + 4] === 1;
    const tag = bytes.subarray(at + 5, at + ENTRY_BYTES);
    const fields = fieldsOf(self, round, hearsUs);
    if (!keys.isAuthenticHello(sender.incarnation, fields, tag)) return null;
    return { from: sender.node, round, hearsUs };
  }
  return null;
}

function fieldsOf(receiver: Speaker, round: number, isHeard: boolean): string {
  return `${receiver.incarnation} ${round} ${isHeard}`;
}
