/**
 * Keeps a database from a node that sorts text differently. An index that was sorted by other rules misses rows, and
 * lets duplicates into a unique key.
 *
 * A file among the data has the rules that they were sorted by, and the collations that they use. It moves with a
 * physical backup, and `holdfast data accept` for other data leaves it alone. The monitor copies it into the record,
 * where the standbys see it.
 *
 * A client may have used a further collation just before a crash. So a start trusts the list in the file only to
 * refuse. It goes on at once if the node sorts alike in every collation. Otherwise it first reads the catalogs.
 */
import { acceptedNode, type Sorting, sortingSchema } from '../../../cluster/service-data.ts';
import { isEqual } from '../../../lib/equal.ts';
import { HoldfastError } from '../../../lib/error.ts';
import { realpath } from '../../../linux/files.ts';
import { readRegular } from '../../../linux/host/trusted-path.ts';
import { OK, type Outcome } from '../../agent.ts';
import type { Site, SortGuard, SortOptions } from '../port.ts';
import { type Setup, WRITE_WHOLE } from '../setup.ts';
import { collationsOfStopped } from './single-user.ts';
import {
  areAlike,
  distinctUses,
  judgeCatalogs,
  judgeRules,
  localesOf,
  ofUsedLocales,
  usesNow,
  whileRunning,
} from './sort-order.ts';
import { sortRulesHere } from './sort-rules.ts';

const SORTING_FILE = 'holdfast.sorting';
const MOST_BYTES = 65_536;

export const sortGuard: SortGuard = {
  async judgeNode(site, recorded) {
    const here = await sortRulesHere(site, localesOf(recorded?.uses ?? []));
    return recorded === undefined ? OK : judgeRules(recorded, here);
  },

  async checkStart(options) {
    const { site, setup, expected, node } = options;
    const kept = await keptSorting(options);
    const here = await setup.wait(sortRulesHere(site, Object.keys(kept?.orders ?? {})));
    const isAccepted = acceptedNode(expected) === node;
    if (kept !== null && !isAccepted) refuse(options, judgeRules(kept, here));

    return async (launchOptions) => {
      if (kept !== null && areAlike(kept, here)) return await endAcceptance(options, kept);
      const found = isAccepted ? null : await collationsOfStopped(site, setup, launchOptions);
      const uses = distinctUses([...(found ?? []), ...(kept?.uses ?? [])]);
      if (found !== null)
        refuse(options, kept === null ? judgeCatalogs(found) : judgeRules({ ...kept, uses }, here));
      const sorting = { ...here, orders: { ...kept?.orders, ...here.orders }, uses };
      await writeSorting(site.directory, setup, sorting);
      await endAcceptance(options, sorting);
    };
  },

  async follow(options, usage) {
    const { site, setup } = options;
    const kept = await keptSorting(options);
    const found = usage?.collations ?? [];
    const uses = usesNow(usage, kept?.uses ?? []);
    const here = await setup.wait(sortRulesHere(site, localesOf(uses)));
    // An earlier release has started this server, perhaps before an upgrade of the C library.
    const loaded = found.find(({ provider, actual }) => provider === 'libc' && actual)?.actual;
    const sorting = whileRunning(kept ?? { ...here, libc: loaded ?? here.libc }, here, uses);
    const ofNode = judgeRules(sorting, here);
    return {
      recorded: ofUsedLocales(sorting),
      finding: ofNode.status === 0 ? withRemedy(judgeCatalogs(found)) : ofNode,
      save: isEqual(sorting, await readSorting(site, setup))
        ? null
        : () => writeSorting(site.directory, setup, sorting),
    };
  },
};

/** New data use no collation yet, so their first start need not read the catalogs. */
export async function noteNewData(draft: string, site: Site, setup: Setup): Promise<void> {
  await writeSorting(draft, setup, { ...(await setup.wait(sortRulesHere(site, []))), uses: [] });
}

function refuse({ site, names, node }: SortOptions, { status, detail }: Outcome): void {
  if (status === 0) return;
  const accept = `holdfast data accept ${site.group} ${names.service} --collation ${node}`;
  throw new HoldfastError('SERVICE_COLLATION_DIFFERS', {
    detail: `${detail}; to serve it here all the same, run \`${accept}\` and then REINDEX`,
  });
}

/** The remedy comes first, because `status` cuts a long message short. */
function withRemedy(finding: Outcome): Outcome {
  if (finding.status === 0) return finding;
  return { ...finding, detail: `REINDEX, then refresh the version: ${finding.detail}` };
}

/** An acceptance is good for the next start. From this commit on, the standbys compare themselves with this node. */
async function endAcceptance({ expected, record, commit }: SortOptions, sorting: Sorting) {
  const before = record();
  if (before === null || acceptedNode(expected) === undefined) return;
  const { collationOf: _, ...rest } = before;
  await commit({ ...rest, sorting: ofUsedLocales(sorting) });
}

/** Null: no server of this release has run on these data. */
async function keptSorting({ site, setup, record }: SortOptions): Promise<Sorting | null> {
  return (await readSorting(site, setup)) ?? record()?.sorting ?? null;
}

/** Null if the file is missing or damaged. */
function readSorting({ directory }: Site, setup: Setup): Promise<Sorting | null> {
  const read = async () => {
    const text = await readRegular(`${await realpath(directory)}/${SORTING_FILE}`, MOST_BYTES);
    return sortingSchema.parse(JSON.parse(text));
  };
  return setup.wait(read().catch(() => null));
}

function writeSorting(directory: string, setup: Setup, sorting: Sorting): Promise<void> {
  const write = `${WRITE_WHOLE}; printf '%s\\n' "$1" | write_whole "$0" 644`;
  return setup.run('sh', '-c', write, `${directory}/${SORTING_FILE}`, JSON.stringify(sorting));
}
