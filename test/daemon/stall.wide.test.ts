/** Storage, a gateway or an application stops answering, in a whole cluster on a virtual clock. */
import { describe, expect, it } from 'vitest';
import type { GroupDefinition, VolumeDefinition } from '../../src/cluster/definition.ts';
import { DEFAULT_POLICY } from '../../src/cluster/policy.ts';
import { assertDefined } from '../../src/lib/assert.ts';
import { whyGroup } from '../../src/operator/explain/why.ts';
import { clusterStatus } from '../../src/operator/status/status.ts';
import { failed } from '../../src/resources/outcome.ts';
import { startChecked } from '../tools/simulation/expect-promises.ts';
import { usingVolume } from '../volume/a-volume.ts';
import { groupNamed, volumeNamed } from './a-group.ts';
import { VolumeCluster } from './volume/volume-cluster.ts';

const ALL = ['node1', 'node2', 'node3'];
const GROUP = groupNamed('g', ['node1', 'node2']);
let cluster: VolumeCluster;
/** Entries such as `node1 disk`: the agent of that type waits on that node. Only the disk of `g` waits. */
let hanging: Set<string>;
let withoutGateway: Set<string>;
/** The stops and kills of the application, such as `node1 kill`. */
let ends: string[];

async function boot(
  group: GroupDefinition = GROUP,
  volumes?: readonly VolumeDefinition[],
  others: readonly GroupDefinition[] = [],
) {
  [hanging, withoutGateway, ends] = [new Set(), new Set(), []];
  const resources = group.resources.map((resource) => ({ ...resource, monitorIntervalMs: 1_000 }));
  const groups = [{ ...group, resources }, ...others];
  cluster = new VolumeCluster({
    nodes: 3,
    leaseMs: 6_000,
    trusting: true,
    groups,
    ...(volumes && { volumes }),
  });
  startChecked(cluster);
  for (const node of ALL) {
    for (const verb of ['monitor', 'preflight'] as const) {
      intercept(node, 'disk', verb);
      intercept(node, 'floating-ip', verb);
    }
    for (const verb of ['monitor', 'stop', 'kill'] as const) intercept(node, 'application', verb);
  }
  await until(() => cluster.serving() === 'node1' && status().verdict.level === 'ok');
}

function intercept(node: string, type: string, verb: 'monitor' | 'preflight' | 'stop' | 'kill') {
  const agent = assertDefined(cluster.machine(node).runtime.world.agents.get(type), 'agent');
  const act = agent[verb].bind(agent);
  const isEnd = verb === 'stop' || verb === 'kill';
  // A process that waits for its disk takes no signal.
  const hangs = () => hanging.has(`${node} ${type}`) && (!isEnd || hanging.has(`${node} disk`));
  agent[verb] = async (definition, context) => {
    if (isEnd) ends.push(`${node} ${verb}`);
    if (type === 'disk' && context.group !== 'g') return await act(definition, context);
    while (hangs()) await cluster.clock.after(250, context.signal);
    if (type === 'floating-ip' && withoutGateway.has(node)) return failed('GATEWAY_SILENT', '');
    return await act(definition, context);
  };
}

function pause(nodes: readonly string[], isPaused = true): void {
  for (const node of nodes)
    for (const type of ['disk', 'application'])
      hanging[isPaused ? 'add' : 'delete'](`${node} ${type}`);
}

const status = (node = 'node3') => clusterStatus(cluster.machine(node).runtime, '1');
const state = () => cluster.machine('node3').driver.replica.state;
const why = (node?: string) => JSON.stringify(whyGroup(status(node), state().history, 'g'));
const group = () => assertDefined(state().groups['g'], 'g');

async function until(holds: () => boolean, limitMs = 40_000): Promise<void> {
  for (let ms = 0; ms < limitMs && !holds(); ms += 250) await cluster.clock.advance(250);
  expect(holds(), cluster.story()).toBe(true);
}

async function expectUntouched(line = /^served$/): Promise<void> {
  await until(() => line.test(status().verdict.line));
  expect([ends, group().owner, cluster.serving()]).toEqual([[], 'node1', 'node1']);
}

describe('storage that does not answer', () => {
  it('for all nodes kills nothing, though the standbys recover first', async () => {
    await boot();
    pause(ALL);
    await cluster.clock.advance(60_000);
    for (const node of ALL) {
      expect(status(node).verdict).toMatchObject({
        level: 'critical',
        line: 'served; g waits for its storage on node1; no other node can take it',
      });
      expect(why(node)).toContain(
        'OWNER_STALLED: node1 waits for its storage; no move helps (node2:',
      );
    }
    pause(['node2', 'node3'], false);
    await cluster.clock.advance(20_000);
    expect(why()).toContain('the group moves if node2 stays eligible for 30.0 s');
    pause(['node1'], false);
    await expectUntouched();
  });

  it('is told apart from the other resources of its group', async () => {
    await boot();
    const owned = assertDefined(cluster.machine('node1').driver.groups.owned('g'), 'the group');
    const stalledOn = () => GROUP.resources.filter(({ name }) => owned.isStalledOn(name));
    expect(stalledOn()).toEqual([]);
    hanging.add('node1 disk');
    await until(() => stalledOn().length > 0);
    expect(stalledOn().map(({ type }) => type)).toEqual(['disk']);
  });

  it('restarts no application of a group that runs `with` the group of that storage', async () => {
    const policy = { ...DEFAULT_POLICY, with: ['g'] };
    await boot(GROUP, undefined, [{ ...groupNamed('web', []), policy }]);
    pause(ALL);
    await cluster.clock.advance(20_000);
    pause(ALL, false);
    await expectUntouched();
  });

  it('for the owner alone costs a failover after `disk-timeout`, with no stop and no reset', async () => {
    await boot();
    const { incarnation } = cluster.machine('node1').driver;
    pause(['node1']);
    await cluster.clock.advance(30_000);
    expect([ends, group().owner]).toEqual([[], 'node1']);
    await until(() => group().owner === 'node2' && group().phase === 'serving', 16_000);
    expect(why()).toContain('node1 waits for its storage, and node2 has reached it for 30.0 s');
    await cluster.clock.advance(20_000);
    expect(new Set(ends)).toEqual(new Set(['node1 kill']));
    expect(cluster.machine('node1').driver.incarnation).toBe(incarnation);
  });

  it('moves no group whose disk is in maintenance', async () => {
    await boot({ ...GROUP, policy: { ...DEFAULT_POLICY, diskTimeoutMs: 2_000 } });
    const subject = { kind: 'resource', group: 'g', resource: 'lun' } as const;
    const { runtime } = cluster.machine('node3');
    void runtime.submit({ kind: 'set-mode', subject, mode: 'maintenance', by: 'test' }, 5_000);
    await until(() => group().unmanaged.length > 0);
    pause(['node1']);
    await cluster.clock.advance(15_000);
    expect([ends, group().owner]).toEqual([[], 'node1']);
    void runtime.submit({ kind: 'set-mode', subject, mode: 'online', by: 'test' }, 5_000);
    await until(() => group().owner === 'node2', 15_000);
  });

  it('for all members of a volume kills nothing', async () => {
    const resources = [usingVolume(), ...GROUP.resources.slice(2)];
    const policy = { ...DEFAULT_POLICY, diskTimeoutMs: 2_000 };
    await boot({ ...GROUP, resources, policy }, [volumeNamed('shared')]);
    pause(ALL);
    for (const node of ALL) cluster.warnings.set(node, { code: 'DISK_SLOW', detail: '' });
    await cluster.clock.advance(20_000);
    expect(why()).toMatch(/no move helps \(node2: DISK_SLOW \(.*\); node3: DISK_SLOW/);
    pause(ALL, false);
    cluster.warnings.clear();
    await expectUntouched();
  });
});

it('a gateway that is gone moves the group only if the owner alone lacks it, and in order', async () => {
  await boot();
  withoutGateway = new Set(ALL);
  await cluster.clock.advance(20_000);
  expect(status().verdict.line).toBe(
    'served; g waits for its gateway on node1; no other node can take it',
  );
  expect(ends).toEqual([]);
  withoutGateway = new Set(['node1']);
  await until(() => cluster.serving() === 'node2', 20_000);
  expect(ends).toEqual(['node1 stop']);
});

describe('a lost link', () => {
  function setLinks(nodes: readonly string[], areUp: boolean): void {
    for (const machine of nodes.map((node) => cluster.machine(node))) {
      machine.illness = { ...machine.illness, cardDead: !areUp };
      if (!areUp) for (const tell of machine.kernel?.linkWatchers ?? []) tell();
    }
  }

  it('costs nothing in many restarts of the network', async () => {
    await boot();
    for (let round = 0; round < 6; round += 1) {
      setLinks(['node1'], false);
      await cluster.clock.advance(4_500);
      setLinks(['node1'], true);
      await cluster.clock.advance(1_000);
    }
    await expectUntouched(/^served; g needs repeated repairs.*ends this warning$/);
  });

  it('of all nodes moves nothing, though the standbys get theirs first', async () => {
    await boot();
    setLinks(ALL, false);
    await cluster.clock.advance(20_000);
    expect(status().verdict.line).toBe(
      'served; g waits for its link on node1; no other node can take it',
    );
    setLinks(['node2', 'node3'], true);
    await cluster.clock.advance(4_000);
    setLinks(['node1'], true);
    await expectUntouched();
  });

  it('of the owner alone moves the group in order', async () => {
    await boot();
    setLinks(['node1'], false);
    await until(() => cluster.serving() === 'node2', 10_000);
    expect(ends).toEqual(['node1 stop']);
    expect(why()).toContain('node1 waits for its link, and node2 has had one for 5.0');
  });
});

it('an application that hangs for good is restarted twice, and then moved', async () => {
  await boot();
  hanging.add('node1 application');
  await until(() => cluster.serving() === 'node2');
  expect(ends).toHaveLength(3);
  expect(group().failures).toMatchObject([{ node: 'node1', code: 'MONITOR_TIMED_OUT' }]);
});

it('a stalled owner that reaches the leader only through a third node loses its group', async () => {
  await boot();
  cluster.leader()?.runtime.post({ kind: 'transfer', to: 'node3', timeoutMs: 1_000 });
  await until(() => cluster.leader()?.name === 'node3');
  for (const over of ['ic1', 'ic2']) {
    cluster.cutPath('node1', 'node3', over, true);
    cluster.cutPath('node3', 'node1', over, true);
  }
  await cluster.clock.advance(20_000);
  expect(group().owner).toBe('node1');
  pause(['node1']);
  await until(() => group().owner === 'node2', 60_000);
});
