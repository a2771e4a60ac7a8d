/**
 * Signs with the node's key, for data that reaches its reader through another member. Unlike libp2p's
 * functions, these are always synchronous and import each key only once.
 */
import { createPrivateKey, createPublicKey, type KeyObject, sign, verify } from 'node:crypto';
import { peerIdFromString } from '@libp2p/peer-id';
import type { Identity } from './identity.ts';
import type { Signed, Signer } from './mesh.ts';

const SEED_BYTES = 32;

/** A signature for one `purpose` is worthless for any other. */
export function signerOf(identity: Identity, purpose: string): Signer {
  const own = privateKeyOf(identity);
  const keys = new Map<string, KeyObject | null>();
  const prefix = Buffer.from(`holdfast ${purpose}\0`);
  return {
    sign: (bytes) => sign(null, Buffer.concat([prefix, bytes]), own),
    verify: (peerId, { bytes, signature }) => {
      const key = keys.getOrInsertComputed(peerId, () => publicKeyOf(peerId));
      return key !== null && verify(null, Buffer.concat([prefix, bytes]), key, signature);
    },
  };
}

/** Checks a signature that the key has made itself, without a purpose. False also for an invalid peer id. */
export function isSignedBy(peerId: string, { bytes, signature }: Signed): boolean {
  const key = publicKeyOf(peerId);
  return key !== null && verify(null, bytes, key, signature);
}

export function privateKeyOf({ privateKey }: Identity): KeyObject {
  const d = base64(privateKey.raw.subarray(0, SEED_BYTES));
  return createPrivateKey({ format: 'jwk', key: { ...jwk(privateKey.publicKey.raw), d } });
}

/** Null: the text names no Ed25519 key. */
function publicKeyOf(peerId: string): KeyObject | null {
  try {
    const { publicKey } = peerIdFromString(peerId);
    return publicKey ? createPublicKey({ format: 'jwk', key: jwk(publicKey.raw) }) : null;
  } catch {
    return null;
  }
}

const base64 = (bytes: Uint8Array): string => Buffer.from(bytes).toString('base64url');
const jwk = (publicKey: Uint8Array) => ({ kty: 'OKP', crv: 'Ed25519', x: base64(publicKey) });
