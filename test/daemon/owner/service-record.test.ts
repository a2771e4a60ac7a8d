import { expect, it } from 'vitest';
import { ServiceRecord } from '../../../src/daemon/owner/service-record.ts';

const UP = { serves: true, hindrance: null, leasedUntilMs: Infinity };
const DOWN = { ...UP, serves: false };

function servingSince(sinceMs: number): ServiceRecord {
  const record = new ServiceRecord();
  record.observe(DOWN, 0);
  expect(record.unservedMs(sinceMs)).toBeNull();
  expect(record.observe(UP, sinceMs)).toBeNull();
  return record;
}

it('the interruption of a hung daemon begins at the end of its lease', () => {
  const record = servingSince(100);
  record.observe({ ...DOWN, leasedUntilMs: 2_000 }, 9_000);
  expect(record.observe(UP, 9_010)).toMatchObject({ lastedMs: 7_010 });
});

it('that of a hung application begins when its monitor last found it well', () => {
  const record = servingSince(100);
  record.doubt(3_000);
  record.observe(DOWN, 9_000);
  expect(record.unservedMs(9_500)).toBe(6_500);
});

it('a complaint that interrupts nothing is forgotten', () => {
  const record = servingSince(100);
  record.doubt(3_000);
  record.observe(UP, 4_000);
  const cause = { kind: 'change', node: 'n1', detail: '' } as const;
  record.observe({ ...DOWN, hindrance: cause }, 9_000);
  expect(record.observe(UP, 9_500)).toEqual({ lastedMs: 500, account: { cause, steps: [] } });
});

it('a new daemon knows since when an inherited group has been frozen', () => {
  const record = new ServiceRecord();
  record.inherit(2_000, 'n1', 9_000);
  expect(record.observe(UP, 9_500)?.lastedMs).toBe(7_500);
});
