/**
 * Decides which links a frame takes, and which copy of it counts.
 *
 * A frame goes over every live interconnect and the first copy wins, so a lost interconnect costs no frame.
 * Two members without a link reach each other through the other members, by one hop. Without that, Raft
 * could not elect a leader in some partial partitions (src/mesh/README.md, "Routes").
 *
 * The router is pure. It does not look at the meaning of a message.
 */
import type { Interconnect, NodeId } from '../../lib/ids.ts';
import type { ProblemCode } from '../../lib/problems.ts';
import type { Signer } from '../mesh.ts';
import {
  type Carried,
  type Envelope,
  type FrameCodec,
  MAX_FRAME_BYTES,
  MSGPACK,
  signedPart,
  signFrame,
} from '../wire/codec.ts';
import { SeenFrames } from './seen-frames.ts';

/** Larger frames are not relayed: they would load links that are not their own. */
export const MAX_RELAYED_BYTES = 64 * 1024;

/** The most characters of a peer's text that go into our log. */
const MAX_QUOTED = 64;

export type Transmission = {
  readonly to: NodeId;
  readonly over: Interconnect;
  readonly stream: 'raft' | 'snapshot';
  readonly frame: Uint8Array;
};

export type Outgoing = {
  readonly copies: readonly Transmission[];
  /** The size of a message that the mesh does not carry; otherwise null. */
  readonly tooLarge: number | null;
};

export type Routed =
  | { readonly kind: 'deliver'; readonly carried: Carried }
  | { readonly kind: 'forward'; readonly transmissions: readonly Transmission[] }
  | { readonly kind: 'dropped'; readonly why: 'duplicate' | 'no-way' }
  /** Worth a line in the log, and perhaps no fault of the peer: two members may disagree for a moment. */
  | { readonly kind: 'ignored'; readonly code: ProblemCode; readonly detail: string }
  | { readonly kind: 'refused'; readonly code: ProblemCode; readonly detail: string };

export class Router {
  /** In the order of preference. */
  interconnects: readonly Interconnect[];
  readonly #self: NodeId;
  readonly #incarnation: number;
  readonly #codec: FrameCodec;
  readonly #signer: Signer | undefined;
  #members: ReadonlySet<NodeId> = new Set();
  readonly #live = new Map<NodeId, Set<Interconnect>>();
  readonly #sequences = new Map<NodeId, number>();
  readonly #seen = new SeenFrames();

  constructor(options: {
    readonly self: NodeId;
    readonly incarnation: number;
    readonly interconnects: readonly Interconnect[];
    readonly codec?: FrameCodec;
    /** Its authors are names of nodes. Missing: the mesh has no keys, as in the simulation. */
    readonly signer?: Signer;
  }) {
    this.#self = options.self;
    this.#incarnation = options.incarnation;
    this.interconnects = options.interconnects;
    this.#codec = options.codec ?? MSGPACK;
    this.#signer = options.signer;
  }

  admit(members: Iterable<NodeId>): void {
    this.#members = new Set(members);
    this.#seen.retain(this.#members);
  }

  /** Only open links carry frames. */
  linkChanged(node: NodeId, over: Interconnect, open: boolean): void {
    const links = this.#live.getOrInsertComputed(node, () => new Set<Interconnect>());
    if (open) links.add(over);
    else links.delete(over);
  }

  /** The copies of a message of this node. Empty if no link leads to the receiver or to a relay. */
  send(carried: Carried): Outgoing {
    const to = carried.message.to;
    if (!this.#members.has(to) || to === this.#self) return { tooLarge: null, copies: [] };
    const sequence = this.#sequences.get(to) ?? 0;
    this.#sequences.set(to, sequence + 1);
    const stamp = { incarnation: this.#incarnation, sequence };
    const frame = this.#codec.encodeFrame(carried, stamp);
    if (frame.byteLength > MAX_FRAME_BYTES) {
      return { tooLarge: frame.byteLength, copies: [] };
    }
    const copies =
      carried.message.kind === 'snapshot' ? this.#oneCopy(to, frame) : this.#allCopies(to, frame);
    return { tooLarge: null, copies };
  }

  /** `peer` is the member whose key the connection has proven. */
  receive(peer: NodeId, frame: Uint8Array): Routed {
    const read = this.#codec.readEnvelope(frame);
    if (!read.ok) return { kind: 'refused', ...read.error };
    const envelope = read.value;
    const forged = this.#forged(peer, envelope);
    if (forged !== null) return { kind: 'refused', code: 'SENDER_FORGED', detail: forged };
    const { from, to } = envelope;
    if (!this.#members.has(from) || !this.#members.has(to)) {
      const unknownPeer = this.#members.has(from) ? to : from;
      const detail = `relayed from or to ${unknownPeer.slice(0, MAX_QUOTED)}`;
      return { kind: 'ignored', code: 'NOT_A_MEMBER', detail };
    }
    if (this.#seen.has(envelope)) return { kind: 'dropped', why: 'duplicate' };
    // The sender or the relay is at fault. An honest relay must keep its link.
    if (envelope.relayed && this.#signer?.verify(from, signedPart(frame)) === false) {
      return {
        kind: 'ignored',
        code: 'SENDER_FORGED',
        detail: `relayed, but not signed by ${from}`,
      };
    }
    const carried = this.#codec.readCarried(envelope);
    if (!carried.ok) return { kind: 'refused', ...carried.error };
    this.#seen.add(envelope);
    if (envelope.to === this.#self) return { kind: 'deliver', carried: carried.value };
    return this.#forward(envelope.to, frame);
  }

  /** A relay may speak for another member, but only to this node: one hop, and no loops. */
  #forged(peer: NodeId, envelope: Envelope): string | null {
    const { from, to, relayed } = envelope;
    if (from === this.#self) return 'a message of this node came back';
    if (!relayed) return from === peer ? null : `in the name of ${from.slice(0, MAX_QUOTED)}`;
    return to === this.#self ? null : 'a relayed message would take a second hop';
  }

  #forward(to: NodeId, frame: Uint8Array): Routed {
    const small = frame.byteLength <= MAX_RELAYED_BYTES;
    const transmissions = small ? this.#direct(to, this.#codec.markRelayed(frame)) : [];
    if (transmissions.length === 0) return { kind: 'dropped', why: 'no-way' };
    return { kind: 'forward', transmissions };
  }

  #direct(to: NodeId, frame: Uint8Array): readonly Transmission[] {
    const live = this.interconnects.filter((over) => this.#live.get(to)?.has(over));
    return live.map((over) => ({ to, over, stream: 'raft', frame }));
  }

  #allCopies(to: NodeId, frame: Uint8Array): readonly Transmission[] {
    const direct = this.#direct(to, frame);
    if (direct.length > 0 || frame.byteLength > MAX_RELAYED_BYTES) return direct;
    const signed = this.#signer === undefined ? frame : signFrame(frame, this.#signer);
    return [...this.#members]
      .filter((member) => member !== to)
      .flatMap((relay) => this.#direct(relay, signed));
  }

  /** A snapshot takes only the last live interconnect, so that the others stay quiet for heartbeats. */
  #oneCopy(to: NodeId, frame: Uint8Array): readonly Transmission[] {
    const last = this.#direct(to, frame).at(-1);
    return last === undefined ? [] : [{ ...last, stream: 'snapshot' }];
  }
}
