/** What a status says, and what it costs the driver's loop. */
import { expect, it, onTestFinished, vi } from 'vitest';
import {
  LONGEST_DETAIL,
  packResources,
  recoveryOf,
} from '../../../src/daemon/owner/resource-report.ts';
import { encodeHeartbeat, MAX_HEARTBEAT_BYTES } from '../../../src/mesh/wire/codec.ts';
import { clusterStatus } from '../../../src/operator/status/status.ts';
import { groupNamed } from '../../daemon/a-group.ts';
import { ScenarioCluster } from '../../tools/simulation/scenario-cluster.ts';

/** How often one status reads each list that has a line for every group. */
async function readsFor(groups: readonly string[]): Promise<readonly number[]> {
  const cluster = new ScenarioCluster({
    nodes: 3,
    groups: groups.map((name) => groupNamed(name, ['node1'])),
  });
  onTestFinished(() => cluster.end());
  cluster.start();
  const all = (): boolean => {
    const known = Object.values(cluster.machine('node1').driver.replica.state.groups);
    return known.filter(({ phase }) => phase === 'serving').length === groups.length;
  };
  expect(await cluster.clock.until(all, 60_000), cluster.story()).toBe(true);
  const { driver, runtime } = cluster.machine('node1');
  const lists = [
    vi.spyOn(driver.groups, 'states'),
    vi.spyOn(driver.preflight, 'verdicts'),
    vi.spyOn(driver.leader, 'waiting', 'get'),
  ];
  const status = clusterStatus(runtime, '1');
  expect(status.groups.map(({ local }) => local.state)).toEqual(groups.map(() => 'serving'));
  return lists.map((list) => list.mock.calls.length);
}

// The verdicts are read for the view of this node, and for the status of the groups.
it('a status reads each list equally often, however many groups there are', async () => {
  expect(await readsFor(['g'])).toEqual([1, 2, 1]);
  expect(await readsFor(['g', 'h', 'i', 'j', 'k', 'l'])).toEqual([1, 2, 1]);
});

it('a status has the floating address, without its prefix length', async () => {
  const group = groupNamed('g', ['node1']);
  const resources = group.resources.map((resource) =>
    resource.name === 'ip' ? { ...resource, parameters: { address: '10.0.0.9/24' } } : resource,
  );
  const cluster = new ScenarioCluster({ nodes: 3, groups: [{ ...group, resources }] });
  onTestFinished(() => cluster.end());
  cluster.start();
  const known = () => clusterStatus(cluster.machine('node1').runtime, '1').groups[0];
  await cluster.clock.until(() => known() !== undefined, 10_000);
  expect(known()?.resources.flatMap(({ address }) => address ?? [])).toEqual(['10.0.0.9']);
});

it('a node that does not own the group follows its resources and the dangers', async () => {
  const cluster = new ScenarioCluster({ nodes: 3, groups: [groupNamed('g', ['node1', 'node2'])] });
  onTestFinished(() => cluster.end());
  cluster.start();
  const status = () => clusterStatus(cluster.machine('node3').runtime, '1');
  const says = async (line: string) => {
    await cluster.clock.until(() => status().verdict.line === line, 10_000);
    expect(status().verdict.line).toBe(line);
  };
  await says('served');
  const owner = cluster.machine('node1');
  const health = { kind: 'health', group: 'g', epoch: 1, resource: 'data', detail: '' } as const;
  owner.runtime.post({ ...health, code: 'SLOW' });
  await says('served; data of g is degraded: SLOW');
  expect(status().groups[0]?.resources.map(({ state }) => state)).toEqual([
    'started',
    'degraded',
    'started',
    'started',
  ]);
  owner.runtime.post({ ...health, code: null });
  await says('served');
  expect(owner.driver.groups.states()).toStrictEqual([{ group: 'g', epoch: 1, state: 'serving' }]);
  const [over = ''] = owner.driver.config.interconnects;
  cluster.cut('node1', over, true);
  await says(`served; redundancy lost: ${over} does not reach node1`);
  owner.powerOff();
  await says('not served: g; redundancy lost: node1 is dead');
  expect(status().verdict.level).toBe('critical');
  await says('served; redundancy lost: node1 is dead');
  cluster.machine('node2').powerOff();
  await says('no quorum: this node serves nothing; node1 is dead (and 1 more)');
  expect(status().groups[0]?.resources[0]?.state).toBe('unknown');
});

it.each([64, 4_096].flatMap((count) => [{ count }, { count, detail: 'x'.repeat(LONGEST_DETAIL) }]))(
  'a heartbeat holds a hundred groups whose resources have all failed (%#)',
  ({ count, ...note }) => {
    const [group, code] = ['g'.repeat(64), 'C'.repeat(40)];
    const resources = Array(count).fill({ state: 'failed', code: code.repeat(9), ...note });
    const estimate = recoveryOf(resources, new Map([['app', 2 ** 31]]));
    const report = { ...packResources(resources), ...estimate };
    const frame = encodeHeartbeat({
      from: group,
      incarnation: 1,
      sequence: 1,
      sentMs: 0,
      hears: [],
      lateMs: 0,
      level: 1,
      preflight: Array(100).fill({
        group,
        eligible: false,
        code,
        ageMs: 0.5,
        accounts: 2 ** 31,
        reach: 4,
      }),
      groups: Array(100).fill({
        group,
        epoch: 2 ** 31,
        state: 'stopping',
        accounts: 2 ** 31,
        reach: 4,
        ...report,
      }),
    });
    expect(frame.byteLength).toBeLessThan(MAX_HEARTBEAT_BYTES - 10_000);
  },
);
