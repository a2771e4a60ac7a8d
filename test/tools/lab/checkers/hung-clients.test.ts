import { expect, it } from 'vitest';
import type { RoundRecord } from '../recording/record.ts';
import { hungClients } from './hung-clients.ts';
import { judge } from './index.ts';
import { FAILOVER, faultOf, logged, QUIET } from './records.ts';

const SERVING = { ...logged(2, 'group db is serving here', { epoch: 2 }), at: 11_000 };
const endingAt = (endedAt: number | null) => [{ group: 'db', connectedAt: 0, endedAt }];
const HUNG: RoundRecord = { ...FAILOVER, log: [SERVING], waits: endingAt(null) };
const found = (change: Partial<RoundRecord>) => hungClients.check({ ...HUNG, ...change });

it.each<[string, Partial<RoundRecord>]>([
  ['is never told', {}],
  ['is told too late', { waits: endingAt(12_001) }],
  ['waits although only a third node has a new daemon', { log: [logged(3, 'starting'), SERVING] }],
  ['waits although the fault of the heir was over', { faults: [faultOf(2, { untilAt: 10_100 })] }],
])('reports a client that %s', (_, change) => {
  expect(found(change)).toEqual([expect.stringMatching(/^node2 served db from 11.00 s, and an/)]);
});

it.each<[string, Partial<RoundRecord>]>([
  ['is told in time', { waits: endingAt(12_000) }],
  ['still has time when the round ends', { toAt: 12_000 }],
  ['keeps its owner through an adoption', { log: [{ ...SERVING, facts: { epoch: 1 } }] }],
  ['has an heir with a new daemon', { log: [logged(2, 'starting'), SERVING] }],
  ['has an heir with a fault', { faults: [faultOf(2)] }],
  ['meets a fault of all nodes', { faults: [faultOf(1, { reach: 'cluster' })] }],
])('accepts a client that %s', (_, change) => {
  expect(found(change)).toEqual([]);
});

it('fails if its client has not connected, and says so if a set-up has none', () => {
  const waits = [{ group: 'db', connectedAt: null, endedAt: 5 }];
  expect(found({ waits })).toEqual([expect.stringMatching(/^deaf: /)]);
  expect(judge({ ...QUIET, waits: [] }, [hungClients]).unfed).toHaveLength(1);
});
