import { expect, it } from 'vitest';
import { ServiceRecord } from '../../../src/daemon/owner/service-record.ts';
import { CLIENT_ROUNDS, ROUND_MS } from '../../../src/detector/client-network.ts';

const UP = { serves: true, hindrance: null, leasedUntilMs: Infinity, suspicion: null };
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

const cause = { kind: 'network', node: 'n1', detail: '' } as const;
const suspectedSince = (sinceMs: number) => ({ ...UP, suspicion: { cause, sinceMs } });

it('a suspicion that proves harmless is reported once, and interrupts nothing', () => {
  const record = servingSince(100);
  expect(record.observe(suspectedSince(3_000), 8_000)).toBeNull();
  expect(record.observe(suspectedSince(4_000), 9_000)).toBeNull();
  expect(record.unservedMs(9_000)).toBe(0);
  const account = { cause, suspicion: { cause, durationMs: 7_000 }, steps: [] };
  expect(record.observe(UP, 10_000)).toEqual({ lastedMs: 0, account });
  expect(record.observe(UP, 11_000)).toBeNull();
});

it('a suspicion ends where an interruption begins', () => {
  const record = servingSince(100);
  record.observe(suspectedSince(3_000), 8_000);
  record.observe(DOWN, 9_000);
  expect(record.observe(UP, 9_500)).toMatchObject({
    lastedMs: 500,
    account: { suspicion: { durationMs: 6_000 } },
  });
});

it('a suspicion that the monitor confirms becomes a part of the interruption', () => {
  const record = servingSince(100);
  record.observe(suspectedSince(3_000), 8_000);
  record.doubt(3_002);
  record.observe(DOWN, 18_000);
  expect(record.observe(UP, 19_000)).toEqual({
    lastedMs: 16_000,
    account: { cause: null, steps: [] },
  });
});

it('a suspicion is not older than the service', () => {
  const record = servingSince(5_000);
  record.observe(suspectedSince(0), 6_000);
  expect(record.observe(UP, 7_000)?.account.suspicion?.durationMs).toBe(2_000);
});

it('the silence of a network on which only clients were heard counts from the last client', () => {
  const record = servingSince(100);
  record.doubtReach('only-clients', 10_000);
  record.observe(UP, 10_000);
  record.doubtReach('lost', 60_000);
  record.observe(DOWN, 60_000);
  expect(record.unservedMs(60_000)).toBeGreaterThan(CLIENT_ROUNDS * ROUND_MS);
});
