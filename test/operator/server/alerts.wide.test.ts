/** Each alert of `holdfast status` reaches a person: as a notification, and as an alert of Prometheus. */
import { readFileSync } from 'node:fs';
import { assert, describe, expect, it, onTestFinished, vi } from 'vitest';
import { parse } from 'yaml';
import type {
  ClusterStatus,
  GroupStatus,
  MemberStatus,
} from '../../../src/operator/api/operator.ts';
import { createMetrics } from '../../../src/operator/metrics/metrics.ts';
import {
  CLEAR_MS,
  GAP_MS,
  LOOK_EVERY_MS,
  PLANNED_TIMEOUT_MS,
  SLOW_PLAN_MS,
  STEADY_MS,
  TIMEOUT_MS,
} from '../../../src/operator/notify/alert-watch.ts';
import type { Notification, Severity } from '../../../src/operator/notify/notification.ts';
import { Notifier, PAST_MS } from '../../../src/operator/notify/notifier.ts';
import { clusterStatus } from '../../../src/operator/status/status.ts';
import { ScenarioCluster } from '../../tools/simulation/scenario-cluster.ts';
import { VirtualClock } from '../../tools/simulation/virtual-clock.ts';
import { INQUORATE, QUORATE, SHARED, withVerdict } from './fake-daemon.ts';

type Change = Partial<ClusterStatus>;

const [, ALIVE, SELF] = QUORATE.members as [MemberStatus, MemberStatus, MemberStatus];
const [LEDGER] = QUORATE.groups as [GroupStatus];
const node1 = (change: Partial<MemberStatus>): Change => ({
  members: [{ ...ALIVE, node: 'node1', ...change }, ALIVE, SELF],
});
const ledger = (change: Partial<GroupStatus>): Change => ({ groups: [{ ...LEDGER, ...change }] });
/** The status of node3, which leads. Without a change, there are no alerts. */
const statusWith = (change: Change) =>
  withVerdict({ ...QUORATE, leader: 'node3', ...node1({}), ...change });

const DOWN = ledger({ served: false });
const MOVING = ledger({ served: false, phase: 'taking-over', reason: 'move' });
const DEAD = node1({ state: 'dead' });

function notify(
  clock: VirtualClock,
  status: () => ClusterStatus,
  { told, least }: { readonly told: Notification[]; readonly least: Severity },
  broken: (error: unknown) => void = () => expect.unreachable(),
): Notifier {
  const notifier = new Notifier({
    cluster: 'lab',
    node: status().node,
    clock,
    status,
    receivers: [
      { name: 'test', least, deliver: async (notification) => void told.push(notification) },
    ],
    subscribe: () => () => undefined,
    failed: () => expect.unreachable(),
    broken,
  });
  notifier.start();
  onTestFinished(() => notifier.stop());
  return notifier;
}

const lineOf = ({ severity, text }: Notification) => `${severity} ${text}`;

/** `show` lets the status stand for a time, and returns what was told meanwhile. */
async function aNotifier(least: Severity = 'warning') {
  const clock = new VirtualClock();
  const told: Notification[] = [];
  let status = statusWith({});
  notify(clock, () => status, { told, least });
  const show = async (change: Change, forMs: number) => {
    status = statusWith(change);
    await clock.until(() => false, forMs);
    return told.splice(0);
  };
  expect(await show({}, PAST_MS + LOOK_EVERY_MS / 2)).toEqual([]);
  return {
    show,
    lines: async (...args: Parameters<typeof show>) => (await show(...args)).map(lineOf),
  };
}

type Rule = { readonly expr: string; readonly labels: { readonly severity: string } };
const RULES: readonly Rule[] = parse(
  readFileSync(new URL('../../../config/monitoring/alerts.yaml', import.meta.url), 'utf8'),
).groups[0].rules;

/** The severities of the rules that select a series of `holdfast_danger`. */
async function alertsOn(...changes: readonly Change[]): Promise<readonly string[]> {
  const metrics = createMetrics({ processMetrics: false });
  let text = '';
  for (const change of changes) text = await metrics.text(statusWith(change), 0);
  const series = text.match(/^holdfast_danger\{.*\} 1$/gm) ?? [];
  return RULES.filter(({ expr }) => {
    const labels = /holdfast_danger\{(.*?)\}/.exec(expr)?.[1]?.split(',');
    return labels && series.some((candidate) => labels.every((label) => candidate.includes(label)));
  }).map(({ labels }) => labels.severity);
}

const degraded = (code: string) =>
  ledger({ resources: [{ resource: 'data', type: 'disk', state: 'degraded', code }] });
const UNFENCED = SHARED.nodes
  .slice(1, 2)
  .map((node) => ({ ...node, code: 'FENCED_NODE_CAN_WRITE' }));

const CRITICAL: readonly (readonly [string, Change])[] = [
  ['ledger is not served', DOWN],
  [
    'ledger may be down',
    ledger({ served: false, extension: { isSilent: true } as GroupStatus['extension'] }),
  ],
  ['disarmed until', ledger({ disarmed: { expiresAtMs: 0 } as GroupStatus['disarmed'] })],
  ['volume shared is not served', { volumes: [{ ...SHARED, served: false }] }],
  ['a fenced node can write to data of ledger', degraded('FENCED_NODE_CAN_WRITE')],
  ['a fenced node can write to shared', { volumes: [{ ...SHARED, nodes: UNFENCED }] }],
  ['SERVICE_REPLACES_DATA', degraded('SERVICE_REPLACES_DATA')],
  ['SERVICE_WITHOUT_LOGIN', degraded('SERVICE_WITHOUT_LOGIN')],
  ['only 1 of 3 voters', INQUORATE],
  ['WITNESS_AHEAD', { ...INQUORATE, why: 'WITNESS_AHEAD: it is ahead' }],
];
const WARNINGS: readonly (readonly [string, Change])[] = [
  ['node1 is dead', DEAD],
  ['data of ledger has errors, and needs e2fsck -f', degraded('FILESYSTEM_HAS_ERRORS')],
  ['KEY_SURVIVES_PREEMPT', degraded('KEY_SURVIVES_PREEMPT')],
  ['DATA_OUTDATED', node1({ state: 'dead', refused: 'DATA_OUTDATED' })],
  [
    'lan-b does not reach node1',
    node1({ links: [{ interconnect: 'lan-b', state: 'dead', silentMs: 9, refused: null }] }),
  ],
  [
    'the witness fails',
    { witness: { address: 'w', votes: true, countedBy: null, problem: { code: 'X', detail: '' } } },
  ],
  ['node3 reports DATA_DISK_FULL', { logProblem: 'DATA_DISK_FULL', leader: 'node2' }],
];

describe.each([
  ['critical', CRITICAL],
  ['warning', WARNINGS],
] as const)('a danger of the level %s', (level, cases) => {
  it.each(cases)('"%s" is told once, alerts, and ends', async (words, change) => {
    const { show } = await aNotifier(level);
    const text = expect.stringContaining(words);
    expect(await show(change, TIMEOUT_MS)).toMatchObject([{ severity: level, text, ended: false }]);
    expect(await show(change, 2 * STEADY_MS)).toEqual([]);
    expect(await show({}, CLEAR_MS)).toMatchObject([{ severity: 'info', text, ended: true }]);
    expect(await show({}, 2 * STEADY_MS)).toEqual([]);
    expect(await alertsOn(change)).toContain(level);
    expect(await alertsOn(change, {})).toEqual([]);
  });
});

describe('patience', () => {
  it('a short outage is not told, but one that keeps coming back is', async () => {
    const { lines } = await aNotifier();
    const blip = async (pauseMs: number) => [
      ...(await lines(DOWN, TIMEOUT_MS - LOOK_EVERY_MS)),
      ...(await lines({}, pauseMs)),
    ];
    expect([await blip(CLEAR_MS), await blip(LOOK_EVERY_MS)]).toEqual([[], []]);
    expect(await blip(0)).toEqual([
      'critical lab: ledger is not served: node2 does not report that it serves ' +
        '(`holdfast why ledger`). Now: not served: ledger',
    ]);
  });

  it('a slow move is a warning that says it is planned, and ends', async () => {
    const { lines } = await aNotifier();
    expect(await lines(MOVING, SLOW_PLAN_MS - LOOK_EVERY_MS)).toEqual([]);
    expect(await lines(MOVING, LOOK_EVERY_MS)).toEqual([
      expect.stringMatching(/^warning lab: planned: ledger is not served: node2 is starting it/),
    ]);
    expect(await lines({}, CLEAR_MS)).toEqual([expect.stringMatching(/ended: .*Now: served$/)]);
  });

  it('a slow move is critical only when it takes too long', async () => {
    const { lines } = await aNotifier('critical');
    const told = [
      ...(await lines(ledger({ served: false, phase: 'releasing' }), 50_000)),
      ...(await lines(ledger({ served: false, phase: 'unowned', owner: null }), LOOK_EVERY_MS)),
      ...(await lines(MOVING, PLANNED_TIMEOUT_MS - 52_000)),
    ];
    expect(told).toEqual([]);
    expect(await lines(MOVING, LOOK_EVERY_MS)).toHaveLength(1);
    expect(await alertsOn(MOVING)).toEqual(['critical']);
  });

  it.each([
    ['a failover', ledger({ served: false, phase: 'taking-over' })],
    ['a move to a node that died', ledger({ ...MOVING.groups?.[0], owner: 'node1' })],
  ])('%s has no more time than any outage', async (_what, change) => {
    const { lines } = await aNotifier('critical');
    expect(await lines({ ...DEAD, ...change }, TIMEOUT_MS)).toHaveLength(1);
  });
});

describe('no flood', () => {
  const many = (down: number): Change => ({
    groups: Array.from({ length: 100 }, (_, at) => {
      return { ...LEDGER, group: `g${at}`, served: at >= down };
    }),
  });

  it('many groups share a notification, also when they come back one by one', async () => {
    const { show } = await aNotifier();
    const [begun, ...others] = await show(many(100), TIMEOUT_MS);
    expect([begun?.text, others]).toEqual([expect.stringContaining('(and 97 more)'), []]);
    const ends = [];
    for (let down = 99; down >= 0; down--) ends.push(...(await show(many(down), LOOK_EVERY_MS)));
    ends.push(...(await show(many(0), CLEAR_MS + GAP_MS)));
    expect(ends).toHaveLength(5);
    expect(ends.flatMap(({ dangers }) => dangers)).toHaveLength(100);
  });

  it('a danger that comes and goes stays told until it is calm', async () => {
    const { show } = await aNotifier();
    const told = [];
    for (let round = 0; round < 20; round++)
      told.push(...(await show(DEAD, GAP_MS)), ...(await show({}, GAP_MS)));
    expect(told.map(({ ended }) => ended)).toEqual([false, true, false]);
    expect(await show({}, STEADY_MS)).toMatchObject([{ ended: true }]);
  });

  it('a second danger of one subject is told, but a progress is not told at each step', async () => {
    const { lines } = await aNotifier();
    const at = (percent: number) => {
      const detail = `${percent} %`;
      const resources = [{ resource: 'data', type: 'x', state: 'degraded', code: null, detail }];
      return ledger({ preflight: [], resources });
    };
    expect(await lines(ledger({ preflight: [] }), STEADY_MS + TIMEOUT_MS)).toHaveLength(1);
    const told = [];
    for (let percent = 0; percent < 100; percent++) told.push(...(await lines(at(percent), 2_000)));
    expect(told).toEqual([expect.stringContaining('data of ledger is degraded')]);
  });
});

describe('an end', () => {
  it.each([
    ['its group is down', DOWN],
    ['the majority is lost', INQUORATE],
  ])('is not told while %s, since the status then hides the danger', async (_when, worse) => {
    const { show } = await aNotifier();
    await show(ledger({ preflight: [] }), TIMEOUT_MS);
    expect(await show(worse, STEADY_MS)).toMatchObject([{ severity: 'critical' }]);
    expect(await show({}, CLEAR_MS)).toMatchObject([{ ended: true }, { ended: true }]);
  });

  it.each([
    ['down', DOWN, 'not served: ledger'],
    ['moving', MOVING, 'not served: ledger (planned)'],
    ['stopped', ledger({ served: false, mode: 'standby' }), 'not served: ledger (planned)'],
    ['stalled', ledger({ stalled: 'storage' }), 'ledger waits for its storage on node2'],
  ])('is no good news while a group is %s', async (_how, trouble, first) => {
    const { lines } = await aNotifier();
    await lines({ ...DEAD, ...trouble }, TIMEOUT_MS);
    expect(await lines(trouble, CLEAR_MS)).toContain(
      `info lab: ${first}. Only this has ended: redundancy lost: node1 is dead`,
    );
  });

  it('of a warning does not reach a receiver of critical notifications', async () => {
    const { show } = await aNotifier('critical');
    expect([await show(DEAD, STEADY_MS), await show({}, STEADY_MS)]).toEqual([[], []]);
  });
});

describe('which node tells', () => {
  it('a new leader tells what stands, once however often it is elected', async () => {
    const { lines } = await aNotifier();
    const counts = [];
    for (const leader of ['node2', 'node3', 'node2', 'node3'])
      counts.push((await lines({ ...DEAD, leader }, STEADY_MS)).length);
    expect(counts).toEqual([0, 1, 0, 0]);
  });

  it('without a majority, a node leaves it to an earlier node that it hears', async () => {
    const { lines } = await aNotifier();
    expect(await lines({ ...INQUORATE, ...node1({}) }, STEADY_MS)).toEqual([]);
  });
});

it('a status that throws is logged once, and the notifier goes on', async () => {
  const clock = new VirtualClock();
  const told: Notification[] = [];
  const [status, broken] = [vi.fn(() => statusWith(DOWN)), vi.fn()];
  notify(clock, status, { told, least: 'critical' }, broken);
  const bug = (): never => assert.fail('a bug');
  status.mockImplementationOnce(bug).mockImplementationOnce(bug);
  await clock.until(() => told.length > 0, PAST_MS + 2 * TIMEOUT_MS);
  expect([broken.mock.calls.length, told.length]).toEqual([1, 1]);
});

it('a cluster tells each trouble once: a dead link, an outage that commits nothing, no majority', async () => {
  const cluster = new ScenarioCluster({ nodes: 3, leaseMs: 2_100 });
  onTestFinished(() => cluster.end());
  cluster.start();
  const told: Notification[] = [];
  const notifiers = cluster.machines.map(({ runtime }) =>
    notify(cluster.clock, () => clusterStatus(runtime, '1'), { told, least: 'warning' }),
  );
  const after = async (forMs: number) => {
    await cluster.clock.until(() => false, forMs);
    return told.splice(0).map(lineOf);
  };
  const powerOff = (at: number) => {
    notifiers[at]?.stop();
    cluster.machines[at]?.powerOff();
  };
  const order = { by: 'a test' } as const;
  const { runtime, driver } = cluster.machine('node3');
  expect(await after(PAST_MS)).toEqual([]);
  for (const to of ['node2', 'node1']) {
    const expectedEpoch = driver.replica.state.groups['g']?.epoch ?? 0;
    const release = { kind: 'release', group: 'g', reason: 'move', expectedEpoch, to } as const;
    void runtime.submit({ ...release, ...order }, Infinity);
    expect([await after(2 * TIMEOUT_MS), cluster.serving()]).toEqual([[], to]);
  }

  cluster.cut('node2', 'ic2', true);
  expect(await after(2 * TIMEOUT_MS)).toEqual([
    expect.stringMatching(/^warning lab: redundancy lost: ic2 does not reach/),
  ]);
  cluster.healAll();
  expect(await after(2 * CLEAR_MS)).toEqual([expect.stringMatching(/ended: .*ic2.*Now: served$/)]);

  const [first = '', other = ''] = cluster.machines
    .map(({ name }) => name)
    .filter((name) => name !== driver.raft.leader);
  cluster.cutPath(first, other, 'ic1', true);
  cluster.cutPath(other, first, 'ic1', true);
  expect(await after(GAP_MS)).toEqual([
    expect.stringContaining(`warning lab: redundancy lost: ${first} does not hear ${other} on ic1`),
  ]);
  cluster.healAll();
  expect(await after(GAP_MS)).toEqual([expect.stringMatching(/ended: .*ic1.*Now: served$/)]);

  for (const node of ['node2', 'node3']) {
    const subject = { kind: 'node', node } as const;
    void runtime.submit({ kind: 'set-mode', subject, mode: 'standby', ...order }, Infinity);
  }
  expect(await after(2 * TIMEOUT_MS)).toEqual([
    expect.stringContaining('no other node can take g'),
  ]);
  powerOff(0);
  const isCritical = (line: string) => line.startsWith('critical');
  expect((await after(2 * TIMEOUT_MS)).filter(isCritical)).toEqual([
    expect.stringMatching(/g is not served.*node1 is dead/),
  ]);
  expect(driver.replica.state.groups['g']?.phase).toBe('serving');
  powerOff(1);
  expect((await after(GAP_MS)).filter(isCritical)).toEqual([
    expect.stringContaining('no majority'),
  ]);
});
