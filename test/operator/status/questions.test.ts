/** A small question builds only its own answer, and that answer is the same as the part of the whole status. */
import { afterAll, beforeAll, expect, it, onTestFinished, vi } from 'vitest';
import { DEFAULT_POLICY } from '../../../src/cluster/policy.ts';
import { digestOf } from '../../../src/operator/api/status-digest.ts';
import { whyGroup } from '../../../src/operator/explain/why.ts';
import type { OperatorView } from '../../../src/operator/operator-view.ts';
import { clusterStatus } from '../../../src/operator/status/status.ts';
import { groupNamed } from '../../daemon/a-group.ts';
import { setMode } from '../../tools/simulation/faults/operators.ts';
import { ScenarioCluster } from '../../tools/simulation/scenario-cluster.ts';
import { viewOn } from './sharing.ts';

const NOW = { current: false };
const follower = { ...groupNamed('follower', []), policy: { ...DEFAULT_POLICY, with: ['g'] } };
const GROUPS = [groupNamed('g', ['node1']), follower, groupNamed('stopped', ['node2'])];

let cluster: ScenarioCluster;
let view: OperatorView;

beforeAll(async () => {
  cluster = new ScenarioCluster({ nodes: 3, groups: GROUPS, trusting: true, leaseMs: 3_000 });
  cluster.start();
  await cluster.clock.until(() => GROUPS.every(({ group }) => cluster.serving(group)), 10_000);
  setMode(cluster.machine('node1'), { kind: 'group', group: 'stopped' }, 'standby');
  await cluster.clock.advance(2_000);
  view = viewOn(cluster.machine('node1'));
});
afterAll(() => cluster.end());

/** The groups whose reports a question reads, and those whose status it builds. */
async function groupsReadFor(ask: () => Promise<unknown>) {
  const { detection, groups } = cluster.machine('node1').driver;
  const [views, owned] = [vi.spyOn(detection, 'view'), vi.spyOn(groups, 'owned')];
  onTestFinished(() => void vi.restoreAllMocks());
  await ask();
  return {
    reports: new Set(views.mock.calls.flatMap(([, only]) => only ?? 'all')),
    built: new Set(owned.mock.calls.flat()),
  };
}

it.each(['members', 'volumes'] as const)('`%s` reads no group', async (question) => {
  expect(await groupsReadFor(() => view[question](NOW))).toEqual({
    reports: new Set(),
    built: new Set(),
  });
});

it('`why` builds one group, and reads the reports of those that are tied to it', async () => {
  expect(await groupsReadFor(() => view.whyGroup({ group: 'g' }))).toEqual({
    reports: new Set(['g', 'follower']),
    built: new Set(['g']),
  });
});

it('each part is the same as in the whole status', async () => {
  const whole = await view.status(NOW);
  expect(await view.members(NOW)).toEqual({ ...whole, data: whole.data.members });
  expect(await view.groups(NOW)).toEqual({ ...whole, data: whole.data.groups });
  expect(await view.statusDigest({})).toEqual({ ...whole, data: digestOf(whole) });
  const { history } = cluster.machine('node1').driver.replica.state;
  for (const { group } of GROUPS) {
    const [report] = (await view.outages({ group, limit: 10 })).data;
    const data = whyGroup(whole.data, history, group, report?.outages);
    expect(await view.whyGroup({ group })).toEqual({ ...whole, data });
  }
  await expect(view.whyGroup({ group: 'constructor' })).rejects.toMatchObject({
    code: 'UNKNOWN_GROUP',
  });
});

it('the digest stays while time passes, and changes with what only a heartbeat tells', async () => {
  const observer = cluster.machine('node3');
  const digests = async () => {
    const views = [view, viewOn(observer)];
    return await Promise.all(views.map(async (on) => (await on.statusDigest({})).data));
  };
  const [before, status] = [await digests(), clusterStatus(observer.runtime, '1')];
  await cluster.clock.advance(1_234);
  expect(clusterStatus(observer.runtime, '1')).not.toEqual(status);
  expect(await digests()).toEqual(before);

  const { appliedIndex } = observer.driver.replica;
  const epoch = status.groups.find(({ group }) => group === 'g')?.epoch ?? 0;
  const health = {
    kind: 'health',
    group: 'g',
    epoch,
    resource: 'data',
    code: 'SLOW',
    detail: '',
  } as const;
  cluster.machine('node1').runtime.post(health);
  await cluster.clock.advance(1_000);
  expect(observer.driver.replica.appliedIndex).toBe(appliedIndex);
  expect((await digests()).filter((digest) => before.includes(digest))).toEqual([]);
});
