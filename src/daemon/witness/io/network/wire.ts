/**
 * What a network witness and a node say over TCP. Each message is one line, and nothing in it is secret.
 *
 *     witness:  holdfast-witness-1 KEY CHALLENGE
 *     node:     SIGNATURE {request}      signed together with the greeting
 *     witness:  SIGNATURE {reply}        signed together with the request's line
 *
 * So a request is valid on one connection only, and a reply for one request only. Keys are Ed25519, in base64url.
 * The witness's *secret* is a private key too. A request that is signed with it admits a new cluster.
 * The checks are written by hand, because a schema library would not fit into the witness's memory.
 */
import { createPrivateKey, createPublicKey, type KeyObject, sign, verify } from 'node:crypto';
import { isName } from '../../../../cluster/name.ts';
import type { Swap } from '../../store.ts';

export const PROTOCOL = 'holdfast-witness-1';
export const MAX_LINE_LENGTH = 8_192;
const MAX_TEXT_LENGTH = 1_024;
export const SECRET_PREFIX = 'hfw1.';
export const SECRET = /\bhfw1\.[\w-]{43}(?![\w-])/;
/** PKCS #8 puts these bytes in front of an Ed25519 seed (RFC 8410 §7). */
const SEED_HEAD = Buffer.from('302e020100300506032b657004220420', 'hex');

export type Members = { readonly index: number; readonly keys: readonly string[] };

export type Request = {
  readonly cluster: string;
  /** The key of the node that asks. */
  readonly key: string;
  readonly nonce: string;
  readonly members: Members;
  /** Null: a read. */
  readonly swap: Swap | null;
};

export type Reply =
  /** `members`: the keys that may use the record after this request. */
  | { readonly text: string; readonly swapped: boolean; readonly members: readonly string[] }
  /** `isUnknown`: the witness has no cluster of this name. */
  | { readonly refused: string; readonly isUnknown?: true };

/** The private key in a text that holds a secret. Null: it holds none. */
export function keyInSecret(text: string): KeyObject | null {
  const seed = SECRET.exec(text)?.[0].slice(SECRET_PREFIX.length);
  if (seed === undefined) return null;
  const key = Buffer.concat([SEED_HEAD, Buffer.from(seed, 'base64url')]);
  return createPrivateKey({ format: 'der', type: 'pkcs8', key });
}

export function publicKeyOf(x: string): KeyObject {
  return createPublicKey({ format: 'jwk', key: { kty: 'OKP', crv: 'Ed25519', x } });
}

export function keyText(key: KeyObject): string {
  return key.export({ format: 'jwk' }).x ?? '';
}

/** `answered` is the line that this message answers. */
export function signedLine(message: Request | Reply, answered: string, key: KeyObject): string {
  const json = JSON.stringify(message);
  return `${sign(null, signedBytes(answered, json), key).toString('base64url')} ${json}`;
}

export function isSigned(line: string, answered: string, key: KeyObject): boolean {
  const signature = Buffer.from(line.slice(0, line.indexOf(' ')), 'base64url');
  return verify(null, signedBytes(answered, jsonIn(line)), key, signature);
}

export function jsonIn(line: string): string {
  return line.slice(line.indexOf(' ') + 1);
}

/** The prefix keeps these signatures apart from all others of a node's key. */
function signedBytes(answered: string, json: string): Buffer {
  return Buffer.from(`${PROTOCOL}\n${answered}\n${json}`);
}

export function isRequest(value: unknown): value is Request {
  const { cluster, key, members, swap } = Object(value);
  const isSwap = swap === null || (isText(swap?.expected) && isText(swap?.next));
  return isText(cluster) && isName(cluster) && isKey(key) && isMembers(members) && isSwap;
}

export function isMembers(value: unknown): value is Members {
  const { index, keys } = Object(value);
  return Number.isSafeInteger(index) && Array.isArray(keys) && keys.every(isKey);
}

export function isKey(value: unknown): value is string {
  return typeof value === 'string' && /^[\w-]{43}$/.test(value);
}

export function isText(value: unknown): value is string {
  return typeof value === 'string' && value.length <= MAX_TEXT_LENGTH;
}
