/** The loop itself: one round after the other on one site, until the time is over or a checker finds a violation. */
import { keepEvidence } from './evidence.ts';
import { playSchedule } from './play-schedule.ts';
import { openSite, type Played, playUntilConclusive, type Tally, violationText } from './run.ts';
import { type Schedule, scheduleText } from './schedule.ts';
import type { SiteChoice } from './site.ts';

export type Search = {
  readonly choice: SiteChoice;
  /** The schedule of a round. Rounds count from 1. */
  readonly scheduleOf: (round: number) => Schedule;
  readonly rounds: number;
  /** No round begins later than this after the first one. */
  readonly durationMs: number;
  /** After a violation, it goes on if the cluster has recovered. */
  readonly keepsGoing: boolean;
  /** The command of this run, and its arguments that choose the site. */
  readonly command: string;
  readonly siteArguments: string;
};

export type Result = {
  /** One sentence for each violation. */
  readonly findings: readonly string[];
  /** The paths of the pages that explain them. */
  readonly pages: readonly string[];
};

export async function search(
  wish: Search,
  tally: Tally,
  say: (line: string) => void,
): Promise<Result> {
  const site = await openSite(wish.choice, say);
  try {
    const endAt = Date.now() + wish.durationMs;
    const hasTime = () => Date.now() < endAt;
    const failed: Played[] = [];
    let last: Played | undefined;
    for (let number = 1; number <= wish.rounds && hasTime(); number += 1) {
      const schedule = wish.scheduleOf(number);
      const title = scheduleText(schedule);
      const again = `${wish.siteArguments} --schedule '${title}'`;
      last = await playUntilConclusive(
        site,
        { title, again, play: (round) => playSchedule(round, schedule) },
        { tally, say, mayRepeat: hasTime },
      );
      if (findingsOf(last).length > 0) failed.push(last);
      if (!last.hasRecovered || (failed.length > 0 && !wish.keepsGoing)) break;
    }
    const shown =
      failed.length === 0 && tally.isMostlyInconclusive && last !== undefined ? [last] : failed;
    return {
      findings: failed.flatMap(findingsOf),
      pages: shown.length === 0 ? [] : [await keepEvidence(site, wish.command, shown)],
    };
  } finally {
    await site.close();
  }
}

/** A cluster that does not recover ends the run. So that is a finding even if the host has stalled. */
export function findingsOf({ violations, suspicions, hasRecovered }: Played): readonly string[] {
  return [...violations, ...(hasRecovered ? [] : suspicions)].map(violationText);
}
