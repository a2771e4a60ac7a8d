import { describe, expect, it } from 'vitest';
import { DEFAULT_TIMEOUTS, deriveTimeouts } from '../../../../src/cluster/timing.ts';
import { FAULTS } from '../faults/index.ts';
import {
  checkSchedule,
  drawHiccupPair,
  drawSchedule,
  parseSchedule,
  parseSeed,
  type Step,
  scheduleText,
  type Table,
} from './schedule.ts';

const timeouts = deriveTimeouts(DEFAULT_TIMEOUTS);
const table: Table = {
  faults: FAULTS,
  groups: ['db', 'cache'],
  timeouts,
  nodes: 3,
  spareMb: 0,
  localDisks: 0,
  lab: 'native',
  isRouted: false,
  isReplicated: false,
};
const drawn = (seed: number, nodes = 3) =>
  Array.from({ length: 400 }, (_, round) => drawSchedule(seed, round + 1, { ...table, nodes }));

describe('a seed', () => {
  it.each([0, 2_438_031_526, 4_294_967_295])('may be %i, and has schedules of its own', (seed) => {
    expect(parseSeed(String(seed))).toBe(seed);
    const ofOtherHalf = drawn((seed + 2 ** 31) % 2 ** 32).map(scheduleText);
    expect(drawn(seed).map(scheduleText)).not.toEqual(ofOtherHalf);
  });

  it.each(['4294967296', '-1', '1.5', '1e3', ''])('"%s" is refused with the range', (text) => {
    expect(() => parseSeed(text)).toThrow('a whole number from 0 to 4294967295');
  });
});

describe('a drawn schedule', () => {
  it('is the same for the same seed, and shares no beginning with the next seed', () => {
    const [first, second] = [drawn(1).map(scheduleText), drawn(2).map(scheduleText)];
    expect(drawn(1).map(scheduleText)).toEqual(first);
    expect(second.slice(0, 5).filter((text) => first.slice(0, 10).includes(text))).toEqual([]);
  });

  it('is read back from its text', () => {
    for (const schedule of drawn(3))
      expect(parseSchedule(scheduleText(schedule), FAULTS)).toEqual(schedule);
  });

  it('has every fault, overlaps, and steps that aim at a moment', () => {
    const steps = drawn(4).flat();
    expect(new Set(steps.map(({ fault }) => fault))).toEqual(new Set(FAULTS));
    expect(steps.map(({ at }) => at)).toEqual(
      expect.arrayContaining(['assigned', 'stopping', 'starting']),
    );
    expect(steps.length).toBeGreaterThan(1.5 * 400);
  });

  it('has the hostile user only as its first step, and the same other faults without that user', () => {
    const faults = FAULTS.filter(({ name }) => name !== 'hostile-user');
    for (const [index, schedule] of drawn(8).entries()) {
      const without = scheduleText(drawSchedule(8, index + 1, { ...table, faults }));
      expect([without, `hostile-user owner; ${without}`]).toContain(scheduleText(schedule));
    }
  });

  it('lets at most one fault stay, and only one that the cluster must bear', () => {
    const withStaying = drawn(5).filter((schedule) =>
      schedule.some(({ lasts }) => lasts === 'stays'),
    );
    expect(withStaying.length).toBeGreaterThan(50);
    for (const schedule of withStaying) {
      expect(
        schedule.filter(({ lasts }) => lasts === 'stays').map(({ fault }) => fault.canStay),
      ).toEqual([true]);
      expect(schedule.map(({ fault }) => fault.name)).not.toContain('disarm');
    }
  });

  it('often has only hiccups, so that a failover has no excuse', () => {
    const isHiccup = ({ fault, lasts }: Step) =>
      fault.isBackground || (lasts !== 'stays' && lasts < (fault.bearableMs?.(timeouts) ?? 0));
    expect(drawn(7).filter((schedule) => schedule.every(isHiccup)).length).toBeGreaterThan(80);
  });

  it('lets a fault of two servers stay only if it is alone', () => {
    const withStaying = drawn(6, 2).filter((schedule) =>
      schedule.some(({ lasts }) => lasts === 'stays'),
    );
    expect(
      new Set(withStaying.map((steps) => steps.filter(({ fault }) => !fault.isBackground).length)),
    ).toEqual(new Set([1]));
  });
});

it('a pair of hiccups overlaps, and ends before either of them is severe', () => {
  const pairs = Array.from({ length: 400 }, (_, round) => drawHiccupPair(1, round + 1, table));
  for (const [first, second] of pairs) {
    expect(second.fault).not.toBe(first.fault);
    expect(second.afterMs).toBeLessThanOrEqual(Number(first.lasts));
    for (const { fault, afterMs, lasts } of [first, second])
      expect(afterMs + Number(lasts)).toBeLessThan(fault.bearableMs?.(timeouts) ?? 0);
  }
  expect(pairs.map((pair) => pair.map(({ fault }) => fault.name))).toContainEqual([
    'storage-pause',
    'partition',
  ]);
});

it.each([
  ['freeze', 'is not: [at MOMENT]'],
  ['melt owner', 'names none of the faults'],
  ['at dawn freeze owner', 'names none of the moments'],
  ['freeze boss', 'names no node'],
  ['freeze node4', 'there is no node4'],
  ['move owner of web', 'there is no group web'],
  ['move owner; hostile-user owner', 'must be the first step'],
  ['witness-loss owner', 'makes no sense in this set-up'],
  ['standby-kill standby', 'makes no sense in this set-up'],
])('the schedule "%s" is refused', (text, why) => {
  expect(() => checkSchedule(parseSchedule(text, FAULTS), table)).toThrow(why);
});
