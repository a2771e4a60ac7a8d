/** Chooses the store for a witness's address. A daemon loads this file only if its cluster has a witness. */
import { peerIdFromString } from '@libp2p/peer-id';
import { parseWitnessAddress } from '../../../cluster/witness-address.ts';
import { assertDefined } from '../../../lib/assert.ts';
import type { Identity } from '../../../mesh/identity.ts';
import { privateKeyOf } from '../../../mesh/signer.ts';
import type { Roster, WitnessStore } from '../store.ts';
import { DiskWitness } from './disk/disk-witness.ts';
import { NetworkWitness } from './network/network-witness.ts';

type Asker = {
  readonly clusterId: string;
  readonly identity: Identity;
  readonly roster: () => Roster;
};

export function openWitness(text: string, { clusterId, identity, roster }: Asker): WitnessStore {
  const address = assertDefined(parseWitnessAddress(text), 'the address of a witness');
  if (address.kind === 'disk') return new DiskWitness(address.disk);
  const members = () => {
    const { peerIds, ...rest } = roster();
    return { ...rest, keys: keysOf(peerIds) };
  };
  const privateKey = privateKeyOf(identity);
  return new NetworkWitness({ ...address, cluster: clusterId, privateKey, members });
}

/** The members' public keys, as a network witness stores them. */
export function keysOf(peerIds: readonly string[]): readonly string[] {
  const keys = peerIds.flatMap((peerId) => peerIdFromString(peerId).publicKey ?? []);
  return keys.map((key) => Buffer.from(key.raw).toString('base64url')).sort();
}
