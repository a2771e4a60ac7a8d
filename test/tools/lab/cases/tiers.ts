/** Which tier plays which case. A new case needs no entry: it is in `long` if it is native, and else in `release`. */
import type { TierName } from '../../tiers.ts';
import { labOf } from '../loop/site.ts';
import type { Case } from './case.ts';
import { CASES } from './index.ts';

/** `.ci/run` has twenty minutes, so a case that joins this list has to displace another one. */
export const IN_CORE: readonly string[] = [
  'power-loss',
  'isolate',
  'majority-loss',
  'replay',
  'group-verbs',
  'hung-guardian',
  'move-flushes',
  'switch-blip',
  'control-one-writer',
];

/** One failover on a shared disk, and one on a mirror. */
export const GUESTS_IN_LONG: readonly string[] = ['freeze', 'mirror-owner-dies'];

function tierOfCase({ name, site }: Case): TierName {
  if (IN_CORE.includes(name)) return 'core';
  return labOf(site) === 'native' || GUESTS_IN_LONG.includes(name) ? 'long' : 'release';
}

export const casesOf = (tier: TierName): readonly Case[] =>
  CASES.filter((candidate) => tierOfCase(candidate) === tier);
