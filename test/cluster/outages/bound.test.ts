/** A record stays within its bound, says what it has dropped, and never counts a lost time as served. */
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { decodeState, encodeState } from '../../../src/cluster/codec.ts';
import { bytesOf, OUTAGE_LIMIT, PAST_BYTES } from '../../../src/cluster/outages/bound.ts';
import { pack, unpack } from '../../../src/cluster/outages/packing.ts';
import { recordOf } from '../../../src/cluster/outages/records.ts';
import { Mask } from '../../../src/daemon/trace/mask.ts';
import { assertDefined } from '../../../src/lib/assert.ts';
import { gapSentences } from '../../../src/operator/explain/outage-gaps.ts';
import { definition } from '../a-cluster.ts';
import { DatedCluster } from './a-record.ts';

const [HOUR_MS, DAY_MS] = [3_600_000, 86_400_000];
const YEAR_MS = 365 * DAY_MS;
const SECRET = 'the program has printed a password';

/** The application crashes every `everyMs`, and is back two seconds later. */
function crashing(count: number, everyMs: number, name = 'app'): DatedCluster {
  const cluster = DatedCluster.serving();
  const account = {
    cause: {
      kind: 'failure',
      node: 'n1',
      resource: name,
      code: 'APPLICATION_EXITED',
      detail: SECRET,
    },
    steps: Array.from({ length: 12 }, (_, at) => {
      return {
        phase: 'application',
        resource: `${name}${at}`,
        agoMs: 1_900 - 150 * at,
        durationMs: 150,
      } as const;
    }),
  } as const;
  for (let at = 1; at <= count; at++) cluster.resume(1_000 + at * everyMs, 2_000, { account });
  return cluster;
}

const pastOf = ({ state }: DatedCluster) => assertDefined(recordOf(state, 'web'), 'a record').past;

it('an outage each fortnight fits whole for a year', () => {
  const report = crashing(26, 14 * DAY_MS).report(YEAR_MS);
  expect(report.outages.map(({ parts }) => parts !== null)).toEqual(Array(26).fill(true));
  expect(gapSentences(report)).toEqual([]);
});

const stormy = crashing(365 * 4, 6 * HOUR_MS);

it('with four outages a day, the sums of the year stay right, and the answer says what is gone', () => {
  const report = stormy.report(YEAR_MS + 1_000);
  expect(bytesOf(pastOf(stormy))).toBeLessThanOrEqual(PAST_BYTES);
  // The first start has a place too, because it is the last takeover.
  expect(report.outages).toHaveLength(OUTAGE_LIMIT - 1);
  expect(report.outages.at(-1)).toMatchObject({
    cause: { detail: SECRET },
    parts: expect.any(Array),
  });
  expect(report.outages[0]).toMatchObject({
    knownMs: 2_000,
    cause: { resource: 'app', detail: '' },
    parts: null,
  });
  expect(report.availability).toMatchObject({
    unplanned: 1_460,
    unplannedMs: 2_920_000,
    unknownMs: 0,
  });
  expect(gapSentences(report)).toEqual([
    expect.stringMatching(
      /^1361 outages up to .* no longer fit into its record. Their time still counts.$/,
    ),
    expect.stringMatching(/dropped the parts and messages of \d\d of them/),
  ]);
});

it('no time shows more service than there was, and its four shares add up', async () => {
  const moment = fc.integer({ min: 1_000, max: YEAR_MS });
  await fc.assert(
    fc.property(moment, moment, (a, b) => {
      const [sinceMs, untilMs] = [Math.min(a, b), Math.max(a, b)];
      const { servedMs, plannedMs, unplannedMs, unknownMs } = stormy.report(2 * YEAR_MS, {
        sinceMs,
        untilMs,
      }).availability;
      const downBefore = (ms: number) => {
        const [periods, restMs] = [
          Math.floor((ms - 1_000) / (6 * HOUR_MS)),
          (ms - 1_000) % (6 * HOUR_MS),
        ];
        return 2_000 * periods + Math.max(0, restMs - (6 * HOUR_MS - 2_000));
      };
      const downMs = downBefore(untilMs) - downBefore(sinceMs);
      expect(servedMs + plannedMs + unplannedMs + unknownMs).toBe(untilMs - sinceMs);
      expect(unplannedMs).toBeLessThanOrEqual(downMs);
      expect(unplannedMs + unknownMs).toBeGreaterThanOrEqual(downMs);
    }),
  );
});

it('a crash loop erases neither the failover that has caused it, nor the worst outage of the year', () => {
  const cluster = DatedCluster.serving()
    .resume(90_000, 60_000)
    .failOver(100_000, 'n2', 100)
    .serve(100_200);
  for (let at = 1; at <= 500; at++) cluster.resume(200_000 + at * 10_000, 2_000);
  const [worst, failover] = cluster.report(DAY_MS).outages;
  expect(worst).toMatchObject({ knownMs: 60_000, parts: expect.any(Array) });
  expect(failover).toMatchObject({
    knownMs: 300,
    cause: { detail: 'dark' },
    parts: expect.any(Array),
  });
});

it('an outage of which no moment is certain counts as neither planned nor unplanned', () => {
  const asked = { isQuorate: false, status: { served: false, unservedMs: 2_000 } };
  const { availability } = DatedCluster.serving().report(9_000, asked);
  expect(availability).toMatchObject({ unplanned: 0, possible: 1, unknownMs: 2_000 });
});

it('the longest names do not take a record beyond its bound', () => {
  expect(bytesOf(pastOf(crashing(150, HOUR_MS, 'x'.repeat(60))))).toBeLessThanOrEqual(PAST_BYTES);
});

it('other groups change nothing in it, although they push its entries out of the history', () => {
  const cluster = DatedCluster.serving().failOver(5_000, 'n2', 3_000).serve(5_130);
  const before = cluster.report(9_000);
  for (let at = 0; at < 600; at++) {
    const other = { ...definition(`g${at}`), resources: [] };
    cluster.at(6_000, { kind: 'define-group', definition: other, expectedRevision: 0, by: 'ann' });
  }
  expect(cluster.state.history.filter(({ group }) => group === 'web')).toEqual([]);
  expect(cluster.report(9_000)).toEqual(before);
});

it('maintenance is unknown time, except for the outages within it', () => {
  const cluster = DatedCluster.serving()
    .mode(2_000, 'maintenance', { kind: 'cluster' })
    .resume(4_000, 500);
  const served = { servedMs: 1_000, unplannedMs: 500, unknownMs: 2_500 };
  expect(cluster.report(5_000).availability).toMatchObject(served);
  const report = cluster.mode(5_000, 'online', { kind: 'cluster' }).report(9_000);
  expect(report.availability).toMatchObject({ ...served, servedMs: 5_000 });
  expect(gapSentences(report)).toEqual([expect.stringContaining('in maintenance for 3.0 s')]);
});

it('so is maintenance that no longer fits', () => {
  const cluster = DatedCluster.serving();
  for (let day = 1; day <= 100; day++)
    cluster.mode(day * DAY_MS, 'maintenance').mode(day * DAY_MS + HOUR_MS, 'online');
  expect(cluster.report(YEAR_MS).availability.unknownMs).toBe(100 * HOUR_MS);
});

it('the time before the record is not counted at all', () => {
  const report = DatedCluster.serving().report(9_000, { sinceMs: 0 });
  expect(report).toMatchObject({ sinceMs: 1_000, availability: { servedMs: 8_000 } });
  expect(gapSentences(report, 0)).toEqual([expect.stringMatching(/^Its record begins at /)]);
});

it('a record survives a snapshot, and packs to the same bytes again', () => {
  expect(decodeState(encodeState(stormy.state))).toEqual({ ok: true, value: stormy.state });
  expect(pack(unpack(pastOf(stormy)))).toEqual(pastOf(stormy));
});

it("a trace hides a program's words in it, and keeps the snapshot's length", () => {
  const bytes = encodeState(stormy.state);
  const masked = Buffer.from(new Mask('record').bytes(bytes), 'base64');
  expect(Buffer.from(bytes).includes(SECRET)).toBe(true);
  expect([masked.includes(SECRET), masked.length]).toEqual([false, bytes.length]);
});
