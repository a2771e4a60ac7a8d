/** A node on which the service will probably not work, in a whole cluster on a virtual clock. */
import { expect, it, onTestFinished } from 'vitest';
import { DEFAULT_POLICY } from '../../src/cluster/policy.ts';
import { clusterStatus } from '../../src/operator/status/status.ts';
import { STEADY_MS } from '../../src/planner/steadiness.ts';
import { ScenarioCluster } from '../tools/simulation/scenario-cluster.ts';
import { groupNamed } from './a-group.ts';

type Findings = Record<string, { readonly warning?: string; readonly accounts?: number }>;
const CLOSED = { warning: 'FIREWALL_CLOSED' };
const NODES = ['node1', 'node2', 'node3'];

async function aCluster(findings: Findings) {
  const policy = { ...DEFAULT_POLICY, failback: 'now' } as const;
  const cluster = new ScenarioCluster({
    nodes: 3,
    groups: [{ ...groupNamed('g', NODES), policy }],
  });
  onTestFinished(() => cluster.end());
  cluster.start();
  for (const node of NODES) {
    const { runtime } = cluster.machine(node);
    const post = runtime.post.bind(runtime);
    runtime.post = (event) =>
      post(event.kind === 'preflight-checked' ? { ...event, ...findings[node] } : event);
  }
  const settled = async () => {
    await cluster.clock.advance(5_000);
    const { groups, verdict } = clusterStatus(cluster.machine('node3').runtime, '1');
    const alerts = verdict.dangers.filter(({ kind }) => kind === 'group').map(({ text }) => text);
    return [`${verdict.served} on ${groups[0]?.owner}`, ...alerts];
  };
  return { cluster, settled };
}

it('a node with a warning is named, and gets the group only when the warning is gone', async () => {
  const findings: Findings = { node2: CLOSED };
  const { cluster, settled } = await aCluster(findings);
  const named = 'g may not work on node2: FIREWALL_CLOSED';
  expect(await settled()).toEqual(['served on node1', named]);
  cluster.machine('node1').powerOff();
  expect(await settled()).toEqual(['served on node3', named]);
  findings['node2'] = {};
  await cluster.clock.advance(STEADY_MS);
  expect(await settled()).toEqual(['served on node2']);
});

it('a warning of all nodes keeps the group neither from starting nor from failing over', async () => {
  const { cluster, settled } = await aCluster({ node1: CLOSED, node2: CLOSED, node3: CLOSED });
  expect((await settled())[0]).toBe('served on node1');
  cluster.machine('node1').powerOff();
  expect((await settled())[0]).toBe('served on node2');
});

it("a standby whose user differs from the owner's is named, and passed over", async () => {
  const { cluster, settled } = await aCluster({
    node1: { accounts: 1 },
    node2: { accounts: 2 },
    node3: { accounts: 1 },
  });
  expect(await settled()).toEqual(['served on node1', 'g may not work on node2: USER_DIFFERS']);
  cluster.machine('node1').powerOff();
  expect((await settled())[0]).toBe('served on node3');
});
