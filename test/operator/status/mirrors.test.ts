/** What operators see of a mirror, and which of their commands wait for its copy. */
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { disarm } from '../../../src/cli/groups/disarm.ts';
import { setMode } from '../../../src/cli/groups/modes.ts';
import { move } from '../../../src/cli/groups/move.ts';
import { renderGroupsAlone } from '../../../src/cli/render/status.ts';
import { withStaleLegs } from '../../../src/cluster/apply/mirrors.ts';
import type { ClusterState } from '../../../src/cluster/state.ts';
import {
  LONGEST_REPORT_DETAIL,
  type MirrorReport,
  MOST_MIRROR_REPORTS,
} from '../../../src/detector/mirror-report.ts';
import { HoldfastError } from '../../../src/lib/error.ts';
import { mapValues } from '../../../src/lib/map.ts';
import type { ClusterStatus } from '../../../src/operator/api/operator.ts';
import { rebootWaitsFor } from '../../../src/operator/api/reboot-wait.ts';
import { localTime } from '../../../src/operator/explain/entry.ts';
import { whyGroup } from '../../../src/operator/explain/why.ts';
import { createMetrics } from '../../../src/operator/metrics/metrics.ts';
import { groupsFollowFile } from '../../../src/operator/results/goals.ts';
import { writerFor } from '../../../src/operator/server/disclosure.ts';
import { whatIf } from '../../../src/operator/what-if/what-if.ts';
import { aContext } from '../../cli/a-context.ts';
import { n2Incomplete, n2Stale, notCreated, redundant } from '../../planner/a-mirrored-group.ts';
import { alive, dead, Leader, runs, TIMEOUTS } from '../../planner/a-plan.ts';
import { ScenarioCluster } from '../../tools/simulation/scenario-cluster.ts';
import { alertsOf, statusOf } from './a-status-of-legs.ts';

const name = { group: 'web', resource: 'disk' };
const copy = { doneBytes: 420, totalBytes: 1_000, leftMs: 190_000 };
const reports = (report: Partial<MirrorReport>) => alive({ mirrors: [{ ...name, ...report }] });
const rolledBack = (...nodes: readonly string[]): ClusterState => ({
  ...redundant,
  mirrors: mapValues(redundant.mirrors ?? {}, (mirror) => ({
    ...mirror,
    legs: Object.fromEntries(
      Object.entries(mirror.legs).map(([node, leg]) => [
        node,
        nodes.includes(node) ? { ...leg, isRolledBack: true as const } : leg,
      ]),
    ),
  })),
});
const DOWN = { served: false, why: 'NO_ELIGIBLE_NODE: n1: not heard' };

const REDUNDANT = statusOf(redundant);
const COPYING = statusOf(n2Incomplete, { n1: reports({ copy }) });
const BROKEN = statusOf(n2Stale, {
  n1: reports({ problem: { code: 'MIRROR_BUSY', detail: 'n2: no /dev/vdb' } }),
  n2: reports({ problem: { code: 'MIRROR_LEG_UNREADABLE', detail: 'no /dev/vdb' } }),
});
const N2_DEAD = statusOf(n2Incomplete, { n1: reports({ copy }), n2: dead() });

it('a heartbeat carries the first reports to the other nodes, and nothing if there are none', async () => {
  const cluster = new ScenarioCluster({ nodes: 3 });
  onTestFinished(() => cluster.end());
  cluster.start();
  const heard = () => {
    const { driver, runtime } = cluster.machine('node3');
    return driver.detection.view(runtime.world.clock.now()).nodes['node1'];
  };
  expect(await cluster.clock.until(() => cluster.serving() === 'node1', 10_000)).toBe(true);
  expect(heard()).not.toHaveProperty('mirrors');
  const { runtime, driver } = cluster.machine('node1');
  const problem = { code: 'MIRROR_BUSY', detail: 'x'.repeat(LONGEST_REPORT_DETAIL) };
  const all = Array(MOST_MIRROR_REPORTS + 1).fill({ ...name, copy, problem });
  vi.spyOn(runtime.mirrors, 'reports').mockReturnValue(all);
  await cluster.clock.until(
    () => heard()?.mirrors !== undefined,
    2 * driver.config.timeouts.heartbeatMs,
  );
  expect(heard()?.mirrors).toEqual(all.slice(1));
});

describe('status', () => {
  const busy = reports({ problem: { code: 'MIRROR_BUSY', detail: '' } });
  const disarmed = { ...n2Stale, disarmed: { forMs: 1, expiresAtMs: 1, by: 'op' } };

  it.each([
    ['n1 current, n2 current', REDUNDANT],
    ['n1 current, n2 stale; a copy to n2 is about to begin', statusOf(n2Stale, { n1: busy })],
    ['n1 current, n2 incomplete; copying to n2: 42 %, 3 min 10 s left', COPYING],
    ['n1 current, n2 incomplete; no copy, because n2 is dead', N2_DEAD],
    ['n1 current, n2 stale; no copy, because n2 has MIRROR_LEG_UNREADABLE: no /dev/vdb', BROKEN],
    ['n1 current, n2 stale; no copy, because the cluster is disarmed', statusOf(disarmed)],
    ['not created', statusOf(notCreated)],
    [
      'n1 current, n2 stale; no copy, because n2 has MIRROR_LEG_ROLLED_BACK: its disk has been an old image',
      statusOf(rolledBack('n2')),
    ],
    [
      'n1 current, n2 stale; no copy, because n2 has MIRROR_DEVICE_OPEN: 7 (backup)',
      statusOf(n2Stale, {
        n1: reports({ problem: { code: 'MIRROR_COPY_DELAYED', detail: 'n2: it is not ready' } }),
        n2: reports({ problem: { code: 'MIRROR_DEVICE_OPEN', detail: '7 (backup)' } }),
      }),
    ],
  ])('shows "%s"', (text, status) => {
    const terminal = { ...aContext(() => null).context.terminal, wraps: true, width: 120 };
    expect(renderGroupsAlone(terminal, status)).toContain(`  legs of disk: ${text}`);
  });

  it('warns of one current leg, and counts a copy as planned', () => {
    const text = 'redundancy lost: only n1 has a current leg of web/disk';
    const alert = { level: 'warning', kind: 'group', name: 'web', command: 'holdfast why web' };
    expect(REDUNDANT.verdict.line).toBe('served');
    expect(alertsOf(COPYING)).toEqual([
      { ...alert, text: `${text}: n2 is catching up`, isPlanned: true },
    ]);
    expect(alertsOf(BROKEN)).toEqual([{ ...alert, text: `${text}: n2 has MIRROR_LEG_UNREADABLE` }]);
  });

  it.each([
    ['disk is not created yet', 'mirror create web', notCreated],
    [
      'no leg of disk is known to be current',
      'mirror trust web NODE',
      withStaleLegs(redundant, 'all'),
    ],
    ['the only current leg of disk is on n1, which is dead', 'why web', n2Stale],
  ])('is critical if %s', (cause, command, state) => {
    const status = statusOf(state, { n1: dead() }, DOWN);
    const text = `web is not served: ${cause}`;
    expect(alertsOf(status)[0]).toMatchObject({
      level: 'critical',
      text,
      command: `holdfast ${command}`,
    });
    expect(whyGroup(status, [], 'web')?.answer[0]).toBe(`${text}.`);
  });
});

describe('why', () => {
  it('says what a stale leg would lose, and offers it only as the last resort', () => {
    const history = n2Stale.history.map((entry) => ({ ...entry, atMs: 1e12 }));
    const { remedies } = whyGroup(statusOf(n2Stale, { n1: dead() }, DOWN), history, 'web') ?? {};
    expect(remedies).toEqual([
      expect.stringMatching(/^Bring n1 back.*no data are lost/),
      expect.stringMatching(
        `^Only if the disk of n1 is lost.*mirror trust web n2\`.*since ${localTime(1e12)}`,
      ),
    ]);
  });

  it('blames the disk of the current leg, although the other disk has failed before it', () => {
    const problem = { code: 'MIRROR_LEG_UNREADABLE', detail: 'EIO' };
    const seen = { n1: reports({ problem }), n2: reports({ problem }) };
    const candidates = [{ node: 'n1', code: problem.code, why: '' }];
    const status = statusOf(n2Stale, seen, { ...DOWN, candidates });
    const text = 'web is not served: the only current leg of disk is on n1, whose disk is unusable';
    const { answer, remedies } = whyGroup(status, [], 'web') ?? {};
    expect([alertsOf(status)[0]?.text, answer?.[0]]).toEqual([text, `${text}.`]);
    expect(remedies).toEqual([
      expect.stringMatching(/^Bring the disk of n1 back/),
      expect.stringContaining('mirror trust web n2'),
    ]);
  });

  it('advises to end the standby of the node with the only current leg', () => {
    const candidates = [{ node: 'n1', code: 'NODE_STANDBY', why: 'in standby' }];
    const status = statusOf(n2Incomplete, {}, { ...DOWN, owner: null, candidates });
    expect(whyGroup(status, [], 'web')?.remedies).toEqual([
      expect.stringMatching(/^`holdfast online n1` starts web/),
    ]);
  });

  it('names the node that served last, if no leg is known to be current', () => {
    const status = statusOf(withStaleLegs(redundant, 'all'), {}, DOWN);
    const answerTo = (history: ClusterState['history']) => whyGroup(status, history, 'web')?.answer;
    expect(answerTo(redundant.history)).toContain('As far as its log knows, n1 served last.');
    expect(answerTo([])?.join()).not.toContain('served last');
  });

  it('names `mirror trust` if both legs are old snapshots, although the log calls them current', () => {
    const status = statusOf(rolledBack('n1', 'n2'), {}, DOWN);
    expect(alertsOf(status)[0]?.command).toBe('holdfast mirror trust web NODE');
    expect(whyGroup(status, [], 'web')?.remedies).toEqual([
      expect.stringContaining('put the newer disk back'),
      expect.stringContaining('holdfast mirror trust web NODE'),
    ]);
  });

  it('advises a backup if the other leg is incomplete', () => {
    expect(
      whyGroup(statusOf(n2Incomplete, { n1: dead() }, DOWN), [], 'web')?.remedies[1],
    ).toContain('restore a backup');
  });

  it('says that a served group cannot fail over, and how to fix its leg', () => {
    const { answer, remedies } = whyGroup(BROKEN, [], 'web') ?? {};
    expect(answer?.at(-1)).toMatch(/^It cannot fail over now: n1 current, n2 stale/);
    expect(remedies).toEqual([expect.stringMatching(/^MIRROR_LEG_UNREADABLE: check the path/)]);
  });
});

it('the metrics have each leg and the copy', async () => {
  const text = await createMetrics({ processMetrics: false }).text(COPYING, 1);
  expect(text.split('\n')).toEqual(
    expect.arrayContaining([
      'holdfast_mirror_current_legs{group="web",name="disk"} 1',
      'holdfast_mirror_leg_state{group="web",name="disk",node="n2",state="current"} 0',
      'holdfast_mirror_leg_state{group="web",name="disk",node="n2",state="incomplete"} 1',
      'holdfast_mirror_copy_done_bytes{group="web",name="disk"} 420',
      'holdfast_mirror_copy_size_bytes{group="web",name="disk"} 1000',
      'holdfast_mirror_copy_remaining_seconds{group="web",name="disk"} 190',
    ]),
  );
});

describe('a command', () => {
  const WAITING = 'both legs of web/disk to be current (copying to n2: 40 %, less than 4 min left)';
  const options = { wait: true, timeout: 600_000, for: 0 };
  const MOVED = statusOf(redundant, {}, { owner: 'n2' });

  /** The cluster shows `before` for a minute, and then has both legs. It moves the group when it can. */
  function cluster(before: ClusterStatus) {
    let isOrdered = false;
    return aContext((name, nowMs, body?: { subject?: { node: string } }) => {
      const status = nowMs < 60_000 ? before : isOrdered ? MOVED : REDUNDANT;
      if (name === 'move' && status === before) throw new HoldfastError('NODE_NOT_ELIGIBLE');
      isOrdered ||= name === 'move' || body?.subject?.node === 'n1';
      if (name === 'move') return { group: 'web', from: 'n1', to: 'n2' };
      if (name === 'groups') return status.groups;
      return {
        ...status,
        members: status.members.map((member) => ({ ...member, mode: 'standby' })),
      };
    });
  }

  it('move waits for the copy', async () => {
    const { context, printed, progress } = cluster(COPYING);
    await move(context, 'web', 'n2', options);
    expect([progress, printed]).toEqual([
      [`web has not moved yet: waiting for ${WAITING}`],
      ['web is served on n2'],
    ]);
  });

  it.each([
    ['no copy runs', BROKEN, true],
    ['it must not wait', COPYING, false],
  ])('move is refused at once if %s', async (_, status, wait) => {
    await expect(
      move(cluster(status).context, 'web', 'n2', { ...options, wait }),
    ).rejects.toMatchObject({ code: 'NODE_NOT_ELIGIBLE' });
  });

  it.each([
    ['n1', `web is still on n1: waiting for ${WAITING}`],
    ['n2', `waiting for ${WAITING}`],
  ])('standby of %s waits for the copy', async (node, text) => {
    const { context, progress } = cluster(COPYING);
    await setMode(context, 'standby', node, options);
    expect(progress).toEqual([text]);
    expect(context.clock.now()).toBeGreaterThanOrEqual(60_000);
  });

  it('standby of the only current leg fails with the cause if no copy runs', async () => {
    await expect(setMode(cluster(N2_DEAD).context, 'standby', 'n1', options)).rejects.toMatchObject(
      {
        code: 'RESULT_NOT_REACHED',
        context: { detail: expect.stringContaining('because n2 is dead') },
      },
    );
  });

  it('reboot waits for a copy, and never takes the only current leg down', () => {
    const waits = (status: ClusterStatus) =>
      ['n1', 'n2', 'n3'].map((node) => rebootWaitsFor(redundant, status, node));
    expect(waits(REDUNDANT)).toEqual([null, null, null]);
    expect(waits(COPYING)).toEqual([WAITING, WAITING, null]);
    expect(waits(BROKEN)).toEqual([
      expect.stringContaining('n2 has MIRROR_LEG_UNREADABLE'),
      null,
      null,
    ]);
  });

  it('disarm says that redundancy is suspended', async () => {
    const { context, printed } = cluster(REDUNDANT);
    await disarm(context, { for: 60_000 });
    expect(printed.at(-1)).toMatch(/^redundancy is suspended for web/);
  });

  it('apply names the next step for a new mirror', () => {
    expect(groupsFollowFile(['web'])(statusOf(notCreated, {}, DOWN))).toMatchObject([
      { state: 'reached', text: expect.stringContaining('holdfast mirror create web') },
    ]);
  });
});

it.each([
  ['n2', redundant],
  [null, n2Stale],
])(
  'cluster plan leaves the group of a dead owner with %s, also for a read-only user',
  (owner, state) => {
    const ready = alive({ eligible: ['web'] });
    const view = new Leader(state, { n1: alive(runs(1)), n2: ready, n3: ready }).view();
    const snapshot = JSON.parse(
      writerFor('read-only')({ state, view, timeouts: TIMEOUTS, wallMs: null }),
    );
    expect(whatIf(snapshot, ['n1 dies'])).toMatchObject({ value: { owners: { web: owner } } });
  },
);
