/**
 * Compares the rules by which a database has sorted its indexes with those of a node. Pure.
 *
 * Only the collations that the data use count. A sample that sorts alike is no proof of equal rules, so another version
 * of the library is a difference too, as it is for PostgreSQL itself.
 */
import type { CollationUse, Sorting, SortRules } from '../../../cluster/service-data.ts';
import { OK, type Outcome } from '../../agent.ts';
import { failed } from '../../outcome.ts';
import { normalizedLocale } from '../needs.ts';
import type { CollationInUse, Usage } from '../port.ts';

/** Keeps the record small. */
const MOST_USES = 100;

/** The locales of the C library among these. */
export const localesOf = (uses: readonly CollationUse[]): readonly string[] =>
  uses.flatMap(({ provider, locale }) => (provider === 'libc' ? normalizedLocale(locale) : []));

/** Whether the two sort alike in every collation, so that it does not matter which ones the data use. */
export function areAlike(kept: SortRules, here: SortRules): boolean {
  const hasSameOrders = Object.keys(kept.orders).every((name) => !isOtherOrder(name, kept, here));
  return kept.libc === here.libc && kept.icu === here.icu && hasSameOrders;
}

/** A node that lacks a locale cannot sort by it at all (`services/needs.ts`). */
function isOtherOrder(locale: string, kept: SortRules, here: SortRules): boolean {
  const [before, now] = [kept.orders[locale], here.orders[locale]];
  return before !== undefined && now !== undefined && before !== now;
}

/** A failure that names the first collation in use by which this node sorts differently, or OK. */
export function judgeRules(kept: Sorting, here: SortRules): Outcome {
  for (const use of kept.uses) {
    const difference = differenceIn(use, kept, here);
    if (difference !== null) return differs(use, difference);
  }
  return OK;
}

function differenceIn({ provider, locale }: CollationUse, kept: SortRules, here: SortRules) {
  if (provider === 'icu')
    return kept.icu === here.icu ? null : `${kept.icu}, but this node has ${here.icu || 'no ICU'}`;
  // C.UTF-8 sorts by code point in each version, except in some builds before glibc 2.35. The sample shows those.
  if (kept.libc !== here.libc && !/^C\./i.test(locale))
    return `glibc ${kept.libc}, but this node has glibc ${here.libc}`;
  return isOtherOrder(normalizedLocale(locale), kept, here)
    ? 'other rules than this node has under that name'
    : null;
}

/** The same from the versions in PostgreSQL's catalogs. It notes them at creation, and at REFRESH VERSION. */
export function judgeCatalogs(found: readonly CollationInUse[]): Outcome {
  const use = found.find(({ stored, actual }) => stored && actual && stored !== actual);
  if (use === undefined) return OK;
  return differs(use, `version ${use.stored}, but this node has version ${use.actual}`);
}

function differs({ provider, locale, of }: CollationUse, difference: string): Outcome {
  const missing = `${provider === 'icu' ? 'ICU ' : ''}locale ${locale}`;
  const detail = `${of} has sorted its text in the ${missing} with ${difference}`;
  return { ...failed('SERVICE_COLLATION_DIFFERS', detail), missing };
}

/** One use for each locale. One of ICU stands for all, because they have one version. */
export function distinctUses(uses: readonly CollationUse[]): readonly CollationUse[] {
  const byRules = Map.groupBy(uses, (use) => localesOf([use]).join());
  return [...byRules.keys()]
    .sort()
    .slice(0, MOST_USES)
    .flatMap((key) => byRules.get(key)?.slice(0, 1) ?? [])
    .map(({ provider, locale, of }) => ({ provider, locale, of }));
}

/** What the server has told, and what was known of the databases that it has not told of. */
export function usesNow(usage: Usage | null, known: readonly CollationUse[]) {
  const unconfirmed = known.filter(({ of }) => usage === null || usage.unread?.includes(of));
  return distinctUses([...(usage?.collations ?? []), ...unconfirmed]);
}

/**
 * The rules of a server that goes on running. An upgrade of its node does not sort its indexes again, and the server
 * keeps the libraries that it has loaded. So only the locales that nothing uses follow the node.
 */
export function whileRunning(
  kept: SortRules,
  here: SortRules,
  uses: readonly CollationUse[],
): Sorting {
  const orders = { ...here.orders, ...ofUsedLocales({ ...kept, uses }).orders };
  return { libc: kept.libc, icu: kept.icu, orders, uses };
}

/** All that a standby needs. */
export function ofUsedLocales(sorting: Sorting): Sorting {
  const used = localesOf(sorting.uses);
  const orders = Object.entries(sorting.orders).filter(([locale]) => used.includes(locale));
  return { ...sorting, orders: Object.fromEntries(orders) };
}
