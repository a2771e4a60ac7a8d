/** What the runner prints after a run, and whether that run has passed. Pure. */
import { TIERS, type TierName } from '../tiers.ts';
import { hasFailed, hasPassed, type Result, type Standing } from './result.ts';
import { decidesVerdict, releaseShardOf } from './shards.ts';
import type { Unit } from './units.ts';

/** A unit of the tier. `result` is from this run, and missing if this run has not finished the unit. */
export type Row = {
  readonly unit: Unit;
  readonly isChosen: boolean;
  readonly result: Result | undefined;
  readonly standing: Standing;
};

const SLOWEST_SHOWN = 15;

const seconds = (ms: number): string => (ms / 1_000).toFixed(0);
const durationMsOf = (rows: readonly Row[]): number =>
  rows.reduce((sum, { result }) => sum + (result?.durationMs ?? 0), 0);
const isGood = ({ result, standing }: Row): boolean =>
  result?.verdict === 'passed' && standing.kind !== 'flaky-case';

export function isGreen(rows: readonly Row[]): boolean {
  return rows.filter(({ unit, isChosen }) => isChosen && decidesVerdict(unit)).every(isGood);
}

export function slowestLines(rows: readonly Row[]): readonly string[] {
  const lines = rows
    .flatMap(({ result }) => result ?? [])
    .toSorted((a, b) => b.durationMs - a.durationMs)
    .slice(0, SLOWEST_SHOWN)
    .map(({ unit, durationMs }) => `${seconds(durationMs).padStart(7)}  ${unit}`);
  return lines.length === 0 ? [] : ['seconds  the slowest files and cases', ...lines];
}

/** One line for each shard of `release` that had units in this run. */
export function shardLines(rows: readonly Row[]): readonly string[] {
  const chosen = rows.filter(({ unit, isChosen }) => isChosen && unit.tier === 'release');
  return [...Map.groupBy(chosen, ({ unit }) => releaseShardOf(unit))].map(([shard, ofShard]) => {
    const passed = `${ofShard.filter(isGood).length} of ${ofShard.length} passed`;
    const decides = ofShard.some(({ unit }) => decidesVerdict(unit));
    const remark = decides ? '' : ' (experimental: this does not decide the verdict)';
    return `shard ${shard}: ${passed}, in ${seconds(durationMsOf(ofShard))} s${remark}`;
  });
}

function detailsOf({ verdict, tests, error, seed }: Result): readonly string[] {
  if (verdict === 'unfinished') return ['vitest has failed, so this has no verdict'];
  const notPassed = tests.filter((test) => test.verdict !== 'passed');
  const lines = notPassed.map((test) => `${test.verdict}: ${test.name}`);
  const causes = lines.length > 0 ? lines : [error?.split('\n')[0] ?? 'it has no tests'];
  return seed === undefined ? causes : [...causes, `--failed draws from the seed ${seed} again`];
}

const HEADINGS = {
  failed: (id: string) => `FAILED  ${id}`,
  flaky: (id: string) => `FLAKY   ${id} has passed, but it failed earlier on the same code`,
  'flaky-case': (id: string) =>
    `FLAKY   ${id} has passed, but it failed earlier on the same code. For a case, that is a failure.`,
} as const;

/** Names what has failed or is flaky in the whole tier, and the rounds that the laboratory has played again. */
export function findingLines(rows: readonly Row[]): readonly string[] {
  return rows.flatMap(({ unit, result, standing }) => {
    const inconclusive = result?.inconclusive ?? 0;
    const stalls = `STALL   ${unit.id} had ${inconclusive} inconclusive tries, because the host stalled`;
    const remarks = inconclusive > 0 ? [stalls] : [];
    if (!('failure' in standing)) return remarks;
    const when = result === undefined ? ' (in an earlier run)' : '';
    const details = detailsOf(standing.failure).map((line) => `          ${line}`);
    return [`${HEADINGS[standing.kind](unit.id)}${when}`, ...details, ...remarks];
  });
}

/** Where the whole tier stands, after a run that has not covered all of it. */
export function standingLines(tier: TierName, rows: readonly Row[]): readonly string[] {
  if (rows.every(({ result }) => result !== undefined)) return [];
  const count = (holds: (standing: Standing) => boolean): number =>
    rows.filter(({ standing }) => holds(standing)).length;
  const onOtherCode = count(({ kind }) => kind === 'passed-on-other-code');
  const notRun = count(({ kind }) => kind === 'not-run');
  return [
    `Of the ${rows.length} files and cases of ${tier}, ${count(hasPassed)} have passed on this code and ` +
      `${onOtherCode} on other code; ${count(hasFailed)} have failed, and ${notRun} have not run.`,
  ];
}

/** Counts the tests of this run. A unit that fails without a failed or skipped test counts as one failure. */
export function totalsLine(tier: TierName, rows: readonly Row[], durationMs: number): string {
  const verdicts = rows.flatMap(({ result, standing }) => {
    const ofTests = result?.tests.map(({ verdict }) => verdict) ?? [];
    const hasOtherFailure =
      result !== undefined &&
      hasFailed(standing) &&
      ofTests.every((verdict) => verdict === 'passed');
    return hasOtherFailure ? [...ofTests, 'failed'] : ofTests;
  });
  const counts = ['passed', 'failed', 'skipped'].map(
    (wanted) => `${verdicts.filter((verdict) => verdict === wanted).length} ${wanted}`,
  );
  return `${tier}: ${counts.join(', ')}, in ${seconds(durationMs)} s`;
}

export function otherTierLines(): readonly string[] {
  const lines = (withRoot: boolean): readonly string[] =>
    Object.entries(TIERS)
      .filter(([name, { needsRoot }]) => name !== 'fast' && needsRoot === withRoot)
      .map(([name, { holds, minutes }]) => {
        return `  npm test -- ${name.padEnd(8)} ${String(minutes).padStart(4)} min  ${holds}`;
      });
  return [
    'More tests that need only Node:',
    ...lines(false),
    'More tests that need root on Debian 12. They change nothing on the machine:',
    ...lines(true),
  ];
}
