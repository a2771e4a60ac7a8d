/**
 * The join token: one line that an operator carries from a member to a new machine. It holds a one-time key,
 * whose public half is a committed invitation, and the members' addresses. It is a secret until it is used.
 *
 * The text is `hf1.` and base64url of msgpack `[payload, signer, signature]`. A token has exactly one valid
 * spelling. A member's signature protects it against changes. The signature does not prove that the cluster
 * is the right one, because anyone can sign for a cluster of their own.
 */
import { randomBytes } from 'node:crypto';
import { generateKeyPairFromSeed } from '@libp2p/crypto/keys';
import { z } from 'zod';
import { encode } from '../../lib/codec.ts';
import type { Millis } from '../../lib/ids.ts';
import { type Result, success } from '../../lib/result.ts';
import { bytes, counter, fields, id, list } from '../../lib/schema.ts';
import { type Identity, identityOf } from '../identity.ts';
import { isSignedBy } from '../signer.ts';
import { type MeshRefusal, read, refusal } from './codec.ts';

const PREFIX = 'hf';
/** Raised when a token cannot be read by an older `holdfast join` any more. */
export const TOKEN_VERSION = 1;
/** Of the text: a token that says where a hundred members are is still below it. */
const MAX_TOKEN_LENGTH = 65_536;
const SEED_BYTES = 32;
const SIGNED = 'holdfast join token 1';

const peer = fields({ node: id, peerId: id, addresses: z.record(id, id) });
export type TokenPeer = z.infer<typeof peer>;

const payloadSchema = fields({
  clusterId: id,
  /** Of the one-time Ed25519 key. The cluster keeps no copy. */
  seed: bytes.refine(({ byteLength }) => byteLength === SEED_BYTES),
  /** The only name that the invitation is good for; null: any. */
  node: id.nullable(),
  role: z.enum(['voter', 'learner']),
  /** Milliseconds since 1970. It only allows an early message: the leader's clock decides. */
  expiresAtMs: counter,
  peers: list(peer, 1024).refine(({ length }) => length > 0),
});
export type JoinToken = z.infer<typeof payloadSchema>;

const envelopeSchema = z.tuple([bytes, id, bytes]);

/** A new one-time key: its seed for the token, its peer id for the invitation. */
export async function oneTimeKey(): Promise<{
  readonly seed: Uint8Array;
  readonly peerId: string;
}> {
  const seed = new Uint8Array(randomBytes(SEED_BYTES));
  return { seed, peerId: (await bearerOf({ seed })).peerId };
}

/** The key of a token as the identity that its bearer dials with. */
export async function bearerOf({ seed }: Pick<JoinToken, 'seed'>): Promise<Identity> {
  return identityOf(await generateKeyPairFromSeed('Ed25519', seed));
}

/** The text of a token, signed by a member that stands among its peers. */
export async function encodeToken(token: JoinToken, signer: Identity): Promise<string> {
  const payload = encode(token);
  const signature = await signer.privateKey.sign(signed(payload));
  return spell([payload, signer.peerId, signature]);
}

/**
 * What a text says, or why it is no good: TOKEN_GARBLED, TOKEN_VERSION_UNKNOWN, TOKEN_NOT_SIGNED,
 * TOKEN_EXPIRED. `wallMs`: milliseconds since 1970. Never throws.
 */
export async function readToken(
  text: string,
  wallMs: Millis,
): Promise<Result<JoinToken, MeshRefusal>> {
  const opened = open(text.trim());
  if (!opened.ok) return opened;
  const [payload, signer, signature] = opened.value;
  const content = read(payloadSchema, payload);
  if (!content.ok) return refusal('TOKEN_GARBLED', 'its content is incomplete');
  const token = content.value;
  if (!token.peers.some(({ peerId }) => peerId === signer)) {
    return refusal('TOKEN_NOT_SIGNED', `${signer} is not among the members in the token`);
  }
  if (!isSignedBy(signer, { bytes: signed(payload), signature })) {
    return refusal('TOKEN_NOT_SIGNED', `the signature is not that of ${signer}`);
  }
  if (token.expiresAtMs <= wallMs) {
    const expired = new Date(token.expiresAtMs).toISOString();
    return refusal('TOKEN_EXPIRED', `it expired at ${expired} by the clock of this machine`);
  }
  return success(token);
}

type Envelope = z.output<typeof envelopeSchema>;

function open(text: string): Result<Envelope, MeshRefusal> {
  if (text.length > MAX_TOKEN_LENGTH) return refusal('TOKEN_GARBLED', 'it is too long');
  const [, version, body] = /^hf(\d{1,6})\.(.*)$/s.exec(text) ?? [];
  if (version === undefined || body === undefined) {
    return refusal('TOKEN_GARBLED', `it does not begin with ${PREFIX}${TOKEN_VERSION}.`);
  }
  if (version !== String(TOKEN_VERSION)) {
    const detail = `it is of version ${version}, this program reads ${TOKEN_VERSION}`;
    return refusal('TOKEN_VERSION_UNKNOWN', detail);
  }
  const envelope = read(envelopeSchema, Buffer.from(body, 'base64url'));
  // Both base64 and msgpack can spell one value in several ways.
  if (envelope.ok && spell(envelope.value) === text) return envelope;
  return refusal('TOKEN_GARBLED', 'characters are missing, added or changed');
}

function spell(envelope: Envelope): string {
  return `${PREFIX}${TOKEN_VERSION}.${Buffer.from(encode(envelope)).toString('base64url')}`;
}

/** With a name of its own in front, so that no other signature of a member can be passed off as one. */
function signed(payload: Uint8Array): Uint8Array {
  return Buffer.concat([Buffer.from(`${SIGNED}\0`), payload]);
}
