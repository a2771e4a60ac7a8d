/** Which outages the entries of the log make. Each case also runs on the history of the previous release. */
import { describe, expect, it } from 'vitest';
import type { GroupDefinition } from '../../../src/cluster/definition.ts';
import { MINIMUM_LEVEL, RECORD_LEVEL } from '../../../src/cluster/level.ts';
import { recordOf } from '../../../src/cluster/outages/records.ts';
import { DEFAULT_POLICY } from '../../../src/cluster/policy.ts';
import { causesText } from '../../../src/operator/explain/outage.ts';
import { assign, definition, onN1 } from '../a-cluster.ts';
import { DatedCluster, SILENCE } from './a-record.ts';

describe.each([RECORD_LEVEL, MINIMUM_LEVEL])('at feature level %i', (level) => {
  const serving = () => DatedCluster.serving(level);
  const stopped = () =>
    serving().mode(1_900, 'standby').release(2_000, { reason: 'boot' }).stop(2_100);

  it('a first start is no outage, and the record begins at its end', () => {
    expect(serving().report(9_000)).toMatchObject({ outages: [], recordedSinceMs: 1_000 });
  });

  it('a failover begins when the group was last known to be served', () => {
    const cluster = serving().failOver(5_000, 'n2', 3_000).serve(5_130);
    expect(cluster.outages()).toEqual(['2000-5130 failover from n1 to n2']);
    expect(causesText(cluster.newest())).toBe('n1 stopped answering (dark)');
  });

  it('if no node knows that moment, the time since its last service is unknown', () => {
    const cluster = serving().resume(3_000, 500).failOver(5_000, 'n2', null).serve(5_130);
    expect(cluster.outages().at(-1)).toBe('3000?5000-5130 failover from n1 to n2');
  });

  it.each([5_100, 5_200])('another node may supply that moment, at %i', (atMs) => {
    const late = { kind: 'last-served', group: 'web', epoch: 1, node: 'n3' } as const;
    const cluster = serving().failOver(5_000, 'n2', null);
    if (atMs > 5_130) cluster.serve(5_130);
    cluster.at(atMs, { ...late, unservedMs: atMs - 2_000 });
    if (atMs < 5_130) cluster.serve(5_130);
    expect(cluster.outages()).toEqual(['2000-5130 failover from n1 to n2']);
    expect(recordOf(cluster.state, 'web')?.totals).toMatchObject({
      unplannedMs: 3_130,
      unknownMs: 0,
    });
  });

  it('a failover at feature level 2 begins with its detection', () => {
    const timings = [
      { phase: 'detect', node: 'n3', startedMs: 7, durationMs: 222, incarnation: 1 },
    ] as const;
    const cluster = serving().assign(5_000, 'n2', { evidence: SILENCE, timings }).serve(5_130);
    expect(cluster.outages()).toEqual(['4778-5130 failover from n1 to n2']);
  });

  it('after a recovery, nothing is known about the time before', () => {
    const recover = { kind: 'recover', survivors: ['n2'], epochJump: 9, by: 'ann' } as const;
    const cluster = serving().at(4_000, recover).mode(4_500, 'online', { kind: 'cluster' });
    expect(cluster.assign(5_000, 'n2').serve(5_130).outages()).toEqual([
      '1000?5000-5130 failover from n1 to n2',
    ]);
  });

  it('a move includes the stop on the old owner, and says who has ordered it', () => {
    const cluster = serving()
      .release(3_000)
      .stop(4_000, { unservedMs: 900 })
      .assign(5_000, 'n2')
      .serve(5_130);
    expect(cluster.outages()).toEqual(['3000-5130 move from n1 to n2']);
    expect(cluster.newest()).toMatchObject({
      isPlanned: true,
      cause: { kind: 'move', detail: 'ann' },
    });
  });

  it('the flush before a move is no part of it, because the owner still serves', () => {
    const cluster = serving().release(3_000);
    expect(cluster.outages(9_000, { status: { served: true } })).toEqual([]);
    cluster.stop(20_000, { unservedMs: 750 }).assign(20_010, 'n2').serve(20_100);
    expect(cluster.outages()).toEqual(['19000-20100 move from n1 to n2']);
  });

  it('a move away from a stalled owner is a failover that includes the stall', () => {
    const cluster = serving()
      .release(3_000, { unservedMs: 1_500 })
      .stop(3_100)
      .assign(5_000, 'n2')
      .serve(5_130);
    expect(cluster.outages()).toEqual(['1500-5130 failover from n1 to n2']);
  });

  it('an owner that has seen its application hang moves the beginning back', () => {
    const cluster = serving()
      .release(3_000, { unservedMs: 100 })
      .stop(4_000, { unservedMs: 2_500 });
    expect(cluster.assign(5_000, 'n2').serve(5_130).outages()).toEqual([
      '1500-5130 failover from n1 to n2',
    ]);
  });

  it('a move during which the old owner dies is unplanned', () => {
    const cluster = serving().release(3_000).failOver(5_000, 'n2', 100).serve(5_130);
    expect(cluster.newest()).toMatchObject({
      startMs: 3_000,
      isPlanned: false,
      setback: { kind: 'node-lost' },
    });
  });

  it('a failed move is one outage, with both its causes', () => {
    const cluster = serving()
      .release(3_000)
      .stop(3_100)
      .assign(3_110, 'n2')
      .stop(19_000)
      .fail(19_001);
    cluster.assign(20_000, 'n3').serve(24_100);
    expect(cluster.outages()).toEqual(['3000-24100 failed move from n1, then served by n3']);
    expect(causesText(cluster.newest())).toBe(
      'a move was ordered (ann); then it failed on n2 (APPLICATION_EXITED: wrong password)',
    );
  });

  it('a graceful stop is planned, unless its owner then reports a failure', () => {
    const cluster = serving().stop(3_000, { unservedMs: 100 });
    expect(cluster.newest(3_000)).toMatchObject({ isPlanned: true, cause: { kind: 'shutdown' } });
    expect(cluster.fail(3_001).newest()).toMatchObject({
      isPlanned: false,
      cause: { kind: 'failure' },
      setback: undefined,
    });
  });

  it('the late stop of an old epoch is no outage', () => {
    const cluster = serving().assign(5_000, 'n2', { unservedMs: 0, leaseRemainderMs: 9 });
    cluster.stop(5_100, { ...onN1, clean: false }).serve(5_130);
    expect(cluster.outages()).toEqual(['5000-5130 failover from n1 to n2']);
  });

  it('an interruption is in its place, even if its entry comes after a failover', () => {
    const cluster = serving().failOver(5_000, 'n2', 0).serve(5_130);
    expect(cluster.resume(9_000, 7_000, { epoch: 1, node: 'n1', lastedMs: 500 }).outages()).toEqual(
      ['2000-2500 outage on n1', '5000-5130 failover from n1 to n2'],
    );
    expect(recordOf(cluster.state, 'web')?.present).toMatchObject({ owner: 'n2', sinceMs: 5_130 });
  });

  it('an interruption does not begin before the service that it interrupts', () => {
    expect(serving().resume(1_400, 500).outages()).toEqual(['1000-1400 outage on n1']);
  });

  it('a group is served since the end of its last interruption, not since that entry', () => {
    const { state } = serving().resume(9_000, 3_000, { lastedMs: 500 });
    expect(recordOf(state, 'web')?.present).toMatchObject({ kind: 'served', sinceMs: 6_500 });
  });

  it('a group that has failed on every node has an outage, although it has never served', () => {
    const cluster = new DatedCluster().at(100, { kind: 'set-level', level });
    expect(cluster.assign(500, 'n1').fail(550).assign(700, 'n2').fail(750).outages()).toEqual([
      '500- failed to start',
    ]);
  });

  it('a stop lasts until the group serves again', () => {
    const cluster = stopped().mode(30_000, 'online').assign(30_010, 'n2').serve(30_100);
    expect(cluster.outages()).toEqual(['2000-30100 stop on n1, start on n2']);
    expect(cluster.newest().parts).toContainEqual(
      expect.objectContaining({ waitsFor: 'operator', durationMs: 27_900 }),
    );
  });

  it('a start that fails begins a new outage, and the stop stays planned', () => {
    const cluster = stopped().mode(8_000, 'online').assign(8_010, 'n2').fail(8_100);
    expect(cluster.outages()).toEqual(['2000-8000 stop on n1', '8000- failed to start']);
  });

  it('a stop during an outage does not make the rest of it planned', () => {
    const cluster = serving()
      .fail(2_000, { unservedMs: 0 })
      .mode(3_000, 'standby')
      .mode(9_000, 'online');
    expect(cluster.assign(9_010, 'n1').serve(9_100).outages()).toEqual(['2000-9100 outage on n1']);
  });

  it.each([
    [{ kind: 'cluster' }, 3_000],
    [{ kind: 'group', group: 'web' }, 3_000],
    [{ kind: 'resource', group: 'web', resource: 'app' }, 3_000],
    [{ kind: 'node', node: 'n1' }, 3_000],
    [{ kind: 'node', node: 'n2' }, 0],
  ] as const)('the maintenance of %j makes %i ms unknown', (subject, unknownMs) => {
    const cluster = serving().mode(2_000, 'maintenance', subject).mode(5_000, 'online', subject);
    expect(cluster.report(9_000).availability).toMatchObject({
      unknownMs,
      servedMs: 8_000 - unknownMs,
    });
  });

  it('a deleted group leaves nothing to a new one with its name', () => {
    const cluster = stopped().at(3_000, { kind: 'delete-group', group: 'web', by: 'ann' });
    cluster.at(4_000, {
      kind: 'define-group',
      definition: definition('web'),
      expectedRevision: 0,
      by: 'ann',
    });
    expect(cluster.assign(5_000, 'n1').serve(5_100).report(9_000)).toMatchObject({
      outages: [],
      recordedSinceMs: 5_100,
    });
  });

  it('a clock that is set back gives no negative length, and erases nothing', () => {
    const cluster = serving()
      .failOver(9e12, 'n2', 100)
      .serve(9e12 + 50);
    cluster.failOver(5_000, 'n1', 100).serve(4_000);
    expect(cluster.report(9e12 + 60, { sinceMs: 0 }).outages.map(({ knownMs }) => knownMs)).toEqual(
      [150, 0],
    );
  });
});

describe('what only the newer reports say', () => {
  it('a stop names the operator whose order has led to it', () => {
    const cluster = DatedCluster.serving().mode(1_900, 'standby', { kind: 'node', node: 'n1' });
    expect(cluster.release(2_000, { by: 'standby of n1' }).newest().cause.detail).toBe(
      'standby of n1, by bob',
    );
  });

  it.each([
    [4_000, ['2000-7130 stop on n1, start on n2']],
    [17_000, ['2000-3000 stop on n1', '3000-20130 failed starts before n2 served']],
  ])('no node can take a started group for %i ms', (blockedMs, expected) => {
    const cluster = DatedCluster.serving()
      .mode(1_900, 'standby')
      .release(2_000, { reason: 'boot' })
      .stop(2_100);
    cluster
      .mode(3_000, 'online')
      .assign(3_000 + blockedMs, 'n2', {
        waited: { code: 'NO_ELIGIBLE_NODE', lastedMs: blockedMs },
      })
      .serve(3_130 + blockedMs);
    expect(cluster.outages()).toEqual(expected);
  });

  it('a graceful stop after which no node takes the group stays unplanned, whoever ends the wait', () => {
    const unowned = () => DatedCluster.serving().stop(3_000, { unservedMs: 100 });
    const failed = { isPlanned: false, setback: { kind: 'blocked' } };
    expect(unowned().newest(20_000)).toMatchObject(failed);
    expect(unowned().mode(20_000, 'standby').newest()).toMatchObject(failed);
    // A new leader knows of no wait.
    expect(unowned().assign(20_000, 'n2').serve(20_100).newest()).toMatchObject(failed);
    const waited = { code: 'WAITS_FOR_GROUP', lastedMs: 16_900 };
    expect(unowned().assign(20_000, 'n2', { waited }).serve(20_100).newest().isPlanned).toBe(true);
  });

  it.each([
    [false, true],
    [true, false],
  ])('a group waits for one that has failed: %s; it is planned: %s', (hasFailed, isPlanned) => {
    const cluster = DatedCluster.serving();
    const define = (defined: GroupDefinition, expectedRevision: number) =>
      cluster.at(1_500, { kind: 'define-group', definition: defined, expectedRevision, by: 'ann' });
    define({ ...definition('db'), resources: [] }, 0);
    define({ ...definition('web'), policy: { ...DEFAULT_POLICY, after: ['db'] } }, 1);
    cluster.stop(3_000, { unservedMs: 100 }).at(4_000, assign('db', 0, 'n3'));
    const db = { group: 'db', expectedEpoch: 2, node: 'n3' };
    if (hasFailed) cluster.at(5_000, { kind: 'takeover-failed', ...db, code: 'X', detail: '' });
    cluster.assign(20_000, 'n2', { waited: { code: 'WAITS_FOR_GROUP', lastedMs: 16_900 } });
    expect(cluster.serve(20_100).newest()).toMatchObject({ isPlanned });
  });

  it('a first start that has waited for the checks of the nodes is no outage', () => {
    const cluster = new DatedCluster().at(100, { kind: 'set-level', level: RECORD_LEVEL });
    expect(
      cluster
        .assign(20_000, 'n1', { waited: { code: 'NO_ELIGIBLE_NODE', lastedMs: 15_000 } })
        .serve(20_100)
        .outages(),
    ).toEqual([]);
  });

  it.each([null, 800])(
    'a restart stays planned if only the leader has missed its service for %s ms',
    (unservedMs) => {
      const cluster = DatedCluster.serving().release(3_000, { reason: 'restart', unservedMs });
      cluster.stop(3_100, { unservedMs: 90, account: { cause: null, steps: [] } });
      expect(cluster.assign(3_110, 'n1').serve(3_200).outages()).toEqual([
        '3000-3200 restart on n1',
      ]);
    },
  );

  it("the owner's cause replaces that of a leader who has only seen it stall", () => {
    const account = { cause: { kind: 'storage', node: 'n1', detail: '' }, steps: [] } as const;
    const cluster = DatedCluster.serving()
      .release(3_000, { unservedMs: 100 })
      .stop(4_000, { account });
    expect(causesText(cluster.newest())).toBe('n1 had to wait for its storage');
  });

  it.each([
    [[], '3000?5000- failed on n1'],
    [['web'], '1000?5000- failed on n1'],
  ])(
    'an unknown start lies after the last confirmation, unless that excepts %j',
    (except, expected) => {
      const cluster = DatedCluster.serving().at(4_000, {
        kind: 'still-served',
        agoMs: 1_000,
        except,
      });
      expect(cluster.failOver(5_000, 'n2', null).outages()).toEqual([expected]);
    },
  );

  it('thousands of failed takeovers keep an outage small, and its parts add up', () => {
    const cluster = DatedCluster.serving().fail(2_000, { unservedMs: 0 });
    const steps = [
      { phase: 'application', resource: 'app', agoMs: 40, durationMs: 30, hasFailed: true },
    ] as const;
    for (let atMs = 3_000; atMs < 203_000; atMs += 100)
      cluster
        .assign(atMs, 'n2')
        .stop(atMs + 50, { account: { cause: null, steps } })
        .fail(atMs + 51);
    const { takeovers, parts } = cluster.assign(300_000, 'n1').serve(300_100).newest(400_000);
    expect(takeovers).toBe(2_001);
    expect(parts?.length).toBeLessThan(20);
    expect(parts?.reduce((sum, { durationMs }) => sum + durationMs, 0)).toBe(298_100);
  });
});

describe('the upgrade', () => {
  const old = () => DatedCluster.serving(MINIMUM_LEVEL).failOver(5_000, 'n2', 3_000).serve(5_130);

  it('stores nothing that the previous release would refuse', () => {
    expect(old().state).not.toHaveProperty('outages');
  });

  it('keeps the outages that the history still has', () => {
    const cluster = old().at(9_000, { kind: 'set-level', level: RECORD_LEVEL });
    cluster.state = { ...cluster.state, history: [] };
    expect(cluster.outages()).toEqual(['2000-5130 failover from n1 to n2']);
  });

  it('begins at the oldest entry for a group whose start the history has forgotten', () => {
    const cluster = old().mode(7_000, 'standby', { kind: 'node', node: 'n3' });
    cluster.state = { ...cluster.state, history: cluster.state.history.slice(-1) };
    cluster.at(9_000, { kind: 'set-level', level: RECORD_LEVEL });
    expect(recordOf(cluster.state, 'web')).toMatchObject({
      sinceMs: 7_000,
      present: { owner: 'n2', isOlder: true },
    });
  });
});

it.each([
  [{ served: false, unservedMs: 2_000 }, true, '7000- failed on n1'],
  [{ served: true, stalled: 'storage', unservedMs: 2_000 }, true, '7000- failed on n1'],
  [{ served: false, unservedMs: 2_000, isPlanned: true }, true, '7000- restart on n1'],
  [{ served: false, unservedMs: 2_000 }, false, '7000?9000- state unknown'],
  [{ served: false, unservedMs: null }, true, '1000?9000- state unknown'],
] as const)('the status %j, quorate: %s, adds the open outage "%s"', (status, isQuorate, text) => {
  expect(DatedCluster.serving().outages(9_000, { status, isQuorate })).toEqual([text]);
});

it('a started group that all nodes refuse has an outage, although the log has no entry', () => {
  const cluster = DatedCluster.serving()
    .mode(1_900, 'standby')
    .release(2_000, { reason: 'boot' })
    .stop(2_100);
  const status = {
    why: 'NO_ELIGIBLE_NODE: none',
    candidates: [{ node: 'n1', code: 'LINK_DOWN', why: '' }],
    wait: { code: 'NO_ELIGIBLE_NODE', lastedMs: 6_000, leftMs: null },
  } as const;
  expect(cluster.mode(3_000, 'online').outages(9_000, { status })).toEqual([
    '2000-3000 stop on n1',
    '3000- failed to start',
  ]);
});
