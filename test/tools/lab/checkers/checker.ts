/** A checker is a pure function of a round's record. It asks no machine, and it fails if it has heard nothing. */
import type { JournalEntry } from '../journal.ts';
import type { Recording, RoundRecord } from '../recording/record.ts';

export type Checker<Record extends Recording = RoundRecord> = {
  readonly name: string;
  /**
   * Only a checker of timing has this. A stall of this length can explain what it finds, so it does not judge a round
   * that had one. A checker of safety judges every round.
   */
  readonly excusedByStallMs?: (record: Record) => number;
  /** Why this set-up cannot feed it, or null. The result names such checkers. */
  readonly lacks?: (record: Record) => string | null;
  /** One sentence for each violation. */
  check(record: Record): readonly string[];
};

/** A period of the host's wall clock. */
export type Period = { readonly fromAt: number; readonly untilAt: number };

export const periodOf = (entry: JournalEntry, { toAt }: Recording): Period => ({
  fromAt: entry.fromAt,
  untilAt: entry.untilAt ?? toAt,
});

/** Whether two periods overlap, or lie at most `marginMs` apart. */
export const overlap = (a: Period, b: Period, marginMs = 0): boolean =>
  a.fromAt <= b.untilAt + marginMs && b.fromAt <= a.untilAt + marginMs;

export const contains = ({ fromAt, untilAt }: Period, at: number): boolean =>
  fromAt <= at && at <= untilAt;

export const seconds = (ms: number): string => `${(ms / 1_000).toFixed(2)} s`;

/** A moment as the page of a failure shows it: counted from the beginning of the round. */
export const moment = ({ fromAt }: Recording, at: number): string => seconds(at - fromAt);

/** The sum of the stalls that touch a period. */
export function stalledMs({ stalls }: Recording, period: Period): number {
  return stalls
    .filter(({ fromAt, durationMs }) => overlap({ fromAt, untilAt: fromAt + durationMs }, period))
    .reduce((sum, { durationMs }) => sum + durationMs, 0);
}
