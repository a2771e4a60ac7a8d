/** Splits a tier into parts that can run one after the other, or on several machines. Pure. */
import type { Unit } from './units.ts';

/** The first pattern that matches a unit's id names its shard. */
const PATTERNS_OF_RELEASE = {
  volumes: /^test\/volume\/|\/lab\/volume[.-]|#volume-|#control-one-speaker-volume$/,
  nvme: /nvme/,
  routed: /#routed-|first-cloud|route-scripts/,
  'mirror-kernel': /ordinary-mirror/,
  kernel: /ordinary-kernel|every-type/,
  distributions: /\/(network-reloads|acceptance)\./,
  installation: /\/first-(hour|mirror)\./,
  upkeep: /\/first-hour\/|\/(packages|ansible)\./,
  'hostile-user': /#hostile-user$/,
  replicated: /#replicated-/,
  'mirror-loop': /\/drawn\./,
  'mirror-upkeep':
    /#mirror-(snapshot|large|firewall|reader|interconnect|before-copy|grow|from-|encryption)/,
  'mirror-nodes': /#mirror-(restart|export|stuck|copy|split|blackout|lost|two|.*-dies|.*-writes)/,
  'mirror-disks': /mirror|equal-legs|replica\/exploration/,
  docker: /\/containers\/|\/container\.|\/firewalls\./,
  services: /\/resources\/|\/contract\/|nfs|container|storage-(services|stack)|other-builds/,
  fencing: /\/fencing\/|half-sent-write|path|udev|#third-hand|#stranger|#target-|#login-/,
  takeovers: /./,
} as const;

export type ReleaseShard = keyof typeof PATTERNS_OF_RELEASE;
export const RELEASE_SHARDS = Object.keys(PATTERNS_OF_RELEASE) as readonly ReleaseShard[];

/** Null for a unit of another tier. */
export function releaseShardOf({ id, tier }: Unit): ReleaseShard | null {
  if (tier !== 'release') return null;
  return RELEASE_SHARDS.find((shard) => PATTERNS_OF_RELEASE[shard].test(id)) ?? null;
}

/** Volumes are experimental, so their shard only reports its result. */
export const decidesVerdict = (unit: Unit): boolean => releaseShardOf(unit) !== 'volumes';

export type Shard =
  | { readonly kind: 'named'; readonly name: ReleaseShard }
  /** `number` counts from 1. */
  | { readonly kind: 'numbered'; readonly number: number; readonly count: number };

/** Reads `1/4` or the name of a shard of `release`. Null for anything else. */
export function parseShard(text: string): Shard | null {
  const name = RELEASE_SHARDS.find((shard) => shard === text);
  if (name !== undefined) return { kind: 'named', name };
  const [number = 0, count = 0] = /^(\d+)\/(\d+)$/.exec(text)?.slice(1).map(Number) ?? [];
  return number >= 1 && number <= count ? { kind: 'numbered', number, count } : null;
}

/**
 * Numbered shards take the units in turn, so each gets its share of the slow ones. Recorded durations play no part,
 * because two machines must arrive at the same shards.
 */
export function unitsInShard(units: readonly Unit[], shard: Shard): readonly Unit[] {
  return shard.kind === 'named'
    ? units.filter((unit) => releaseShardOf(unit) === shard.name)
    : units.filter((_, index) => index % shard.count === shard.number - 1);
}
