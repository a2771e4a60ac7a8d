/** The order of the runs, and the last line of the benchmark. Pure. A figure that was not measured is null. */
import { median, type Run, ratio } from '../clients/summary.ts';
import { spread } from '../quantile.ts';

export type RowName = { readonly peer: string; readonly tuning: string };

/** What one power loss has shown. The toy has only an outage. */
export type Measurement = Pick<Run, 'outageMs'> &
  Partial<Pick<Run, 'acknowledged' | 'lost' | 'transactionsPerSecond'>>;

export type Tally = RowName & {
  readonly runs: readonly Measurement[];
  /** The error of each run that gave no measurement. */
  readonly failures: readonly string[];
};

export const titleOf = ({ peer, tuning }: RowName): string => `${peer} ${tuning}`;

/** Each round has each row once. Every second one runs backwards, so a host that keeps slowing down favours no row. */
export function turnsOf<T>(rows: readonly T[], rounds: number): readonly T[] {
  return Array.from({ length: rounds }, (_, round) =>
    round % 2 === 0 ? rows : rows.toReversed(),
  ).flat();
}

/** Each list has one figure for each run. */
export function lineOf({ peer, tuning, runs, failures }: Tally) {
  const outages = runs.map(({ outageMs }) => outageMs);
  const listOf = (figure: keyof Measurement) => runs.flatMap((run) => run[figure] ?? []);
  return {
    peer,
    tuning,
    runs: runs.length,
    outageMs: runs.length === 0 ? null : spread(outages),
    outages,
    acknowledged: listOf('acknowledged'),
    lost: listOf('lost'),
    transactionsPerSecond: listOf('transactionsPerSecond'),
    failures,
  };
}

/** A ratio of two medians, with the titles of the rows that it divides. */
type Comparison = { readonly ratio: number | null; readonly rows: readonly [string, string] };

/** @param diskTunings those in which Holdfast and Pacemaker have the same shared disk */
export function verdictOf(tallies: readonly Tally[], diskTunings: readonly string[]) {
  const loaded = tallies.filter((tally) => medianOf(tally, 'transactionsPerSecond') !== null);
  const outage = compareOutages(loaded);
  const throughput = compareThroughputs(
    loaded.filter(({ tuning }) => diskTunings.includes(tuning)),
  );
  return {
    complete: tallies.every(({ failures }) => failures.length === 0),
    ratios: { outage: outage?.ratio ?? null, throughput: throughput?.ratio ?? null },
    compared: { outage: outage?.rows ?? null, throughput: throughput?.rows ?? null },
  };
}

/** Each side's fastest row counts, whatever its tuning. */
function compareOutages(tallies: readonly Tally[]): Comparison | undefined {
  const outageOf = (tally: Tally) => medianOf(tally, 'outageMs') ?? Infinity;
  const fastestFirst = tallies.toSorted((a, b) => outageOf(a) - outageOf(b));
  const own = fastestFirst.find(isHoldfast);
  const other = fastestFirst.find((tally) => !isHoldfast(tally));
  return own && other && compare(own, other, 'outageMs');
}

/** Only rows of the same tuning are compared. The tuning that is worst for Holdfast counts. */
function compareThroughputs(tallies: readonly Tally[]): Comparison | undefined {
  const comparisons = tallies.filter(isHoldfast).flatMap((own) => {
    const other = tallies.find(({ peer, tuning }) => peer === 'pacemaker' && tuning === own.tuning);
    return other === undefined ? [] : [compare(own, other, 'transactionsPerSecond')];
  });
  return comparisons.toSorted((a, b) => (a.ratio ?? 0) - (b.ratio ?? 0)).at(0);
}

function compare(own: Tally, other: Tally, figure: keyof Measurement): Comparison {
  return {
    ratio: ratio(medianOf(own, figure), medianOf(other, figure)),
    rows: [titleOf(own), titleOf(other)],
  };
}

const isHoldfast = ({ peer }: RowName): boolean => peer === 'holdfast';

const medianOf = ({ runs }: Tally, figure: keyof Measurement): number | null =>
  median(runs.flatMap((run) => run[figure] ?? []));
