/** Holds each plan for a few groups against the plan for all groups, in clusters under random faults. */
import { afterEach, expect, onTestFinished, test, vi } from 'vitest';
import { DEFAULT_POLICY, type GroupPolicy } from '../../../src/cluster/policy.ts';
import { Detection } from '../../../src/daemon/detector/detection.ts';
import { assertDefined } from '../../../src/lib/assert.ts';
import { Focus } from '../../../src/planner/focus.ts';
import { type PlannerOutput, plan } from '../../../src/planner/planner.ts';
import { strike } from '../../tools/simulation/directed.ts';
import { expectGuaranteesKept } from '../../tools/simulation/expect-promises.ts';
import { ScenarioCluster } from '../../tools/simulation/scenario-cluster.ts';
import { scriptOf } from '../../tools/simulation/script.ts';
import { groupNamed } from '../a-group.ts';

const POLICIES: Readonly<Record<string, Partial<GroupPolicy>>> = {
  g: {},
  beside: { with: ['g'] },
  later: { after: ['g'] },
  h: {},
  rival: { apart: ['h'] },
  free: {},
};
const GROUPS = Object.entries(POLICIES).map(([name, policy]) => ({
  name,
  paths: ['a'],
  target: {},
  policy: { ...DEFAULT_POLICY, ...policy },
}));

/** Returns the differences that it will find, and counts the plans that leave a group out. */
function comparePlans(): { readonly differences: string[]; narrow: number } {
  const found = { differences: [] as string[], narrow: 0 };
  const { view } = Detection.prototype;
  const { planned } = Focus.prototype;
  let leader: Detection | undefined;
  vi.spyOn(Detection.prototype, 'view').mockImplementation(function (this: Detection, ...args) {
    leader = this;
    return view.apply(this, args);
  });
  vi.spyOn(Focus.prototype, 'planned').mockImplementation(function (this: Focus, input, output) {
    planned.call(this, input, output);
    for (const { group, untilMs } of output.waiting) {
      if (untilMs !== null && this.choose(input.now)?.includes(group) === false)
        found.differences.push(`at ${input.now}: ${group} waits outside of the next plan`);
    }
    if (input.focus === undefined) return;
    if (input.focus.length < GROUPS.length) found.narrow += 1;
    const all = view.call(assertDefined(leader, 'the leader'), input.now);
    const whole = words(plan({ ...input, focus: undefined, view: all }));
    const narrow = words({ ...output, waiting: [...this.waits.values()] });
    if (narrow !== whole) found.differences.push(`at ${input.now}: ${narrow}, and not ${whole}`);
  });
  return found;
}

function words({ proposals, waiting, lost }: PlannerOutput): string {
  const waits = waiting.map(({ group, code }) => `${group} ${code}`).sort();
  return JSON.stringify({ proposals, waits, lost });
}

afterEach(() => {
  vi.restoreAllMocks();
});

/** A storm strikes whole machines. These strikes meet one group, to which others are tied. */
const ONE_GROUP = [
  strike(500, 'move', 1, { aim: 'owner' }),
  strike(1_500, 'standby', 1_000, { amount: 1 }),
  strike(3_500, 'move', 1, { aim: 'owner', group: 3 }),
  strike(4_200, 'application-dies', 1, {}),
];

test.each(['a storm', 'one group'])(
  'a plan for some groups decides as the plan for all groups does: %s',
  async (name) => {
    const found = comparePlans();
    const storm = scriptOf({ seed: 1, family: 'storm', nodes: 3, safetyMs: 5_000 });
    const strikes = name === 'a storm' ? storm.strikes : ONE_GROUP;
    await expectGuaranteesKept({
      ...storm,
      strikes,
      setting: { ...storm.setting, groups: GROUPS },
    });
    expect(found.differences.slice(0, 3)).toEqual([]);
    expect(found.narrow).toBeGreaterThan(10);
  },
);

function aCluster(groups = [groupNamed('g', ['node1'])]): ScenarioCluster {
  const cluster = new ScenarioCluster({ nodes: 3, groups });
  onTestFinished(() => cluster.end());
  cluster.start();
  return cluster;
}

test('a group that waits for a time stays in the plans', async () => {
  const found = comparePlans();
  const cluster = aCluster();
  for (const machine of cluster.machines) machine.illness.failStart = 'data';
  const backsOff = () => cluster.leader()?.driver.leader.waiting[0]?.code === 'GROUP_RESTS';
  expect(await cluster.clock.until(backsOff, 20_000)).toBe(true);
  await cluster.clock.advance(8_000);
  expect(found.differences).toEqual([]);
});

test('an idle group comes into the plan when its owner reports a change', async () => {
  const found = comparePlans();
  const cluster = aCluster([groupNamed('g', ['node3'])]);
  await cluster.clock.advance(3_000);
  expect([cluster.serving(), cluster.leader()?.name]).toEqual(['node3', 'node1']);
  cluster.machine('node3').illness.hangStop = 'app';
  cluster.machine('node3').runtime.post({ kind: 'leave' });
  await cluster.clock.advance(500);
  expect(cluster.leader()?.driver.leader.waiting).toMatchObject([{ code: 'OWNER_STOPPING' }]);
  expect(found.differences).toEqual([]);
});

test('an idle group notices the passing of time', async () => {
  const cluster = aCluster();
  expect(await cluster.clock.until(() => cluster.serving() !== null, 20_000)).toBe(true);
  const { runtime } = cluster.machine('node1');
  const preference = () => runtime.driver.replica.state.groups['g']?.locationPreference;
  const move = {
    kind: 'release',
    group: 'g',
    expectedEpoch: 1,
    to: 'node2',
    reason: 'move',
    by: 'ada',
  } as const;
  const moved = runtime.submit(
    {
      ...move,
      locationPreference: { node: 'node2', expiresAtMs: runtime.world.wallMs() + 5_000 },
    },
    1_000,
  );
  await cluster.clock.advance(4_000);
  expect([(await moved)?.ok, preference()?.node]).toEqual([true, 'node2']);
  await cluster.clock.advance(2_000);
  expect(preference()).toBe(null);
});
