/** What operators see of a replicated database. */

import { describe, expect, it } from 'vitest';
import { move } from '../../../src/cli/groups/move.ts';
import { renderGroupsAlone } from '../../../src/cli/render/status.ts';
import { withStaleLegs } from '../../../src/cluster/apply/mirrors.ts';
import { decodeState, encodeState } from '../../../src/cluster/codec.ts';
import { lineageOf, mirrorOf } from '../../../src/cluster/mirror.ts';
import type { ClusterState } from '../../../src/cluster/state.ts';
import { CopyDelay } from '../../../src/daemon/replica/io/replica-report.ts';
import { assertDefined } from '../../../src/lib/assert.ts';
import { HoldfastError } from '../../../src/lib/error.ts';
import type { ClusterStatus } from '../../../src/operator/api/operator.ts';
import { rebootWaitsFor } from '../../../src/operator/api/reboot-wait.ts';
import { backlogText } from '../../../src/operator/explain/backlog-text.ts';
import { entryText, estimateText } from '../../../src/operator/explain/entry.ts';
import { mirrorText, STEADY_LAG } from '../../../src/operator/explain/mirror-text.ts';
import { whyGroup, whyNode } from '../../../src/operator/explain/why.ts';
import { createMetrics } from '../../../src/operator/metrics/metrics.ts';
import { AlertWatch, LOOK_EVERY_MS } from '../../../src/operator/notify/alert-watch.ts';
import { writerFor } from '../../../src/operator/server/disclosure.ts';
import { whatIf } from '../../../src/operator/what-if/what-if.ts';
import { aContext } from '../../cli/a-context.ts';
import { applyAll, assign, stoppedN1 } from '../../cluster/a-cluster.ts';
import { DatedCluster } from '../../cluster/outages/a-record.ts';
import { alive, dead, Leader, runs, TIMEOUTS } from '../../planner/a-plan.ts';
import {
  ALONE,
  COPYING,
  copy,
  DATA,
  n2Incomplete,
  n2Stale,
  notCreated,
  PAIRED,
  paired,
  RECOVERY_TIME_MS,
  reports,
  replicatedStatusOf as statusOf,
  unowned,
} from './a-replicated-group.ts';
import { alertsOf } from './a-status-of-legs.ts';

const MIB = 2 ** 20;
const DOWN = { served: false, why: 'NO_ELIGIBLE_NODE: n1: not heard' };
const problem = { code: 'REPLICA_STEP_FAILED', detail: 'no route' } as const;
const ONE_COPY = 'redundancy lost: only n1 has a current leg of web/data';

const withLag = (lagBytes: number, recoveryMs: number) =>
  statusOf(paired, {
    n1: reports(
      { lagBytes },
      { groups: [{ group: 'web', epoch: 1, state: 'serving', recoveryMs }] },
    ),
  });
const withDirectory = (code: string, change = {}) => {
  const directory = { resource: 'data', type: 'replicated', state: 'degraded', code };
  return statusOf(paired, {}, { resources: [directory], ...change });
};
const legsOf = ({ groups }: ClusterStatus) => assertDefined(groups[0]?.mirrors?.[0], 'the legs');
const textsOf = (status: ClusterStatus) => alertsOf(status).map(({ text }) => text);

const LAGGING = withLag(200 * MIB, RECOVERY_TIME_MS + 100);
const CATCHING_UP = statusOf(n2Incomplete, { n1: reports({ lagBytes: 40 * MIB }) });
const FAILED = statusOf(n2Incomplete, { n2: reports({ problem }) });
const RETRYING = statusOf(n2Incomplete, { n2: reports({ problem, copy }) });
const STOPPED = statusOf(unowned, {}, { ...DOWN, owner: null, mode: 'standby' });
const rolledBack = applyAll(n2Stale, {
  kind: 'mirror-forget',
  ...DATA,
  node: 'n1',
  detail: 'it is older',
  rollback: { lineage: lineageOf(assertDefined(mirrorOf(n2Stale, DATA), 'the legs')), pairings: 1 },
});

describe('status', () => {
  const ahead = 'n1 current (primary), n2';
  const empty = { doneBytes: 0, totalBytes: 0, leftMs: null };

  it.each([
    [`${ahead} current (standby); lag 12.0 KiB; over net-a`, PAIRED],
    [`${ahead} current (standby); no lag; over net-a`, withLag(0, 0)],
    [`${ahead} stale; a copy to n2 is about to begin`, statusOf(n2Stale)],
    [
      `${ahead} incomplete; a copy to n2 is about to begin`,
      statusOf(n2Incomplete, { n2: reports({ copy: empty }) }),
    ],
    [`${ahead} incomplete; copying to n2: 42 %, 3 min 10 s left; over net-a`, COPYING],
    [`${ahead} incomplete (standby); n2 is catching up; lag 40.0 MiB`, CATCHING_UP],
    [`${ahead} incomplete; no copy, because n2 has REPLICA_STEP_FAILED: no route`, FAILED],
    [
      `${ahead} incomplete; copying to n2: 42 %, 3 min 10 s left, ` +
        'although n2 has REPLICA_STEP_FAILED: no route; over net-a',
      RETRYING,
    ],
    [`${ahead} stale; no copy, because n2 is dead`, ALONE],
    ['n1 current, n2 incomplete; no copy, because the database does not run', STOPPED],
    ['n1 current, n2 current; over net-a', statusOf(paired, { n1: dead() }, DOWN)],
  ])('shows "%s"', (text, status) => {
    const terminal = { ...aContext(() => null).context.terminal, wraps: true, width: 200 };
    expect(renderGroupsAlone(terminal, status)).toContain(`  legs of data: ${text}`);
  });

  it('has the roles and the lag as fields', () => {
    expect(legsOf(PAIRED)).toEqual({
      resource: 'data',
      isReplicated: true,
      state: 'redundant',
      legs: [
        { node: 'n1', state: 'current', isNodeAlive: true, role: 'primary' },
        { node: 'n2', state: 'current', isNodeAlive: true, role: 'standby' },
      ],
      lagBytes: 12_288,
      link: { interconnect: 'net-a' },
    });
  });

  it('calls no promotion a crash recovery', () => {
    const estimate = { totalMs: 900, waitMs: 300, takeoverMs: 400, recoveryMs: 200 };
    expect(estimateText(estimate, [legsOf(PAIRED)])).toMatch(/of replay before the promotion$/);
  });

  it('gives the dashboard a lag in steps', () => {
    const shown = [0, 700, 15 * MIB, 16 * MIB, 31 * MIB, 900 * MIB].map(
      (bytes) => mirrorText(legsOf(withLag(bytes, 0)), STEADY_LAG).split('; ')[1],
    );
    const bounds = ['16 MiB', '16 MiB', '16 MiB', '32 MiB', '32 MiB', '1 GiB'];
    expect(shown).toEqual(bounds.map((bound) => `lag under ${bound}`));
  });

  it('does not call a stop a loss of redundancy, unless a node is dead', () => {
    expect(textsOf(STOPPED)).toEqual(['web is stopped']);
    const stopped = { ...DOWN, owner: null, mode: 'standby' } as const;
    expect(textsOf(statusOf(unowned, { n2: dead() }, stopped))).toContain(
      `${ONE_COPY}: n2 is dead`,
    );
  });

  it('lets no reboot of the other node wait for a copy that cannot begin', () => {
    expect(rebootWaitsFor(unowned, STOPPED, 'n2')).toBeNull();
  });
});

describe('a slow promotion', () => {
  const state = applyAll(paired, stoppedN1, assign('web', 1, 'n2'), {
    kind: 'mirror-alone',
    ...DATA,
    node: 'n2',
    expectedEpoch: 2,
    forgetsMark: false,
    detail: 'a takeover',
  });
  const candidates = [{ node: 'n1', code: 'MIRROR_LEG_STALE', why: 'its leg is stale' }];
  const promoting = { served: false, owner: 'n2', phase: 'taking-over', candidates } as const;
  const status = statusOf(state, {}, { ...promoting, why: 'n2 is taking the group over' });
  const REPLAYS = 'n2 replays its WAL before it serves, and then n1 catches up';

  it('is named in the legs, and in a planned alert', () => {
    expect(mirrorText(legsOf(status))).toBe(`n1 stale, n2 current; ${REPLAYS}`);
    expect(alertsOf(status).at(-1)).toMatchObject({
      text: expect.stringContaining(REPLAYS),
      isPlanned: true,
    });
  });

  it('is no reason for mirror trust, unless that node dies', () => {
    expect(whyGroup(status, state.history, 'web')?.remedies).toEqual([
      expect.stringMatching(/^MIRROR_LEG_STALE: wait: the new primary first replays [^`]*$/),
    ]);
    const lost = statusOf(state, { n2: dead() }, promoting);
    expect(whyGroup(lost, state.history, 'web')?.remedies.join()).toContain('mirror trust');
  });
});

describe('move', () => {
  const BEHIND = withLag(30 * MIB, 0);
  const options = { wait: true, timeout: 60_000, for: 0 };

  /** The standby is behind until `nearMs`, and once more for the first order after that. */
  function cluster(nearMs: number) {
    let refusalsLeft = 1;
    let isOrdered = false;
    return aContext((name, nowMs) => {
      const status = nowMs < nearMs ? BEHIND : PAIRED;
      if (name === 'groups') return status.groups;
      if (name !== 'move') return isOrdered ? statusOf(paired, {}, { owner: 'n2' }) : status;
      if (status === BEHIND || refusalsLeft-- > 0) throw new HoldfastError('REPLICA_LAGS');
      isOrdered = true;
      return { group: 'web', from: 'n1', to: 'n2' };
    });
  }

  it('minds only a large lag of a current standby', () => {
    const statuses = [BEHIND, withLag(16 * MIB, 0), CATCHING_UP, ALONE];
    expect(statuses.map((status) => backlogText([legsOf(status)]))).toEqual([
      'the standby on n2 has not replayed its WAL (lag 30.0 MiB)',
      null,
      null,
      null,
    ]);
  });

  it('waits for the replay', async () => {
    const { context, printed, progress } = cluster(40_000);
    await move(context, 'web', 'n2', options);
    expect([progress, printed]).toEqual([
      ['web has not moved yet: the standby on n2 has not replayed its WAL (lag under 32 MiB)'],
      ['web is served on n2'],
    ]);
  });

  it.each([
    [true, options.timeout],
    [false, 0],
  ])('is refused if the lag stays (wait: %s)', async (wait, waitedMs) => {
    const { context } = cluster(Infinity);
    await expect(move(context, 'web', 'n2', { ...options, wait })).rejects.toMatchObject({
      code: 'REPLICA_LAGS',
    });
    expect(context.clock.now()).toBe(waitedMs);
  });
});

describe('the alerts', () => {
  /** The texts that the leader sends, if it sees one of these each second. */
  function notified(statuses: readonly ClusterStatus[]): readonly string[] {
    const watch = new AlertWatch();
    return statuses
      .flatMap((status, at) => watch.look({ ...status, leader: status.node }, at * LOOK_EVERY_MS))
      .flatMap(({ dangers, ended }) => dangers.map(({ text }) => (ended ? `over: ${text}` : text)));
  }
  const during = (seconds: number, status: ClusterStatus) => Array(seconds).fill(status);

  it('warn of the last copy, while the group is served', () => {
    expect(ALONE.verdict).toMatchObject({ level: 'warning', served: 'served' });
    expect(textsOf(ALONE)).toEqual([`${ONE_COPY}: n2 is dead`]);
  });

  it('send nothing for the pairing after a move', () => {
    const steps = [statusOf(n2Stale), COPYING, CATCHING_UP, PAIRED];
    expect(notified(steps.flatMap((status) => during(20, status)))).toEqual([]);
  });

  it('send the cause once, however often the copy fails and begins again', () => {
    const attempt = [...during(30, RETRYING), FAILED];
    expect(notified(Array(30).fill(attempt).flat())).toEqual([
      `${ONE_COPY}: n2 has REPLICA_STEP_FAILED`,
    ]);
    expect(alertsOf(RETRYING)).toEqual(alertsOf(FAILED));
  });

  it('send a lag beyond recovery-time once, although it changes each second', () => {
    const lags = Array.from({ length: 900 }, (_, at) =>
      withLag(at * MIB, RECOVERY_TIME_MS + (at % 3) * 100),
    );
    expect(notified(lags)).toEqual([
      'the standby of web/data lags, so a failover would take longer than recovery-time',
    ]);
    expect(textsOf(withLag(160 * MIB, RECOVERY_TIME_MS))).toEqual([]);
  });

  it('warn of updates that miss the standby, but not while the primary stops', () => {
    const seen = { n1: reports({ problem, lagBytes: 0 }) };
    expect(textsOf(statusOf(paired, seen))).toEqual([
      'the standby of web/data may have outdated settings: n1 has REPLICA_STEP_FAILED',
    ]);
    const stopping = statusOf(paired, seen, { ...DOWN, phase: 'releasing' });
    expect(textsOf(stopping).join()).not.toContain('standby');
  });

  it('name a directory that fills up, and one that is full', () => {
    expect(textsOf(withDirectory('FILESYSTEM_FILLING'))).toEqual([
      'data of web is degraded: FILESYSTEM_FILLING',
    ]);
    expect(alertsOf(withDirectory('FILESYSTEM_FULL', DOWN))).toMatchObject([
      {
        level: 'critical',
        text: "web is not served, and data is full: add or free space on n1, but never delete a server's own files",
      },
    ]);
  });

  it('learn of a passing problem that has kept the copy from beginning for 20 s', () => {
    const busy = { code: 'MIRROR_BUSY', detail: 'n1 is not heard' } as const;
    const delay = new CopyDelay();
    const codeAt = (now: number, isCopying = false) =>
      delay.judge({ problem: busy, copy: isCopying ? { ...copy, sinceMs: 0 } : null }, now)?.code;
    expect([
      codeAt(0),
      codeAt(19_000),
      codeAt(20_000),
      codeAt(21_000, true),
      codeAt(22_000),
    ]).toEqual([busy.code, busy.code, 'MIRROR_COPY_DELAYED', busy.code, busy.code]);
  });
});

describe('why and the history', () => {
  const unusable = { code: 'REPLICA_WRONG_DIRECTORY', detail: '/srv/web has no label' };
  const barredBy = (code: string) => ({ ...DOWN, candidates: [{ node: 'n1', code, why: code }] });
  const replaced = applyAll(n2Stale, {
    kind: 'mirror-replace',
    ...DATA,
    node: 'n2',
    legId: '',
    by: 'op',
  });

  it.each<[string, ClusterState, Parameters<typeof statusOf>[1], Parameters<typeof statusOf>[2]]>([
    ['both legs are current', paired, {}, {}],
    ['it is not created', notCreated, {}, DOWN],
    ['no leg is current', withStaleLegs(paired, 'all'), {}, DOWN],
    ['the current leg is an old image', rolledBack, {}, DOWN],
    ['a leg has no label', replaced, {}, {}],
    ['the other leg is stale, and the owner dead', n2Stale, { n1: dead() }, DOWN],
    ['the other leg is incomplete, and the owner dead', n2Incomplete, { n1: dead() }, DOWN],
    ['the node is in standby', unowned, {}, { ...barredBy('NODE_STANDBY'), owner: null }],
    ['the directory is full', paired, {}, withDirectory('FILESYSTEM_FULL', DOWN).groups[0]],
  ])('speak of no block device if %s', (_, state, seen, change) => {
    const status = statusOf(state, seen, change);
    const texts = JSON.stringify([
      whyGroup(status, state.history, 'web'),
      whyNode(status, state.history, 'n2'),
      state.history.filter(({ event }) => event !== 'defined').map(entryText),
      textsOf(status),
    ]);
    expect(texts).not.toMatch(/disk|LUN|reserved|chunk|clear text|encrypt|verify|a mirror|\b0 B/);
  });

  it('blame the directory of the only current leg', () => {
    const status = statusOf(
      n2Stale,
      { n1: reports({ problem: unusable }) },
      barredBy(unusable.code),
    );
    expect(whyGroup(status, [], 'web')).toMatchObject({
      answer: [expect.stringContaining('whose directory is unusable'), expect.any(String)],
      remedies: [expect.stringContaining('is mounted'), expect.stringContaining('trust web n2')],
    });
  });

  it('say what a lag means for a failover', () => {
    const { answer, remedies } = whyGroup(LAGGING, [], 'web') ?? {};
    expect(answer?.at(-1)).toBe('n2 could take it after it has replayed its lag.');
    expect(remedies).toEqual([expect.stringContaining('Check the load on n2')]);
  });

  it('name a crash of the primary as the cause of the failover', () => {
    const cluster = DatedCluster.serving().stop(2_000, { unservedMs: 10 });
    cluster.fail(2_001, { code: 'PRIMARY_CRASHED' }).assign(2_010, 'n2').serve(2_100);
    const { outages } = cluster.report(3_000);
    expect(
      whyGroup(statusOf(paired, {}, { owner: 'n2', epoch: 2 }), [], 'web', outages)?.answer,
    ).toContain('It failed over, because its database crashed on n1.');
  });

  it('keep their words in a snapshot', () => {
    const read = decodeState(encodeState(paired));
    expect(read.ok && read.value.history.slice(-3).map(entryText)).toEqual([
      'n1 checked its leg of data',
      'served by n1',
      'the standby has caught up with the primary on n1, and both legs are current (data, with n2)',
    ]);
  });
});

it.each([
  ['lag_bytes{group="web",name="data"} 12288', PAIRED],
  ['leg_role{group="web",name="data",node="n1",role="primary"} 1', PAIRED],
  ['leg_role{group="web",name="data",node="n2",role="standby"} 1', PAIRED],
  ['leg_role{group="web",name="data",node="n2",role="standby"} 0', ALONE],
  ['current_legs{group="web",name="data"} 1', ALONE],
  ['copy_done_bytes{group="web",name="data"} 420', COPYING],
  ['short_of_room{group="web",name="data",state="full"} 1', withDirectory('FILESYSTEM_FULL')],
])('the metrics have %s', async (line, status) => {
  expect(await createMetrics({ processMetrics: false }).text(status, 1)).toContain(`_${line}\n`);
});

describe('cluster plan, also for a read-only user,', () => {
  function planFor(state: ClusterState, scenario: string) {
    const ready = alive({ eligible: ['web'] });
    const view = new Leader(state, { n1: alive(runs(1)), n2: ready, n3: ready }).view();
    const snapshot = writerFor('read-only')({ state, view, timeouts: TIMEOUTS, wallMs: null });
    const result = whatIf(JSON.parse(snapshot), [scenario]);
    return result.ok && result.value.steps.map(({ what }) => what);
  }

  it.each([
    ['n1 dies', ['web goes from n1 to n2, as failover', 'the leg of web/data on n1 becomes stale']],
    ['n2 dies', ['the leg of web/data on n2 becomes stale']],
    [
      'web moves to n2',
      ['web goes from n1 to n2, as move', 'the leg of web/data on n1 becomes stale'],
    ],
    ['n3 dies', []],
  ])('follows the legs if %s', (scenario, steps) => {
    expect(planFor(paired, scenario)).toEqual(steps);
  });

  it('gives the group to no stale leg', () => {
    expect(planFor(n2Stale, 'n1 dies')).toEqual([]);
  });
});
