/**
 * The reservation key: cluster tag (16 bits), node number (16), ownership epoch (32).
 *
 * The key is a fencing token that the disk enforces. Any node can tell which of two keys is older without asking
 * another node. Reference: SPC-4 §5.13.
 */
import type { KeyRange } from '../../cluster/state.ts';
import { assert } from '../../lib/assert.ts';
import { type Epoch, MAX_EPOCH } from '../../lib/ids.ts';
import type { ReservationKey } from '../fence-device.ts';

export type KeyParts = {
  /** 1 … 65535: 0 is never ours, so that keys typed by hand (0x1, 0xa1) are foreign. */
  readonly tag: number;
  /** 1 … 65535, given again only to the member's replacement. */
  readonly node: number;
  /** 1 … 2³²−1. */
  readonly epoch: Epoch;
};

/** Where another key stands, seen from one's own. `rival`: not older, so it is never preempted. */
export type Standing = 'mine' | 'own-older' | 'older' | 'rival' | 'foreign';

const MAX_16_BITS = 0xffff;

/**
 * The cluster's 16 bits in each key: FNV-1a (32 bits) of its unique name (`cluster/identity.ts`), folded, never 0. Two
 * clusters collide with a chance of 1 in 65535; a LUN belongs to one group of one cluster.
 */
export function clusterTag(uniqueName: string): number {
  let hash = 0x811c9dc5;
  for (const byte of new TextEncoder().encode(uniqueName)) {
    hash = Math.imul(hash ^ byte, 0x01000193);
  }
  const folded = ((hash >>> 16) ^ hash) & MAX_16_BITS;
  return folded === 0 ? 1 : folded;
}

export function packKey(parts: KeyParts): ReservationKey {
  assert(fits(parts.tag, MAX_16_BITS), `cluster tag ${parts.tag} is not in 1 … 65535`);
  assert(fits(parts.node, MAX_16_BITS), `node number ${parts.node} is not in 1 … 65535`);
  assert(fits(parts.epoch, MAX_EPOCH), `epoch ${parts.epoch} is not in 1 … 2^32-1`);
  return (BigInt(parts.tag) << 48n) | (BigInt(parts.node) << 32n) | BigInt(parts.epoch);
}

/** Accepts any key. The parts of a foreign key have no meaning. */
export function unpackKey(key: ReservationKey): KeyParts {
  return {
    tag: Number((key >> 48n) & 0xffffn),
    node: Number((key >> 32n) & 0xffffn),
    epoch: Number(key & 0xffff_ffffn),
  };
}

/** Does the key carry our cluster's tag? */
export function isOurs(key: ReservationKey, tag: number): boolean {
  return tag !== 0 && unpackKey(key).tag === tag;
}

/**
 * The newest of these keys, unless the log has issued it for this disk. All of them carry the cluster's tag. An older
 * key needs no proof: beside a newer key of ours, it is the leftover of a node that we have fenced.
 */
export function unissuedAmong(
  keys: readonly ReservationKey[],
  issued: readonly KeyRange[],
): ReservationKey | undefined {
  const newest = Math.max(...keys.map((key) => unpackKey(key).epoch));
  return keys.find((key) => {
    const { node, epoch } = unpackKey(key);
    const covers = ({ from, to, number = node }: KeyRange) =>
      from <= epoch && epoch <= to && number === node;
    return epoch === newest && !issued.some(covers);
  });
}

/** Compares by epoch. Two nodes never share an epoch (P1). If they did, each would see a rival. */
export function standing(mine: ReservationKey, other: ReservationKey): Standing {
  if (other === mine) return 'mine';
  const own = unpackKey(mine);
  const their = unpackKey(other);
  if (their.tag !== own.tag) return 'foreign';
  if (their.epoch >= own.epoch) return 'rival';
  return their.node === own.node ? 'own-older' : 'older';
}

/** `0x` and sixteen digits, as sg_persist and the kernel log print it. */
export function formatKey(key: ReservationKey): string {
  return `0x${key.toString(16).padStart(16, '0')}`;
}

function fits(value: number, max: number): boolean {
  return Number.isInteger(value) && value >= 1 && value <= max;
}
