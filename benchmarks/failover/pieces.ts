/**
 * A result is made of pieces: each is what one laboratory saw of one fault, and a later one is added
 * to those before (`--add`), so that hundreds of runs need no hour without a break. The figures are
 * reckoned again from all runs each time.
 */
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { DEFAULT_TIMEOUTS, type Timeouts } from '../../src/cluster/timing.ts';
import type { Timeline } from '../../src/operator/api/operator.ts';
import { type Spread, spread } from '../quantile.ts';
import { resultsDirectory } from '../results.ts';
import type { Floor } from './floor.ts';
import { html } from './html.ts';

export type Run = {
  readonly outageMs: number;
  readonly dualAnswersMs: number;
  /** Of the machine's disk, on which the nodes' logs lie, while the run lasted. */
  readonly longestSyncMs: number;
  readonly from: string;
  readonly to: string;
  /** As the cluster's own history tells; empty where nothing moved. */
  readonly phasesMs: Readonly<Record<string, number>>;
  /** Begin and duration on the clock that timed them, by node. */
  readonly timings: Timeline['timings'];
  readonly evidence: string;
};

export type Piece = {
  readonly machine: string;
  readonly load: { readonly before: string; readonly after: string };
  /** The same steps by hand on a warm standby, in this laboratory; null: it was ended before. */
  readonly floor: Floor | null;
  /** Beside a move: the same by hand, from an owner that stops gracefully. */
  readonly moved?: Floor | null;
  readonly acknowledged: number;
  readonly lost: number;
  /** Why it ended before its last run, when something other than the time was the reason. */
  readonly failed: string | null;
  readonly runs: readonly Run[];
};

export type Subject = Timeouts & {
  readonly lab: string;
  readonly fault: string;
  /** How long the application needs to start, and whether it is started early and waits. */
  readonly startMs: number;
  readonly prestart: boolean;
};

export type Result = Subject & {
  readonly runs: number;
  readonly outageMs: Spread;
  /** Medians. */
  readonly phasesMs: Readonly<Record<string, number>>;
  /** The median of all takeovers by hand; null: none was made. */
  readonly floorMs: number | null;
  readonly ratio: number | null;
  /** Of a move: the median of all moves by hand. */
  readonly movedByHandMs?: number;
  readonly dualAnswersMs: number;
  readonly lost: number;
  readonly acknowledged: number;
  readonly failed: number;
};

export type Kept = Result & { readonly pieces: readonly Piece[] };

export function summary({ detectionMs, ...subject }: Subject, pieces: readonly Piece[]): Result {
  const runs = pieces.flatMap((piece) => piece.runs);
  const outageMs = spread(runs.map((run) => run.outageMs));
  const byHand = pieces.flatMap(({ floor }) => floor?.runs ?? []);
  const moved = pieces.flatMap((piece) => piece.moved?.runs ?? []);
  const floorMs = byHand.length === 0 ? null : spread(byHand).p50;
  const sum = (of: (piece: Piece) => number): number =>
    pieces.reduce((all, piece) => all + of(piece), 0);
  return {
    ...subject,
    runs: runs.length,
    outageMs,
    phasesMs: medians(runs),
    detectionMs,
    floorMs,
    ratio: floorMs === null ? null : Math.round((outageMs.p50 / floorMs) * 100) / 100,
    ...(moved.length === 0 ? {} : { movedByHandMs: spread(moved).p50 }),
    dualAnswersMs: Math.max(0, ...runs.map((run) => run.dualAnswersMs)),
    lost: sum(({ lost }) => lost),
    acknowledged: sum(({ acknowledged }) => acknowledged),
    failed: sum(({ failed }) => (failed === null ? 0 : 1)),
  };
}

/** Writes figures and page; with `add`, what an earlier call has left there is part of them. */
export function keep(
  subject: Subject,
  piece: Piece,
  { add, label }: { readonly add: boolean; readonly label: string },
): Result {
  const results = resultsDirectory();
  mkdirSync(results, { recursive: true });
  const { lab, detectionMs, leaseMs, fault, prestart } = subject;
  const detection = detectionMs === DEFAULT_TIMEOUTS.detectionMs ? '' : `detection-${detectionMs}`;
  const lease = leaseMs === DEFAULT_TIMEOUTS.leaseMs ? '' : `lease-${leaseMs}`;
  const parts = ['failover', lab, fault, detection, lease, prestart ? 'prestart' : '', label];
  const path = join(results, parts.filter((part) => part !== '').join('-'));
  const pieces = [...(add ? earlier(`${path}.json`) : []), piece];
  const result = summary(subject, pieces);
  writeFileSync(`${path}.json`, text({ ...result, pieces }));
  writeFileSync(`${path}.html`, html({ ...result, pieces }));
  process.stderr.write(`${path}.html\n`);
  return result;
}

function earlier(path: string): readonly Piece[] {
  return existsSync(path) ? (JSON.parse(readFileSync(path, 'utf8')) as Kept).pieces : [];
}

/** A run is a line. */
function text({ pieces, ...result }: Kept): string {
  const all = pieces.map(({ runs, ...piece }) => {
    const lines = runs.map((run) => JSON.stringify(run)).join(',\n');
    return `${JSON.stringify(piece).slice(0, -1)},"runs":[\n${lines}\n]}`;
  });
  return `${JSON.stringify(result).slice(0, -1)},"pieces":[\n${all.join(',\n')}\n]}\n`;
}

export function medians(runs: readonly Run[]): Readonly<Record<string, number>> {
  const names = [...new Set(runs.flatMap(({ phasesMs }) => Object.keys(phasesMs)))];
  return Object.fromEntries(
    names.map((name) => [name, spread(runs.flatMap((run) => run.phasesMs[name] ?? [])).p50]),
  );
}
