/** The arguments of `npm test`, and the units that they choose. Pure. */
import { parseArgs } from 'node:util';
import { isTier, TIERS, type TierName } from '../tiers.ts';
import { hasFailed, hasPassed, type Standing } from './result.ts';
import { parseShard, RELEASE_SHARDS, type Shard, unitsInShard } from './shards.ts';
import type { Unit } from './units.ts';

export const USAGE = `usage: npm test -- [${Object.keys(TIERS).join('|')}] [WORD…] [OPTION…]
  WORD          only the files and cases that have one of these words in their path or name
  --resume      leave out what has already passed on this code
  --failed      only what failed when it last ran
  --shard K/N   only part K of N, such as 1/4
  --shard NAME  only this shard of release:
                ${RELEASE_SHARDS.join(', ')}`;

/** The arguments make no sense. The message says why. */
export class Misuse extends Error {
  override readonly name = 'Misuse';
}

export type Request = {
  readonly tier: TierName;
  readonly words: readonly string[];
  readonly shard: Shard | null;
  readonly mode: 'all' | 'resume' | 'failed';
};

function parse(args: readonly string[]) {
  const flag = { type: 'boolean' } as const;
  const options = { resume: flag, failed: flag, shard: { type: 'string' } } as const;
  try {
    return parseArgs({ args, options, allowPositionals: true });
  } catch (error) {
    throw new Misuse(error instanceof Error ? error.message : String(error));
  }
}

/** @throws Misuse */
export function parseRequest(args: readonly string[]): Request {
  const { values, positionals } = parse(args);
  const [tier = 'fast', ...words] = positionals;
  if (!isTier(tier)) throw new Misuse(`There is no tier "${tier}".`);
  if (values.resume && values.failed)
    throw new Misuse('Give only one of --resume and --failed. --resume also repeats the failures.');
  const shard = values.shard === undefined ? null : parseShard(values.shard);
  if (values.shard !== undefined && shard === null)
    throw new Misuse(`There is no shard "${values.shard}".`);
  const mode = values.resume ? 'resume' : values.failed ? 'failed' : 'all';
  return { tier, words, shard, mode };
}

/**
 * The units to run. With `--resume` or `--failed`, there may be none left.
 *
 * @throws Misuse if words and shard choose nothing, or if `--failed` would pass without a complete record
 */
export function choose(
  units: readonly Unit[],
  { tier, words, shard, mode }: Request,
  standing: (unit: Unit) => Standing,
): readonly Unit[] {
  const wanted = (shard === null ? units : unitsInShard(units, shard)).filter(
    ({ id }) => words.length === 0 || words.some((word) => id.includes(word)),
  );
  if (wanted.length === 0) throw new Misuse(`No file of the tier "${tier}" was chosen.`);
  if (mode === 'all') return wanted;
  if (mode === 'resume') return wanted.filter((unit) => !hasPassed(standing(unit)));
  const failed = wanted.filter((unit) => hasFailed(standing(unit)));
  if (failed.length === 0 && wanted.some((unit) => standing(unit).kind === 'not-run'))
    throw new Misuse('Nothing has failed, but some of these tests have not run yet. Use --resume.');
  return failed;
}
