/**
 * A *unit* is what the runner records, repeats and puts into a shard. Usually that is a whole file, because a test may
 * continue the one before it. In the laboratory's files of cases and of drawn rounds, each test is a unit.
 */
import { filesRunBy, type TierName, tierOf } from '../tiers.ts';
import { CHECKS } from './checks.ts';

export type Unit = { readonly id: string; readonly tier: TierName } & (
  | { readonly kind: 'check'; readonly command: readonly string[] }
  | { readonly kind: 'file'; readonly file: string }
  | { readonly kind: 'case'; readonly file: string; readonly name: string }
);

export const caseId = (file: string, name: string): string => `${file}#${name}`;

/** Null if the file is one unit. The laboratory is loaded only here, because the tier `fast` should not wait for it. */
async function casesIn(file: string): Promise<readonly { readonly name: string }[] | null> {
  if (/^test\/tools\/lab\/cases\/cases\.\w+\.test\.ts$/.test(file))
    return (await import('../lab/cases/tiers.ts')).casesOf(tierOf(file));
  if (/^test\/tools\/lab\/loop\/drawn\.\w+\.test\.ts$/.test(file))
    return (await import('../lab/loop/drawn.ts')).DRAWN.filter(({ tier }) => tier === tierOf(file));
  return null;
}

async function unitsIn(file: string): Promise<readonly Unit[]> {
  const tier = tierOf(file);
  const cases = await casesIn(file);
  if (cases === null) return [{ kind: 'file', id: file, tier, file }];
  return cases.map(({ name }) => ({ kind: 'case', id: caseId(file, name), tier, file, name }));
}

/** Everything that `npm test -- TIER` runs, in the same order on every machine. */
export async function unitsOf(tier: TierName): Promise<readonly Unit[]> {
  const checks = Object.entries(tier === 'fast' ? CHECKS : {}).map(
    ([id, command]): Unit => ({ kind: 'check', id, tier, command }),
  );
  return [...checks, ...(await Promise.all(filesRunBy(tier).map(unitsIn))).flat()];
}
