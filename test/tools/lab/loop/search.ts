/** The loop itself: one round after the other on one site, until the time is over or a checker finds a violation. */
import { assertDefined } from '../../../../src/lib/assert.ts';
import { messageOf } from '../../../../src/lib/error.ts';
import { playAndCompare } from './added-outage.ts';
import { keepEvidence } from './evidence.ts';
import { playSchedule } from './play-schedule.ts';
import { findingsOf, openSite, type Played, playUntilConclusive, type Tally } from './run.ts';
import { type Schedule, scheduleText } from './schedule.ts';
import type { Site, SiteChoice } from './site.ts';

/** What one cluster plays. */
export type Turn = {
  readonly choice: SiteChoice;
  /** The schedule of a round. Rounds count from 1. */
  readonly scheduleOf: (round: number) => Schedule;
  /** The arguments of the command that choose the site. */
  readonly siteArguments: string;
};

export type Search = {
  /** The clusters of a run go through these again and again. */
  readonly turns: readonly Turn[];
  readonly rounds: number;
  /** No round begins later than this after the first one. */
  readonly durationMs: number;
  /** After a violation, it goes on if the cluster has recovered. */
  readonly keepsGoing: boolean;
  /** The command of this run. */
  readonly command: string;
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
  const { turns, rounds } = wish;
  const most = turns[0]?.choice.setup.roundsOfACluster ?? Number.POSITIVE_INFINITY;
  const roundsOfACluster = Math.min(most, Math.ceil(rounds / turns.length));
  let endAt: number | undefined;
  for (let first = 1, clusters = 0; ; first += roundsOfACluster, clusters += 1) {
    const turn = assertDefined(turns[clusters % turns.length], 'a turn');
    const site = await openSite(turn.choice, say);
    endAt ??= Date.now() + wish.durationMs;
    const last = Math.min(wish.rounds, first + roundsOfACluster - 1);
    const result = await searchOn(site, { ...wish, ...turn, first, last, endAt }, tally, say);
    if (result.findings.length > 0 || last >= wish.rounds || Date.now() >= endAt) return result;
  }
}

/** The rounds that one cluster plays. */
type Part = Search &
  Turn & { readonly first: number; readonly last: number; readonly endAt: number };

/** Closes the site. */
async function searchOn(
  site: Site,
  wish: Part,
  tally: Tally,
  say: (line: string) => void,
): Promise<Result> {
  try {
    const rounds: Rounds = { failed: [], last: undefined };
    // The findings so far still count if the laboratory itself fails.
    const breakdowns = await playRounds(site, wish, rounds, { tally, say }).then(
      () => [],
      (error: unknown) => [`laboratory: ${messageOf(error)}`],
    );
    const { failed, last } = rounds;
    const findings = [...failed.flatMap(findingsOf), ...breakdowns];
    const showsLast = breakdowns.length > 0 || tally.isMostlyInconclusive;
    const shown = failed.length === 0 && showsLast && last !== undefined ? [last] : failed;
    return {
      findings,
      pages: shown.length === 0 ? [] : [await keepEvidence(site, wish.command, shown)],
    };
  } finally {
    await site.close();
  }
}

type Rounds = { readonly failed: Played[]; last: Played | undefined };

async function playRounds(
  site: Site,
  wish: Part,
  rounds: Rounds,
  { tally, say }: { tally: Tally; say: (line: string) => void },
): Promise<void> {
  const hasTime = () => Date.now() < wish.endAt;
  const play = (schedule: Schedule) => {
    const title = scheduleText(schedule);
    const again = `${wish.siteArguments} --schedule '${title}'`;
    return playUntilConclusive(
      site,
      { title, again, play: (round) => playSchedule(round, schedule) },
      { tally, say, mayRepeat: ({ suspicions }) => hasTime() || suspicions.length > 0 },
    );
  };
  for (let number = wish.first; number <= wish.last && hasTime(); number += 1) {
    site.checksArchive = number === wish.last;
    const played = await playAndCompare(wish.scheduleOf(number), play, { tally, say });
    rounds.last = played;
    if (findingsOf(played).length > 0) rounds.failed.push(played);
    if (!played.hasRecovered || (rounds.failed.length > 0 && !wish.keepsGoing)) return;
  }
}
