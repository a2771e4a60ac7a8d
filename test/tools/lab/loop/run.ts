/** Plays rounds on one site, repeats those that are inconclusive, and keeps the tally. */

import { seconds } from '../checkers/checker.ts';
import type { Violation } from '../checkers/index.ts';
import { keepTraces } from '../keep-traces.ts';
import { LabError } from '../kernel/index.ts';
import { kernelState } from '../kernel-state.ts';
import { type Outcome, playRound, Round, type RoundOptions, takeRecord } from './round.ts';
import { Site, type SiteChoice } from './site.ts';

/** How often one round is played at most. */
export const TRIES = 3;

export type Play = {
  /** The schedule, or the name of the case. */
  readonly title: string;
  /** The arguments of `npm run chaos` that play only this again. */
  readonly again: string;
  readonly play: (round: Round) => Promise<unknown>;
  readonly recoveryLimitMs?: number | undefined;
};

export type Played = Pick<Play, 'title' | 'again'> &
  Outcome & {
    /** Each try had a suspicion, so stalls no longer explain it. */
    readonly isAlwaysSuspect: boolean;
  };

export class Tally {
  /** Each try of a round counts. */
  rounds = 0;
  inconclusive = 0;
  faults = 0;
  acknowledged = 0;
  lost = 0;
  /** Acknowledged in a round that did not recover, so nobody could read them back. */
  unread = 0;
  /** What checkers of timing have found beside a stall, and outages that a repeat had to confirm. */
  readonly suspicions: string[] = [];
  readonly faultsByName: Record<string, number> = {};
  /** The checkers that the set-up could not feed, with the reason. */
  readonly unfed: Record<string, string> = {};

  add({ record, isInconclusive, hasRecovered, suspicions, unfed }: Outcome): void {
    this.rounds += 1;
    if (isInconclusive) this.inconclusive += 1;
    const faults = [...record.background, ...record.faults];
    this.faults += faults.length;
    this.acknowledged += record.writes.length;
    if (!hasRecovered) this.unread += record.writes.length;
    this.suspicions.push(...suspicions.map(violationText));
    for (const { lost } of record.audits) this.lost += lost.length;
    for (const { name } of faults) this.faultsByName[name] = (this.faultsByName[name] ?? 0) + 1;
    for (const { checker, text } of unfed) this.unfed[checker] = text;
  }

  /** Such a run has judged too little to pass. */
  get isMostlyInconclusive(): boolean {
    return this.inconclusive > this.rounds / 2;
  }
}

/** Opens a site, and waits until it is well. When that fails, nothing is left. */
export async function openSite(choice: SiteChoice, say: RoundOptions['say']): Promise<Site> {
  const site = await Site.open(choice, say);
  try {
    const [{ troubles = [] } = {}] = await new Round(site, { say }).recover();
    if (troubles.length > 0) {
      for (const node of site.lab.nodes) say(`${node.name}: kernel\n${await kernelState(node)}`);
      throw new LabError(
        'EXPECTATION_FAILED',
        `before any fault: ${troubles.join('; ')}. The logs: ${keepTraces(site.lab, 'chaos')}`,
      );
    }
    await site.all.cluster.settled();
    await takeRecord(site);
    return site;
  } catch (error) {
    await site.close();
    throw error;
  }
}

/** Plays a round until it is conclusive or finds a violation, or until `mayRepeat` says no. Returns its last try. */
export async function playUntilConclusive(
  site: Site,
  { title, again, play, recoveryLimitMs }: Play,
  {
    tally,
    say,
    mayRepeat = () => true,
  }: { tally: Tally; say: RoundOptions['say']; mayRepeat?: (outcome: Outcome) => boolean },
): Promise<Played> {
  let suspectTries = 0;
  for (let tries = 1; ; tries += 1) {
    say(`round ${tally.rounds + 1}: ${title}`);
    const outcome = await playRound(site, play, {
      say: (line) => say(`    ${line}`),
      recoveryLimitMs,
    });
    tally.add(outcome);
    for (const line of asText(outcome)) say(`    ${line}`);
    const isFinal =
      !outcome.isInconclusive || outcome.violations.length > 0 || !outcome.hasRecovered;
    if (outcome.suspicions.length > 0) suspectTries += 1;
    if (isFinal || tries === TRIES || !mayRepeat(outcome))
      return { title, again, ...outcome, isAlwaysSuspect: suspectTries === TRIES };
  }
}

export const violationText = ({ checker, text }: Violation): string => `${checker}: ${text}`;

/** A suspicion is a finding if it came in each try, or if the cluster has not recovered, which ends the run. */
export function findingsOf(played: Played): readonly string[] {
  const { violations, suspicions, hasRecovered, isAlwaysSuspect } = played;
  return [...violations, ...(hasRecovered && !isAlwaysSuspect ? [] : suspicions)].map(
    violationText,
  );
}

function asText({
  record,
  violations,
  suspicions,
  isInconclusive,
  hasRecovered,
}: Outcome): readonly string[] {
  const { assignments, groups, writes, recoveries, stalls } = record;
  const waited = seconds(recoveries.at(-1)?.waitedMs ?? 0);
  const recovery = `${hasRecovered ? 'well' : 'NOT well'} ${waited} after the last fault`;
  const longest = stalls.toSorted((a, b) => b.durationMs - a.durationMs)[0];
  return [
    `${recovery}; ${assignments.length - groups.length} new epochs, ${writes.length} acknowledged writes`,
    ...violations.map((violation) => `VIOLATION  ${violationText(violation)}`),
    ...(isInconclusive
      ? [`inconclusive: ${longest?.where} stalled for ${longest?.durationMs} ms`]
      : []),
    ...suspicions.map((suspicion) => `perhaps for that reason, ${violationText(suspicion)}`),
  ];
}
