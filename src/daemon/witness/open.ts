/** Chooses the store for a witness's address. A daemon loads this file only if its cluster has a witness. */
import { createPrivateKey } from 'node:crypto';
import { peerIdFromString } from '@libp2p/peer-id';
import { parseWitnessAddress } from '../../cluster/witness-address.ts';
import { assertDefined } from '../../lib/assert.ts';
import type { Identity } from '../../mesh/identity.ts';
import { DiskWitness } from './disk/disk-witness.ts';
import { NetworkWitness } from './network/network-witness.ts';
import type { Roster, WitnessStore } from './store.ts';

type Asker = {
  readonly clusterId: string;
  readonly identity: Identity;
  readonly roster: () => Roster;
};

export function openWitness(text: string, { clusterId, identity, roster }: Asker): WitnessStore {
  const address = assertDefined(parseWitnessAddress(text), 'the address of a witness');
  if (address.kind === 'disk') return new DiskWitness(address.disk);
  // libp2p keeps the seed and the public key in one array.
  const { raw } = identity.privateKey;
  const key = {
    kty: 'OKP',
    crv: 'Ed25519',
    d: base64(raw.subarray(0, 32)),
    x: base64(raw.subarray(32)),
  };
  const members = () => {
    const { peerIds, ...rest } = roster();
    return { ...rest, keys: keysOf(peerIds) };
  };
  const privateKey = createPrivateKey({ format: 'jwk', key });
  return new NetworkWitness({ ...address, cluster: clusterId, privateKey, members });
}

/** The members' public keys, as a network witness stores them. */
export function keysOf(peerIds: readonly string[]): readonly string[] {
  const keys = peerIds.flatMap((peerId) => peerIdFromString(peerId).publicKey ?? []);
  return keys.map((one) => base64(one.raw)).sort();
}

function base64(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString('base64url');
}
