/**
 * `npm test [-- TIER [WORD…] [OPTION…]]`: runs a tier of `tiers.ts`, by default `fast`, and records the results.
 *
 * The exit status is 0 only if every chosen test ran and passed; only the shard of volumes may fail. It is 1 if a test
 * failed or was skipped, if the run was interrupted, or if this machine cannot run the tier. It is 2 after misuse.
 */
import { BASICS, CORE_TIER, PROGRAMS_TIER } from '../sandbox/needs.ts';
import { type Needs, PackagesMissing, provide } from '../sandbox/packages.ts';
import { enterSandbox, whyNoSandbox } from '../sandbox/sandbox.ts';
import { TIERS, type TierName } from '../tiers.ts';
import { currentCommit, readCode } from './code.ts';
import { runUnits } from './execution.ts';
import { prepareRecord, RECORD_FOLDER, readRecord } from './record.ts';
import { choose, Misuse, parseRequest, USAGE } from './request.ts';
import { hasFailed, type Result, type Run, standingOf } from './result.ts';
import * as summary from './summary.ts';
import { type Unit, unitsOf } from './units.ts';

const tiersOf = (units: readonly Unit[]) => [...new Set(units.map(({ tier }) => tier))];

/** Reads the record once, and answers with a unit's results, oldest first. */
function readResults(units: readonly Unit[]): (unit: Unit) => readonly Result[] {
  const byUnit = Map.groupBy(tiersOf(units).flatMap(readRecord), ({ unit }) => unit);
  return ({ id }) => byUnit.get(id) ?? [];
}

function needsOf(tier: TierName, units: readonly Unit[]): Needs {
  if (tier === 'core') return CORE_TIER;
  return tiersOf(units).includes('programs') ? PROGRAMS_TIER : BASICS;
}

/** Starts this command again inside the sandbox, and installs there. Returns why that is impossible, or null. */
function prepareMachine(needs: Needs): string | null {
  const lack = whyNoSandbox();
  if (lack !== null) return `it needs root on Debian 12, but ${lack}.`;
  enterSandbox();
  try {
    provide(needs);
    return null;
  } catch (error) {
    if (!(error instanceof PackagesMissing)) throw error;
    return error.message;
  }
}

function printSummary(tier: TierName, rows: readonly summary.Row[], isInterrupted: boolean): void {
  const isWhole = rows.every(({ isChosen }) => isChosen);
  const paragraphs = [
    TIERS[tier].needsRoot ? summary.slowestLines(rows) : [],
    summary.shardLines(rows),
    summary.findingLines(rows),
    summary.standingLines(tier, rows),
    isInterrupted
      ? ['The run was interrupted. Add --resume to the same command to continue it.']
      : [],
    rows.some(({ standing }) => hasFailed(standing))
      ? [`--failed repeats the failures. The results are in ${RECORD_FOLDER}.`]
      : [],
    [summary.totalsLine(tier, rows, performance.now())],
    tier === 'fast' && isWhole ? summary.otherTierLines() : [],
  ];
  for (const lines of paragraphs) if (lines.length > 0) console.log(`\n${lines.join('\n')}`);
}

async function main(): Promise<number> {
  const request = parseRequest(process.argv.slice(2));
  const { tier } = request;
  const code = readCode();
  const run: Run = {
    begunAt: new Date().toISOString(),
    commit: currentCommit(),
    code: code.digest,
  };
  const units = await unitsOf(tier);
  const earlier = readResults(units);
  const standingBefore = (unit: Unit) => standingOf(unit, earlier(unit), code);
  const chosen = choose(units, request, standingBefore);

  const obstacle = TIERS[tier].needsRoot ? prepareMachine(needsOf(tier, chosen)) : null;
  if (obstacle !== null) {
    console.error(`The tier "${tier}" cannot run: ${obstacle}`);
    return 1;
  }
  const interruption = new AbortController();
  for (const name of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(name, () => interruption.abort());
  const { signal } = interruption;

  const { holds, minutes } = TIERS[tier];
  console.log(
    chosen.length === units.length
      ? `Running the tier ${tier}: ${holds}. This takes about ${minutes} minutes on two idle cores.`
      : `Running ${chosen.length} of the ${units.length} files and cases of the tier ${tier}.`,
  );
  for (const recorded of tiersOf(chosen)) prepareRecord(recorded);
  const failedSeedOf = (unit: Unit) => {
    const standing = standingBefore(unit);
    return 'failure' in standing ? standing.failure.seed : undefined;
  };
  await runUnits(chosen, { run, failedSeedOf, signal });

  const results = readResults(units);
  const rows = units.map((unit) => ({
    unit,
    isChosen: chosen.includes(unit),
    result: results(unit).findLast(({ begunAt }) => begunAt === run.begunAt),
    standing: standingOf(unit, results(unit), code),
  }));
  printSummary(tier, rows, signal.aborted);
  return summary.isGreen(rows) && !signal.aborted ? 0 : 1;
}

try {
  process.exitCode = await main();
} catch (error) {
  if (!(error instanceof Misuse)) throw error;
  console.error(`${error.message}\n${USAGE}`);
  process.exitCode = 2;
}
