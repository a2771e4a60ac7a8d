import { expect, it } from 'vitest';
import { assertDefined } from '../../../../src/lib/assert.ts';
import { END_AT, QUIET } from '../checkers/records.ts';
import { FAULTS } from '../faults/index.ts';
import { longestOutageMs, playAndCompare } from './added-outage.ts';
import { findingsOf, type Played, Tally } from './run.ts';
import { parseSchedule, type Schedule, scheduleText } from './schedule.ts';

const WITHOUT = 'move owner';
const WITH = `hostile-user owner; ${WITHOUT}`;

const down = (fromAt: number, untilAt: number) => ({
  ...QUIET,
  writes: QUIET.writes.filter(({ answeredAt }) => answeredAt <= fromAt || answeredAt >= untilAt),
});

/** Each round that is played has the next of these outages, in seconds, or a violation. */
async function compare(text: string, ...outcomes: (number | 'violation')[]) {
  const tally = new Tally();
  const titles: string[] = [];
  const play = async (schedule: Schedule): Promise<Played> => {
    const outcome = assertDefined(outcomes.shift(), 'another outcome');
    titles.push(scheduleText(schedule));
    return {
      title: '',
      again: '',
      record: down(0, outcome === 'violation' ? END_AT : 1_000 * outcome),
      violations: outcome === 'violation' ? [{ checker: 'leaks', text: 'a mount' }] : [],
      suspicions: [],
      unfed: [],
      hasRecovered: true,
      isInconclusive: false,
      isAlwaysSuspect: false,
    };
  };
  const played = await playAndCompare(parseSchedule(text, FAULTS), play, { tally, say() {} });
  return { titles, findings: findingsOf(played), suspicions: tally.suspicions };
}

it('an outage may last until the end of a round, and no write of another group ends it', () => {
  expect(longestOutageMs(down(5_000, 8_000), 'db')).toBe(3_000);
  expect(longestOutageMs(down(END_AT - 4_000, END_AT), 'db')).toBe(4_000);
  expect(longestOutageMs(QUIET, 'cache')).toBe(END_AT);
});

it('a round without the user, or with an outage of 10 s, is played once', async () => {
  expect(await compare(WITHOUT, 40)).toMatchObject({ titles: [WITHOUT], findings: [] });
  expect(await compare(WITH, 10)).toMatchObject({ titles: [WITH], findings: [] });
});

it('a longer outage passes if the other faults explain all but 10 s', async () => {
  const result = await compare(WITH, 30, 20);
  expect(result).toEqual({ titles: [WITH, WITHOUT], findings: [], suspicions: [] });
});

it('an excess is a suspicion, and in three pairs a violation', async () => {
  const excess = 'added-outage: db was down for 12.00 s with the hostile user, and 1.00 s without';
  expect(await compare(WITH, 12, 1, 2)).toMatchObject({ findings: [], suspicions: [excess] });
  expect(await compare(WITH, 12, 1, 12, 1, 12, 1)).toMatchObject({ findings: [excess] });
});

it('a violation in either round ends the comparison', async () => {
  expect(await compare(WITH, 'violation')).toMatchObject({ findings: ['leaks: a mount'] });
  expect(await compare(WITH, 12, 'violation')).toMatchObject({ findings: ['leaks: a mount'] });
});
