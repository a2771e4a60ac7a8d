/**
 * Messages to frames and back, with `lib/codec.ts`. A peer is authenticated but may be faulty, so each
 * message is checked here, once, against its schema. A bad frame gives FRAME_GARBLED and never throws.
 *
 * A Raft or control frame is `[kind, incarnation, sequence, message]`. A relay adds 2 to the kind.
 * A frame that needs a relay has its sender's signature as a fifth element.
 * A heartbeat's frame is the heartbeat alone.
 */
import { z } from 'zod';
import { type Heartbeat, heartbeatSchema } from '../../detector/heartbeat.ts';
import { encode, tryDecode } from '../../lib/codec.ts';
import type { NodeId } from '../../lib/ids.ts';
import type { ProblemCode } from '../../lib/problems.ts';
import { failure, type Result, success } from '../../lib/result.ts';
import { bytes, counter, id } from '../../lib/schema.ts';
import { type RaftMessage, raftMessageSchema } from '../../raft/types.ts';
import { type ControlMessage, controlMessageSchema } from '../control.ts';
import type { Signed, Signer } from '../mesh.ts';

/** An append with 1 MiB of entries must fit. */
export const MAX_FRAME_BYTES = 4 * 1024 * 1024;
export const MAX_HEARTBEAT_BYTES = 0xffff;
/** A complaint goes into the log, and may quote the names of a peer's fields. */
const MAX_DETAIL_LENGTH = 500;

export type MeshRefusal = { readonly code: ProblemCode; readonly detail: string };

export type Carried =
  | { readonly kind: 'raft'; readonly message: RaftMessage }
  | { readonly kind: 'control'; readonly message: ControlMessage };

/** Enough of a frame to route it, or to drop it as a copy. */
export type Envelope = {
  readonly kind: Carried['kind'];
  /** Handed on by another member than the one that it names as its sender. */
  readonly relayed: boolean;
  readonly incarnation: number;
  readonly sequence: number;
  readonly from: NodeId;
  readonly to: NodeId;
  /** Not validated yet: `readCarried`. */
  readonly body: unknown;
};

const KINDS = { raft: 0, control: 1 };
/** Where a frame says that it was relayed: a bit of the small integer behind the array's header. */
const KIND_AT = 1;
const RELAYED = 2;

const frameSchema = z.tuple([counter.max(3), counter, counter, z.unknown(), bytes.optional()]);
const addressed = z.object({ from: id, to: id });

export function encodeFrame(
  carried: Carried,
  stamp: { readonly incarnation: number; readonly sequence: number },
): Uint8Array {
  return encode([KINDS[carried.kind], stamp.incarnation, stamp.sequence, carried.message]);
}

export function readEnvelope(frame: Uint8Array): Result<Envelope, MeshRefusal> {
  const parts = read(frameSchema, frame);
  if (!parts.ok) return parts;
  const [code, incarnation, sequence, body] = parts.value;
  const ends = parsed(addressed, body);
  if (!ends.ok) return ends;
  const kind = code % RELAYED === KINDS.raft ? 'raft' : 'control';
  return success({ kind, relayed: code >= RELAYED, incarnation, sequence, ...ends.value, body });
}

/** A copy of a frame of another member, as this node hands it on. */
export function markRelayed(frame: Uint8Array): Uint8Array {
  const copy = Uint8Array.from(frame);
  copy[KIND_AT] = (copy[KIND_AT] ?? 0) | RELAYED;
  return copy;
}

/** MessagePack's headers of an array of five, and of the 64 bytes of a signature. */
const FIVE = 0x95;
const SIGNATURE_BYTES = 64;
const SIGNATURE_HEAD = Uint8Array.of(0xc4, SIGNATURE_BYTES);

/** The signature covers all that follows the kind, because the relay changes the kind. */
export function signFrame(frame: Uint8Array, signer: Signer): Uint8Array {
  const signature = signer.sign(frame.subarray(KIND_AT + 1));
  return Buffer.concat([Uint8Array.of(FIVE), frame.subarray(KIND_AT), SIGNATURE_HEAD, signature]);
}

export function signedPart(frame: Uint8Array): Signed {
  const end = -SIGNATURE_BYTES - SIGNATURE_HEAD.length;
  return { bytes: frame.subarray(KIND_AT + 1, end), signature: frame.subarray(-SIGNATURE_BYTES) };
}

export function readCarried(envelope: Envelope): Result<Carried, MeshRefusal> {
  if (envelope.kind === 'raft') {
    const message = parsed(raftMessageSchema, envelope.body);
    return message.ok ? success({ kind: 'raft', message: message.value }) : message;
  }
  const message = parsed(controlMessageSchema, envelope.body);
  return message.ok ? success({ kind: 'control', message: message.value }) : message;
}

export const encodeHeartbeat: (heartbeat: Heartbeat) => Uint8Array = encode;

export function readHeartbeat(frame: Uint8Array): Result<Heartbeat, MeshRefusal> {
  return read(heartbeatSchema, frame);
}

/** The router's codec. The simulation replaces it by one that skips the packing. */
export const MSGPACK = { encodeFrame, readEnvelope, readCarried, markRelayed };
export type FrameCodec = typeof MSGPACK;

export function read<T>(schema: z.ZodType<T>, frame: Uint8Array): Result<T, MeshRefusal> {
  const value = tryDecode(frame);
  return value.ok ? parsed(schema, value.value) : refusal('FRAME_GARBLED', value.error.detail);
}

/** Unlike `conform`, drops unknown fields. So a release can add one to a message within a protocol version. */
function parsed<T>(schema: z.ZodType<T>, value: unknown): Result<T, MeshRefusal> {
  const result = schema.safeParse(value, { jitless: true });
  if (result.success) return success(result.data);
  const issue = result.error.issues[0];
  const detail = `${issue?.path.join('.') || 'frame'}: ${issue?.message}`;
  return refusal('FRAME_GARBLED', detail.slice(0, MAX_DETAIL_LENGTH));
}

export function refusal(code: ProblemCode, detail: string): Result<never, MeshRefusal> {
  return failure({ code, detail });
}
