import { describe, expect, it } from 'vitest';
import { OK, type Outcome } from '../../../src/resources/agent.ts';
import { failed, notRunning } from '../../../src/resources/outcome.ts';
import { BusySpells } from '../../../src/resources/programs/busy-spells.ts';
import { LONGEST_START_MS } from '../../../src/resources/programs/start-progress.ts';

const DB = { group: 'db', name: 'db', startTimeoutMs: 100 };
const says = (line: string) => failed('APPLICATION_STARTING', line);
const REFUSED = failed('APPLICATION_NOT_ANSWERING', 'refused');
const SILENT = failed('MONITOR_TIMED_OUT', 'silent');

/** The status of each answer after the judgement: 190 is busy, 1 is a suspicion. */
function statuses(...answers: readonly [now: number, answer: Outcome, words?: string][]) {
  const spells = new BusySpells();
  return answers.map(
    ([now, answer, words = '']) => spells.judge(DB, answer, { now, words }).status,
  );
}

describe('an application that says that it is busy', () => {
  it('is left alone while its words change', () => {
    expect(
      statuses([0, says('1 %')], [99, says('1 %')], [500, says('2 %')], [599, says('2 %')]),
    ).toEqual([190, 190, 190, 190]);
  });

  it('is suspect when it has repeated itself for the start timeout', () => {
    const spells = new BusySpells();
    expect(spells.judge(DB, says('1 %'), { now: 0 })).toEqual({
      status: 190,
      code: 'RESOURCE_BUSY',
      detail: '1 %',
    });
    expect(spells.judge(DB, says('1 %'), { now: 100 })).toMatchObject({
      status: 1,
      detail: expect.stringMatching(/^no progress for .*: 1 %$/),
    });
  });

  it('gains no time by falling silent in between', () => {
    expect(statuses([0, says('a')], [50, SILENT], [100, says('a')])).toEqual([190, 1, 1]);
  });

  it('gets the whole time again after a good answer', () => {
    expect(statuses([0, says('a')], [50, OK], [100, says('a')])).toEqual([190, 0, 190]);
  });

  it('is suspect after a day, even if its words still change', () => {
    expect(statuses([0, says('a'), 'x'], [LONGEST_START_MS, says('b'), 'y'])).toEqual([190, 1]);
  });
});

describe("a program's own words about its recovery", () => {
  it('excuse a failed probe only if they have changed', () => {
    expect(
      statuses(
        [0, REFUSED, 'old'],
        [1, REFUSED, 'new'],
        [2, SILENT, 'new'],
        [3, SILENT, ''],
        [4, SILENT, 'new'],
      ),
    ).toEqual([1, 190, 1, 1, 1]);
  });

  it('renew the time of a probe that repeats itself', () => {
    expect(statuses([0, says('a'), 'x'], [90, says('a'), 'y'], [180, says('a'), 'y'])).toEqual([
      190, 190, 190,
    ]);
  });

  it('never excuse an exit', () => {
    expect(statuses([0, REFUSED, 'x'], [1, notRunning('gone'), 'y'])).toEqual([1, 7]);
  });
});
