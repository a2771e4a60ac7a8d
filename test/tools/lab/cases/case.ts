/**
 * A case is a fixed round of the fault loop: a scenario with assertions of its own, a bug that a seed has found, or a
 * negative control. All checkers judge it, so it states only what is special to it.
 */
import { FAULTS } from '../faults/index.ts';
import { playSchedule } from '../loop/play-schedule.ts';
import type { Round } from '../loop/round.ts';
import { parseSchedule } from '../loop/schedule.ts';
import type { SiteChoice } from '../loop/site.ts';

export type Case = {
  readonly name: string;
  readonly about: string;
  /** Cases that follow each other and name the same object share one cluster. */
  readonly site: SiteChoice;
  play(round: Round): Promise<unknown>;
  /** A negative control passes if each of these matches a violation, which is written as "checker: text". */
  readonly isControlOf?: readonly RegExp[];
  /** A case that cannot recover need not wait for the usual time. */
  readonly recoveryLimitMs?: number;
};

/** The `play` of a case that is only a schedule. */
export function schedule(text: string): Case['play'] {
  const steps = parseSchedule(text, FAULTS);
  return (round) => playSchedule(round, steps);
}
