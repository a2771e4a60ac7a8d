/** All checkers, and the verdict on a round. Safety is always judged, and timing only if the host did not stall. */
import type { Recording } from '../recording/record.ts';
import { archive } from './archive.ts';
import type { Checker } from './checker.ts';
import { crashes } from './crashes.ts';
import { epochs } from './epochs.ts';
import { equalLegs } from './equal-legs.ts';
import { hungClients } from './hung-clients.ts';
import { lateWrites } from './late-writes.ts';
import { leaks } from './leaks.ts';
import { lostWrites } from './lost-writes.ts';
import { needlessHarm } from './needless-harm.ts';
import { noMajority } from './no-majority.ts';
import { oneSpeaker } from './one-speaker.ts';
import { oneWriter } from './one-writer.ts';
import { outages } from './outages.ts';
import { plannedMoves } from './planned-moves.ts';
import { recovery } from './recovery.ts';
import { rootFiles } from './root-files.ts';
import { status } from './status.ts';

/** These need neither the loop's clients nor its list of faults, so they also judge the scripted scenarios. */
export const RECORDING_CHECKERS: readonly Checker<Recording>[] = [
  lateWrites,
  oneWriter,
  oneSpeaker,
  noMajority,
  crashes,
];

export const CHECKERS: readonly Checker[] = [
  lostWrites,
  archive,
  ...RECORDING_CHECKERS,
  equalLegs,
  leaks,
  rootFiles,
  epochs,
  plannedMoves,
  recovery,
  needlessHarm,
  status,
  hungClients,
  outages,
];

export type Violation = { readonly checker: string; readonly text: string };

export type Judgement = {
  readonly violations: readonly Violation[];
  /** What checkers of timing have found that a stall may explain. It fails nothing. */
  readonly suspicions: readonly Violation[];
  /** A checker of timing could not judge, because of a stall. */
  readonly isInconclusive: boolean;
  /** The checkers that this set-up cannot feed, each with the reason. */
  readonly unfed: readonly Violation[];
};

export function judge<Record extends Recording>(
  record: Record,
  checkers: readonly Checker<Record>[],
): Judgement {
  const longestStallMs = Math.max(0, ...record.stalls.map(({ durationMs }) => durationMs));
  const isExcused = ({ excusedByStallMs }: Checker<Record>) =>
    excusedByStallMs !== undefined && longestStallMs >= excusedByStallMs(record);
  const unfed = checkers.flatMap(({ name, lacks }) => {
    const text = lacks?.(record) ?? null;
    return text === null ? [] : { checker: name, text };
  });
  const fed = checkers.filter(({ name }) => !unfed.some(({ checker }) => checker === name));
  const findingsOf = (checker: Checker<Record>) =>
    checker.check(record).map((text) => ({ checker: checker.name, text }));
  return {
    violations: fed.filter((checker) => !isExcused(checker)).flatMap(findingsOf),
    suspicions: fed.filter(isExcused).flatMap(findingsOf),
    isInconclusive: fed.some(isExcused),
    unfed,
  };
}
