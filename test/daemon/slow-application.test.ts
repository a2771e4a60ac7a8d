/** A database that needs long to start or to stop, in a whole cluster on a virtual clock. */
import { describe, expect, it } from 'vitest';
import type { ResourceDefinition } from '../../src/cluster/definition.ts';
import { leave } from '../../src/daemon/leave.ts';
import { assertDefined } from '../../src/lib/assert.ts';
import { whyGroup } from '../../src/operator/explain/why.ts';
import { clusterStatus } from '../../src/operator/status/status.ts';
import type { ResourceAgent } from '../../src/resources/agent.ts';
import { whileProgressing } from '../../src/resources/programs/start-progress.ts';
import { startChecked } from '../tools/simulation/expect-promises.ts';
import { ScenarioCluster } from '../tools/simulation/scenario-cluster.ts';
import { groupNamed } from './a-group.ts';

let cluster: ScenarioCluster;
type Act = ResourceAgent['start'];

function boot(
  times: Partial<ResourceDefinition>,
  verb: 'start' | 'stop',
  slow: (act: Act) => Act,
  monitorIntervalMs = 60_000,
) {
  const group = groupNamed('g', ['node1']);
  const resources = group.resources
    .map((resource) => (resource.name === 'app' ? { ...resource, ...times } : resource))
    .map((resource) => ({ ...resource, monitorIntervalMs }));
  cluster = new ScenarioCluster({
    nodes: 3,
    leaseMs: 6_000,
    trusting: true,
    groups: [{ ...group, resources }],
  });
  startChecked(cluster);
  for (const machine of cluster.machines) {
    const agent = assertDefined(machine.runtime.world.agents.get('application'), 'agent');
    agent[verb] = slow(agent[verb].bind(agent));
  }
}

const observer = () => cluster.machine('node3').runtime;
const status = () => clusterStatus(observer(), '1');
const history = () => observer().driver.replica.state.history;
const why = () => JSON.stringify(whyGroup(status(), history(), 'g'));
const stops = () => history().filter(({ event }) => event === 'stopped');

async function until(holds: () => boolean): Promise<void> {
  for (let round = 0; round < 300 && !holds(); round += 1) await cluster.clock.advance(500);
  expect(holds(), cluster.story()).toBe(true);
}

function move(): void {
  const order = { to: 'node2', reason: 'move', by: 'test' } as const;
  void observer().submit({ kind: 'release', group: 'g', expectedEpoch: 1, ...order }, 1_000);
}

describe('a start with a timeout of 3 s', () => {
  function recovers(forMs: number, says: (percent: number) => string): void {
    boot({ startTimeoutMs: 3_000 }, 'start', (start) => (definition, context) => {
      const { clock } = cluster;
      const sinceMs = clock.now();
      return whileProgressing({
        clock,
        mayQuote: () => true,
        action: { ...definition, ...context },
        work: ({ signal }) => clock.after(forMs, signal).then(() => start(definition, context)),
        look: async ({ report }) =>
          void report('words', says(Math.round((100 * (clock.now() - sinceMs)) / forMs))),
      });
    });
  }

  it('is left alone while it makes progress, and every node shows that', async () => {
    recovers(12_500, (percent) => `recovering,\u001b ${percent} %`);
    await until(() =>
      /^recovering, [5-9]\d %$/.test(status().groups[0]?.resources[3]?.detail ?? ''),
    );
    expect(why()).toMatch(/node1 is taking the group over \(app: recovering, \d+ %\)/);
    await until(() => status().verdict.line === 'served');
    expect(status().groups[0]).toMatchObject({ epoch: 1, failures: [] });
  });

  it('does not count as served while it recovers after a restart in place', async () => {
    recovers(4_000, (percent) => `${percent} %`);
    await until(() => status().verdict.line === 'served');
    const exit = { resource: 'app', code: 'APPLICATION_EXITED', detail: '' };
    cluster.machine('node1').runtime.post({ kind: 'broken', group: 'g', epoch: 1, ...exit });
    await until(() => status().groups[0]?.resources[3]?.detail !== undefined);
    for (const { runtime } of cluster.machines) {
      const [group] = clusterStatus(runtime, '1').groups;
      expect(group).toMatchObject({ served: false, why: expect.stringContaining('(app: ') });
    }
    await until(() => status().verdict.line === 'served');
    expect(status().groups[0]?.epoch).toBe(1);
  });

  it('fails when its words stay the same', async () => {
    recovers(12_500, () => 'recovering, 62 %');
    await until(() => status().groups[0]?.failures[0]?.code === 'START_TIMED_OUT');
    expect(why()).toMatch(/no progress for 3.0 s after .*62 %/);
  });

  it('is stopped in order for a move, however long it would go on', async () => {
    recovers(200_000, (percent) => `${percent} %`);
    await until(() => why().includes('(app: '));
    move();
    await until(() => status().groups[0]?.owner === 'node2');
    expect(stops()).toMatchObject([{ clean: true }]);
  });

  it('that has failed everywhere gets more time, and says what would have sufficed', async () => {
    recovers(4_500, () => '');
    await until(() => why().includes('START_TIMEOUT_SHORT: 5s would have sufficed'));
    expect(status().verdict.line).toMatch(/^served; .* set start-timeout: 7s/);
    expect(
      status()
        .groups[0]?.failures.map(({ node }) => node)
        .sort(),
    ).toEqual(['node1', 'node2', 'node3']);
  });
});

describe('a stop that needs 90 s of its 5 min', () => {
  async function serve(): Promise<void> {
    boot({ stopTimeoutMs: 300_000 }, 'stop', (stop) => async (definition, context) => {
      await cluster.clock.after(90_000, context.signal);
      return await stop(definition, context);
    });
    await until(() => status().verdict.line === 'served');
  }

  it('ends in order at a move', async () => {
    await serve();
    move();
    await until(() => cluster.serving() === 'node2');
    expect(stops()).toMatchObject([{ clean: true }]);
  });

  it('ends in order when the daemon ends, which asks systemd for the time', async () => {
    await serve();
    const [owner, told] = [cluster.machine('node1'), { EXTEND_TIMEOUT_USEC: 0 }];
    void leave(owner.runtime, { tell: (state) => Object.assign(told, state) }).then(() =>
      owner.killDaemon(),
    );
    await until(() => cluster.serving() === 'node2');
    expect(stops()).toMatchObject([{ clean: true }]);
    expect(told.EXTEND_TIMEOUT_USEC).toBeGreaterThan(300e6);
  });
});

describe('a pause of the storage for 40 s', () => {
  const CONFIGURED = { startTimeoutMs: 5_000, stopTimeoutMs: 5_000 };

  /** The first such action begins the pause on all nodes, and waits for its end. */
  function meets(verb: 'start' | 'stop'): void {
    let isFirst = true;
    boot(
      CONFIGURED,
      verb,
      (act) => async (definition, context) => {
        if (isFirst) {
          isFirst = false;
          const ends = cluster.machines.map(({ name }) => cluster.san.pause(name));
          await cluster.clock.after(40_000);
          for (const end of ends) end();
        }
        return await act(definition, context);
      },
      1_000,
    );
  }

  it('does not fail a start with a timeout of 5 s', async () => {
    meets('start');
    await until(() => status().verdict.line === 'served');
    expect(status().groups[0]).toMatchObject({ epoch: 1, failures: [] });
  });

  it('does not turn a stop with a timeout of 5 s into a kill', async () => {
    meets('stop');
    await until(() => status().verdict.line === 'served');
    move();
    await until(() => stops().length > 0);
    expect(stops()).toMatchObject([{ clean: true }]);
  });
});
