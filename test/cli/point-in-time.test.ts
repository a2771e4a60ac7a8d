import { expect, it } from 'vitest';
import { pointInTime } from '../../src/cli/point-in-time.ts';

const NOW = Temporal.ZonedDateTime.from('2027-01-09T10:30[Europe/Berlin]');
const read = (text: string) => new Date(pointInTime(text, undefined, NOW)).toISOString();

it.each([
  ['2026-12-18', '2026-12-17T23:00:00.000Z'],
  ['2026-07-01 17:05', '2026-07-01T15:05:00.000Z'],
  ['2026-12-18T17:05:09Z', '2026-12-18T17:05:09.000Z'],
  ['2026-12-18 17:05+09:00', '2026-12-18T08:05:00.000Z'],
  ['Dec 18 17:05:09', '2026-12-18T16:05:09.000Z'],
  ['Jan  8 03:00', '2027-01-08T02:00:00.000Z'],
  ['2027-01-09 9:05', '2027-01-09T08:05:00.000Z'],
  ['08:15', '2027-01-09T07:15:00.000Z'],
  ['today', '2027-01-08T23:00:00.000Z'],
  ['yesterday', '2027-01-07T23:00:00.000Z'],
  ['90min', '2027-01-09T08:00:00.000Z'],
  ['-2h', '2027-01-09T07:30:00.000Z'],
  ['30d ago', '2026-12-10T09:30:00.000Z'],
  ['99999w', '1970-01-01T00:00:00.000Z'],
])('%s is %s', (text, expected) => {
  expect(read(text)).toBe(expected);
});

it.each(['', '12', '3m', '2026-02-30', '18.12.2026', 'Feb 30', 'Foo 1', '25:00', 'constructor'])(
  '"%s" is refused with the forms that are known',
  (text) => {
    expect(() => read(text)).toThrow(/expected a time such as '2026-12-18 17:05'/);
  },
);
