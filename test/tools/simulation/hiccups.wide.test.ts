/** Slow is not dead. `lasting-trouble.wide.test.ts` has trouble that lasts, and `seeds.suite.ts` more seeds. */
import { describe, expect, it } from 'vitest';
import { clusterStatus } from '../../../src/operator/status/status.ts';
import { Cluster } from './cluster.ts';
import { expectGuaranteesKept, startChecked } from './expect-promises.ts';
import { faultNamed } from './faults.ts';
import { scenarioScript } from './scenarios.ts';
import { scriptOf } from './script.ts';

describe('hiccups', () => {
  it.each([2, 5])('do no harm: npm run sim -- --family hiccups --seed %i', async (seed) => {
    const { faults } = await expectGuaranteesKept(scriptOf({ seed, family: 'hiccups' }));
    expect(Object.keys(faults).length).toBeGreaterThan(4);
  });

  it('do no harm if the array pauses for longer than the probes allow', async () => {
    await expectGuaranteesKept(scenarioScript('paused arrays', 1));
  });

  it('do no harm if the links return in a blackout for one grant only', async () => {
    await expectGuaranteesKept(scenarioScript('flapping blackouts', 1));
  });

  it('do no harm if the daemon hangs in a blackout', async () => {
    await expectGuaranteesKept(scenarioScript('daemonless blackouts', 9));
  });

  it.each([
    ['waiting in blinks', 1],
    ['waiting in blinks', 4],
    ['waiting in restarts', 4],
    ['waiting in restarts', 9],
    ['waiting without a daemon', 9],
  ] as const)('do no harm under `wait-for-lease`: %s, seed %i', async (name, seed) => {
    await expectGuaranteesKept(scenarioScript(name, seed));
  });
});

it.each([
  ['stop', 4],
  ['start', 9],
])(
  'under `wait-for-lease`, a %s that is cut off never runs beside the successor',
  async (_, seed) => {
    const { failovers } = await expectGuaranteesKept(
      scenarioScript('waiting for a successor', seed),
    );
    expect(failovers).toBeGreaterThan(0);
  },
);

it.each([
  ['is not let in', 1, 'APPLICATION_DEGRADED'],
  ['cannot run', 2, 'PROBE_CANNOT_RUN'],
])('a probe that %s for a minute only shows in `status`', async (_, amount, code) => {
  const cluster = new Cluster(scenarioScript('degraded probes', 1).setting);
  const { clock, checkers, machines } = cluster;
  startChecked(cluster);
  const groups = () => machines.map(({ runtime }) => clusterStatus(runtime, '1').groups[0]);
  const expectAllToShow = (application: object) => {
    for (const group of groups()) {
      expect(group?.served).toBe(true);
      expect(group?.resources.at(-1)).toMatchObject({ resource: 'app', ...application });
    }
  };
  await clock.advance(10_000);
  expectAllToShow({ state: 'started', code: null });

  checkers.harm.isWatching = true;
  const machine = cluster.machine('node1');
  const target = { cluster, machine, other: machine, group: 'g', amount };
  const end = faultNamed('application-degraded').begin(target);
  await clock.advance(60_000);
  expectAllToShow({ state: 'degraded', code });

  end?.();
  await clock.advance(5_000);
  expectAllToShow({ state: 'started', code: null });
  checkers.harm.isWatching = false;
});

it('a takeover that alone waits for the storage gives way after `disk-timeout`', async () => {
  const { assignments } = await expectGuaranteesKept(scenarioScript('silent heirs', 1));
  expect(assignments).toBe(3);
});
