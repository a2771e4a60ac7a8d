/**
 * Joining: a new node sends one request, and a member sends one reply.
 *
 * The new node signs its request with its own key, so the bearer of an invitation can bring in only a key that
 * it holds. The node's `AdmissionServer` decides whether the new node is admitted.
 */

import { z } from 'zod';
import { memberSchema } from '../../cluster/definition.ts';
import { timeoutsSchema } from '../../cluster/timing.ts';
import { encode } from '../../lib/codec.ts';
import { isProblemCode } from '../../lib/error.ts';
import type { Result } from '../../lib/result.ts';
import { bytes, counter, id, list } from '../../lib/schema.ts';
import type { Identity } from '../identity.ts';
import { isSignedBy } from '../signer.ts';
import { type MeshRefusal, read, refusal } from './codec.ts';
import { commonVersion, PROTOCOL_VERSIONS, preamble } from './hello.ts';

export const MAX_REQUEST_BYTES = 32_768;
export const MAX_REPLY_BYTES = 1_048_576;

const requestSchema = z.object({
  clusterId: id,
  node: id,
  /** Of the key that the node will have as a member. */
  peerId: id,
  addresses: z.record(id, id),
  /** A signature by that key: see `proofOf`. */
  proof: bytes,
});
export type JoinRequest = Readonly<z.infer<typeof requestSchema>>;

const grantSchema = z.object({
  clusterId: id,
  node: id,
  number: counter,
  timeouts: timeoutsSchema,
  interconnects: list(id, 64),
  /** Includes the new member. */
  members: list(memberSchema, 65_535),
  hasWitness: z.boolean().optional(),
});
/** The settings from which the new node writes its configuration. */
export type JoinGrant = Readonly<z.infer<typeof grantSchema>>;

const error = z.object({ code: id, detail: z.string().max(8192) });
const replySchema = z.discriminatedUnion('ok', [
  z.object({ ok: z.literal(true), value: grantSchema }),
  z.object({ ok: z.literal(false), error }),
]);
export type JoinReply = Result<JoinGrant, MeshRefusal>;

export function encodeRequest(request: JoinRequest, versions = PROTOCOL_VERSIONS): Uint8Array {
  return encode({ versions, ...request });
}

export function readRequest(
  frame: Uint8Array,
  versions = PROTOCOL_VERSIONS,
): Result<JoinRequest, MeshRefusal> {
  const first = read(preamble, frame);
  const version = first.ok ? commonVersion(first.value.versions, versions) : first;
  return version.ok ? read(requestSchema, frame) : version;
}

export function encodeReply(reply: JoinReply, versions = PROTOCOL_VERSIONS): Uint8Array {
  return encode({ versions, ...reply });
}

/** A code that this release does not know becomes JOIN_REFUSED. */
export function readReply(frame: Uint8Array): JoinReply {
  const first = read(preamble, frame);
  const reply = first.ok ? read(replySchema, frame) : first;
  if (!reply.ok) return reply;
  if (reply.value.ok) return reply.value;
  const { code, detail } = reply.value.error;
  if (isProblemCode(code)) return refusal(code, detail);
  return refusal('JOIN_REFUSED', `${code}: ${detail}`);
}

type Claim = Omit<JoinRequest, 'proof'> & { readonly invitation: string };

/** The signature of `identity` under its request to come in by this invitation. */
export async function proofOf(claim: Claim, identity: Identity): Promise<Uint8Array> {
  return await identity.privateKey.sign(claimed(claim));
}

export function isProven(request: JoinRequest, invitation: string): boolean {
  const signed = { bytes: claimed({ ...request, invitation }), signature: request.proof };
  return isSignedBy(request.peerId, signed);
}

function claimed({ clusterId, invitation, node, peerId, addresses: at }: Claim): Uint8Array {
  const places = Object.entries(at).toSorted(([first], [other]) => (first < other ? -1 : 1));
  const fields = ['holdfast join 1', clusterId, invitation, node, peerId, places];
  return Buffer.from(JSON.stringify(fields));
}
