/** Every wait has a bound and a name, in a whole cluster on a virtual clock, with the default timeouts. */
import { describe, expect, it } from 'vitest';
import { assertDefined } from '../../src/lib/assert.ts';
import { whyGroup } from '../../src/operator/explain/why.ts';
import { clusterStatus } from '../../src/operator/status/status.ts';
import { startChecked } from '../tools/simulation/expect-promises.ts';
import {
  ScenarioCluster,
  type ScenarioClusterOptions,
} from '../tools/simulation/scenario-cluster.ts';
import { groupNamed } from './a-group.ts';

const NODES = ['node1', 'node2', 'node3'];
let cluster: ScenarioCluster;

async function boot(options: Partial<ScenarioClusterOptions> = {}): Promise<void> {
  const groups = [groupNamed('g', NODES.slice(0, options.nodes))];
  const usual = { nodes: 3, leaseMs: 6_000, pulse: true, trusting: true, groups };
  cluster = new ScenarioCluster({ ...usual, ...options });
  startChecked(cluster);
  await until(() => cluster.serving() === 'node1' && status('node2').verdict.level === 'ok');
}

const status = (node = 'node3') => clusterStatus(cluster.machine(node).runtime, '1');
const group = (node?: string) => assertDefined(status(node).groups[0], 'g');
const why = (node?: string) => assertDefined(whyGroup(status(node), [], 'g'), 'why');
const timeOfWait = (node?: string) =>
  why(node).sentences.find(({ text }) => text.includes('has waited'))?.text;
const owners = () =>
  cluster.history.flatMap(({ event, node }) => (event === 'assigned' ? node : []));

async function until(holds: () => boolean, limitMs = 20_000): Promise<void> {
  for (let ms = 0; ms < limitMs && !holds(); ms += 100) await cluster.clock.advance(100);
  expect(holds(), cluster.story()).toBe(true);
}

describe('a guardian that hangs', () => {
  it('on the owner is replaced before the lease lapses', async () => {
    await boot();
    cluster.machine('node1').hangGuardian('stopped');
    await cluster.clock.advance(15_000);
    expect(cluster.machine('node1').driver.lapses.summary(0)).toBeFalsy();
    expect([owners(), status().verdict.level]).toEqual([['node1'], 'ok']);
  });

  it.each(['asleep', 'starved'] as const)(
    'for 4 s while it is %s costs nothing, not even itself',
    async (condition) => {
      await boot();
      const { kernel, driver } = cluster.machine('node1');
      const guardian = kernel?.newestGuardian;
      const goOn = cluster.machine('node1').hangGuardian(condition);
      await cluster.clock.advance(4_000);
      goOn?.();
      await cluster.clock.advance(10_000);
      expect(kernel?.newestGuardian).toBe(guardian);
      expect(driver.lapses.summary(0)).toBeFalsy();
    },
  );

  it('beyond the lease is replaced, and the frozen application goes on', async () => {
    await boot();
    const application = () => cluster.machine('node1').kernel?.applications.get('g/app');
    const before = application();
    cluster.machine('node1').hangGuardian('asleep');
    await until(() => cluster.serving() === null);
    await until(() => cluster.serving() === 'node1', 3_000);
    expect(application()).toBe(before);
    expect(owners()).toEqual(['node1']);
  });

  it('on a standby makes it ineligible until it is replaced, and every node warns', async () => {
    await boot();
    cluster.machine('node2').hangGuardian('starved');
    await cluster.clock.advance(2_000);
    for (const node of NODES)
      expect(status(node).verdict.line).toBe('served; node2 cannot take g: GUARDIAN_SILENT');
    cluster.machine('node1').powerOff();
    await until(() => cluster.serving() === 'node3', 2_000);
    await until(() => group().candidates[0]?.code === null);
  });
});

describe('an owner that gets no lease', () => {
  it('loses the group after two leases, and every node says how much time is left', async () => {
    await boot();
    cluster.machine('node2').illness.filterFails = true;
    cluster.machine('node1').powerOff();
    await cluster.clock.advance(5_000);
    for (const node of ['node2', 'node3']) {
      expect([...why(node).answer, timeOfWait(node)]).toEqual([
        'g is not served: OWNER_WITHOUT_LEASE: node2 waits for a lease; the group moves if that lasts.',
        expect.stringMatching(
          /^The leader has waited for [23]\.\d+ s \(OWNER_WITHOUT_LEASE\), and takes its next step in 7\.\d+ s\.$/,
        ),
      ]);
    }
    await until(() => cluster.serving() === 'node3', 15_000);
    expect(group().failures).toMatchObject([{ node: 'node2', code: 'OWNER_WITHOUT_LEASE' }]);
  });

  it('loses it too if its guardian does not start again', async () => {
    await boot();
    cluster.machine('node2').killGuardian(600_000);
    cluster.machine('node1').powerOff();
    await until(() => owners().includes('node2'), 1_000);
    await until(() => cluster.serving() === 'node3');
  });

  it('keeps the group while no other node could take it, with a critical alert', async () => {
    await boot();
    cluster.machine('node2').illness.filterFails = true;
    cluster.machine('node3').killGuardian(600_000);
    cluster.machine('node1').powerOff();
    await cluster.clock.advance(30_000);
    expect(group().why).toMatch(/^OWNER_WITHOUT_LEASE: .* no move helps .*node3: GUARDIAN_SILENT/);
    expect(timeOfWait()).toMatch(/has no deadline/);
    expect(status().verdict.level).toBe('critical');
    cluster.machine('node2').illness.filterFails = false;
    await until(() => cluster.serving() === 'node2', 2_000);
  });
});

describe('every node says how long the owner has waited, and how much time is left,', () => {
  const usual = groupNamed('g', NODES);
  const timeouts = { startTimeoutMs: 30_000, stopTimeoutMs: 20_000 };
  const groups = [
    { ...usual, resources: usual.resources.map((resource) => ({ ...resource, ...timeouts })) },
  ];
  const expectEverywhere = (sentence: RegExp) => {
    for (const node of ['node2', 'node3']) expect(timeOfWait(node)).toMatch(sentence);
  };

  it('for a start', async () => {
    await boot({ groups });
    cluster.machine('node2').illness.hangStart = 'app';
    cluster.machine('node1').powerOff();
    await until(() => group('node2').ownerWait?.action?.resource === 'app');
    await cluster.clock.advance(9_500);
    expectEverywhere(
      /^node2 has waited 10\.\d s for the start of app, and waits at most 19\.\d s more unless the start makes/,
    );
    await until(() => cluster.serving() === 'node3', 25_000);
    expect(timeOfWait()).toBeUndefined();
  });

  it('for a stop', async () => {
    await boot({ groups });
    cluster.machine('node1').illness.hangStop = 'app';
    cluster.machine('node1').runtime.post({ kind: 'leave' });
    await cluster.clock.advance(5_500);
    expectEverywhere(
      /^node1 has waited 5\.\d s for the stop of app, and waits at most 14\.\d s more\.$/,
    );
  });
});

describe('a restart of an owner without its storage does not begin `disk-timeout` anew', () => {
  async function restartInStall(): Promise<void> {
    cluster.san.pause('node1');
    await until(() => group('node2').stalled === 'storage');
    await cluster.clock.advance(20_000);
    void cluster.machine('node1').restartDaemon(500);
    await until(() => owners().includes('node2'), 18_000);
  }

  it.each(['node3', 'node1'])('if %s leads', async (leader) => {
    await boot();
    cluster.leader()?.runtime.post({ kind: 'transfer', to: leader, timeoutMs: 1_000 });
    await until(() => cluster.leader()?.name === leader);
    await restartInStall();
  });

  it('with two servers, where the owner leads', async () => {
    await boot({ nodes: 2, witness: true });
    await until(() => cluster.leader()?.name === 'node1');
    await restartInStall();
  });

  it('and of two servers, the owner leads again when its storage is back in time', async () => {
    await boot({ nodes: 2, witness: true });
    await until(() => cluster.leader()?.name === 'node1');
    const resume = cluster.san.pause('node1');
    await until(() => group('node2').stalled === 'storage');
    void cluster.machine('node1').restartDaemon(500);
    await cluster.clock.advance(12_000);
    expect(cluster.leader()?.name).toBe('node2');
    resume();
    await until(() => cluster.leader()?.name === 'node1', 5_000);
    expect(owners()).toEqual(['node1']);
  });
});

it('a follower that was cut off from a stalled owner does not trust its old count', async () => {
  await boot();
  const resume = cluster.san.pause('node1');
  await until(() => group('node2').stalled === 'storage');
  await cluster.clock.advance(3_000);
  const knowsOfStall = () => cluster.machine('node3').driver.leader.knowsOfStall;
  expect(knowsOfStall()).toBe(true);
  for (const over of cluster.configOf('node3').interconnects) cluster.cut('node3', over, true);
  await until(() => !knowsOfStall(), 6_000);
  resume();
});
