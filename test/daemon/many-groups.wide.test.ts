/** Counts the work of a simulated cluster that gets many groups. `npm run bench -- groups` measures real daemons. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { OwnedGroup } from '../../src/daemon/owner/owned-group.ts';
import { CHECKED_AT_ONCE } from '../../src/daemon/owner/preflight.ts';
import { GroupStatusSender } from '../../src/detector/group-status.ts';
import { createOperatorView, type OperatorViewOptions } from '../../src/operator/operator-view.ts';
import { Focus } from '../../src/planner/focus.ts';
import { MembershipCluster } from './membership-cluster.ts';

const GROUPS = 210;

test('many groups start once each, and then cost a bounded amount of work', async () => {
  const cluster = new MembershipCluster({ nodes: 3, groups: [], leaseMs: 1_200 });
  onTestFinished(() => {
    cluster.end();
    vi.restoreAllMocks();
  });
  cluster.start();
  await cluster.clock.advance(1_000);
  const term = cluster.leader()?.driver.raft.term;
  const view = createOperatorView(cluster.machine('node1').runtime, {} as OperatorViewOptions);
  const define = async (names: readonly string[]): Promise<void> => {
    const groups = names.map((group) => ({ group, resources: [], preferred: [] }));
    const rest = { gone: [], capacities: {}, prune: false, dryRun: false, yes: false };
    const applied = view.apply({ groups, ...rest }, 'ada');
    const areServed = () => names.every((name) => cluster.state.groups[name]?.phase === 'serving');
    expect(await cluster.clock.until(areServed, 30_000, 100)).toBe(true);
    await applied;
  };
  await define(Array.from({ length: GROUPS }, (_, i) => `g${i}`));
  await cluster.clock.advance(1_000);

  const step = vi.spyOn(OwnedGroup.prototype, 'step');
  const told = (kind: string) => step.mock.calls.filter(([event]) => event.kind === kind).length;
  let [mostChecks, renewals] = [0, 0];
  cluster.traced = (_, { event, outputs }) => {
    if (event.kind === 'renewed' && event.refused.length === 0) renewals += 1;
    const checks = outputs?.filter(({ kind }) => kind === 'check-preflight') ?? [];
    mostChecks = Math.max(mostChecks, checks.length);
  };
  await cluster.clock.advance(2_000);
  // A renewal of the node's lease steps no group.
  expect(step.mock.calls).toEqual([]);
  expect(renewals).toBeGreaterThan(10);
  expect(mostChecks).toBeGreaterThan(0);
  expect(mostChecks).toBeLessThanOrEqual(CHECKED_AT_ONCE);

  // Each comparison of a group with the committed state tells it `paused`.
  step.mockClear();
  await define(['one-more']);
  expect(told('paused')).toBeLessThan(10);

  // The clock is virtual. A rest of the leader would last 42 ms.
  await cluster.clock.advance(20_000);
  const planned = vi.spyOn(Focus.prototype, 'planned');
  const reported = vi.spyOn(GroupStatusSender.prototype, 'again');
  step.mockClear();
  await Promise.all([
    view.move({ group: 'g0', to: null, locationPreferenceMs: 0 }, 'ada'),
    cluster.clock.advance(30),
  ]);
  expect(cluster.state.groups['g0']).toMatchObject({ phase: 'serving', epoch: GROUPS + 2 });

  // The move steps no other group, and starts no round of a report.
  await cluster.clock.advance(2_000);
  expect(new Set(step.mock.contexts.map((owned) => (owned as OwnedGroup).run.group))).toEqual(
    new Set(['g0']),
  );
  expect(reported).not.toHaveBeenCalled();
  const plans = planned.mock.calls.map(([{ focus }]) => focus?.join() ?? 'all');
  expect(new Set(plans.filter((plan) => plan !== 'all' && plan !== ''))).toEqual(new Set(['g0']));
  // A whole plan is due every 24 heartbeats.
  expect(plans.filter((plan) => plan === 'all').length).toBeLessThanOrEqual(1);

  expect(cluster.state.lastEpoch).toBe(GROUPS + 2);
  expect(cluster.leader()?.driver.raft.term).toBe(term);
  expect(cluster.violations).toEqual([]);
});
