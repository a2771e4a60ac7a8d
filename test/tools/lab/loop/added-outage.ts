/**
 * The hostile user adds at most 10 s to an outage. A shorter outage proves that by itself. After a longer one, the
 * round is played again without the user, and the two outages are compared.
 *
 * The same schedule does not give the same timing, and a lost race can cost a lease or a backoff. So an excess is only
 * a suspicion, until each of three such pairs has shown it.
 */
import { seconds } from '../checkers/checker.ts';
import type { Violation } from '../checkers/index.ts';
import type { RoundRecord } from '../recording/record.ts';
import { findingsOf, type Played, type Tally, TRIES, violationText } from './run.ts';
import type { Schedule } from './schedule.ts';

export const MOST_ADDED_MS = 10_000;

/** The longest time in which no client of the group got an acknowledgement. */
export function longestOutageMs(
  { fromAt, toAt, writes }: Pick<RoundRecord, 'fromAt' | 'toAt' | 'writes'>,
  group: string,
): number {
  const answers = writes.flatMap((write) => (write.group === group ? write.answeredAt : []));
  return [fromAt, ...answers].reduce(
    (longest, at, index) => Math.max(longest, (answers[index] ?? toAt) - at),
    0,
  );
}

/** Plays a schedule, and the rounds that its comparison needs. Returns the round that decides. */
export async function playAndCompare(
  schedule: Schedule,
  play: (schedule: Schedule) => Promise<Played>,
  { tally, say }: { tally: Tally; say: (line: string) => void },
): Promise<Played> {
  const withoutUser = schedule.filter(({ fault }) => !fault.isBackground);
  for (let tries = 1; ; tries += 1) {
    const played = await play(schedule);
    if (withoutUser.length === schedule.length || findingsOf(played).length > 0) return played;
    const outages = played.record.groups.map(({ name }) => ({
      name,
      outageMs: longestOutageMs(played.record, name),
    }));
    for (const { name, outageMs } of outages) say(`    outage of ${name}: ${seconds(outageMs)}`);
    if (outages.every(({ outageMs }) => outageMs <= MOST_ADDED_MS)) return played;

    const baseline = await play(withoutUser);
    if (findingsOf(baseline).length > 0) return baseline;
    const excesses: Violation[] = [];
    for (const { name, outageMs } of outages) {
      const usualMs = longestOutageMs(baseline.record, name);
      const text = `${name} was down for ${seconds(outageMs)} with the hostile user, and ${seconds(usualMs)} without`;
      say(`    ${text}`);
      if (outageMs - usualMs > MOST_ADDED_MS) excesses.push({ checker: 'added-outage', text });
    }
    if (excesses.length === 0 || tries === TRIES) return { ...played, violations: excesses };
    tally.suspicions.push(...excesses.map(violationText));
  }
}
