/** Where a witness is: `disk:IDENTITY`, or `HOST:PORT/KEY` with the public key of a network witness. */
import { isSameIdentity, usualIdentity } from '../lib/identity-spelling.ts';

export type WitnessAddress =
  /** `disk` is an identity, or a stable link such as /dev/disk/by-id/…. /dev/sda may change at each boot. */
  | { readonly kind: 'disk'; readonly disk: string }
  /** `key` null: an operator has left it out, and the command line must ask the witness for it. */
  | {
      readonly kind: 'network';
      readonly host: string;
      readonly port: number;
      readonly key: string | null;
    };

export const WITNESS_RULE =
  'expected disk:IDENTITY, or HOST:PORT/KEY as `holdfast witness` prints it';

/** The address becomes part of a voter's name, which has at most 255 characters. */
const MAX_LENGTH = 220;
const DISK = /^disk:((?:naa|eui|iqn|t10)\.[!-~][ -~]*|\/dev\/(?!sd|sg|dm-)[!-~]+)$/;
const NETWORK = /^(?:\[([\da-fA-F:.]+)\]|([A-Za-z\d.-]+)):([1-9]\d{0,4})(?:\/([\w-]{43}))?$/;

export function parseWitnessAddress(text: string): WitnessAddress | null {
  if (text.length > MAX_LENGTH) return null;
  const [, disk] = DISK.exec(text) ?? [];
  if (disk !== undefined) return { kind: 'disk', disk };
  const [, v6, host = v6, port, key = null] = NETWORK.exec(text) ?? [];
  if (host === undefined || host === 'disk' || Number(port) > 65_535) return null;
  return { kind: 'network', host, port: Number(port), key };
}

/** Gives an identity that an operator has written its usual spelling. Any other text stays, also a link to a disk. */
export function usualWitness(text: string): string {
  const [, disk] = /^disk:([^/].*)$/i.exec(text) ?? [];
  const identity = disk === undefined ? null : usualIdentity(disk);
  return identity === null ? text : `disk:${identity}`;
}

/** Whether two addresses differ at most in the spelling of the disk's identity. */
export function isSameWitness(a: string, b: string): boolean {
  const [first, second] = [a, b].map((text) => parseWitnessAddress(text));
  if (first?.kind !== 'disk' || second?.kind !== 'disk') return a === b;
  return isSameIdentity(first.disk, second.disk);
}

/** A cluster accepts only an address that names the witness beyond doubt. */
export function isWitnessAddress(text: string): boolean {
  const address = parseWitnessAddress(text);
  return address !== null && (address.kind === 'disk' || address.key !== null);
}
