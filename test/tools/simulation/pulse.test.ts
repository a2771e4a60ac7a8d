/** One seed of each story about the pulse, with the default timeouts, and the reach of its excuse. */
import { describe, expect, it, onTestFinished } from 'vitest';
import { expectPromisesKept } from './expect-promises.ts';
import { SCENARIO_NAMES, scenarioScript } from './scenarios.ts';
import { StoryCluster } from './story-cluster.ts';

it.each(SCENARIO_NAMES.filter((name) => name.includes('dark')))('%s', async (name) => {
  const { failovers, excusedMs } = await expectPromisesKept(scenarioScript(name, 3));
  expect(failovers > 0).toBe(name !== 'slow is not dark');
  if (name === 'dark and stopped') expect(excusedMs).toBeGreaterThan(0);
  if (name === 'dark and cut') expect(excusedMs).toBe(0);
});

async function served() {
  const cluster = new StoryCluster({ nodes: 3, pulse: true, leaseMs: 6_000 });
  onTestFinished(() => {
    cluster.end();
    expect(cluster.violations, cluster.story()).toEqual([]);
  });
  cluster.start();
  await cluster.clock.advance(2_000);
  expect(cluster.serving()).toBe('node1');
  return { cluster, clock: cluster.clock, owner: cluster.machine('node1') };
}

describe('an owner that is dark', () => {
  it('keeps its successor waiting while its kernel answers for the address', async () => {
    const { cluster, clock, owner } = await served();
    owner.stopDaemon();
    for (const over of ['ic1', 'ic2']) cluster.cut('node1', over, true);
    await clock.advance(2_000);
    expect([cluster.owner('g')?.name, cluster.showing()]).toEqual(['node2', ['node1']]);
    expect(owner.mayAnswer('g')).toBe(false);
    owner.continueDaemon();
    await clock.advance(300);
    expect(cluster.serving()).toBe('node2');
  });

  it('is excused for 150 ms after a thaw, and the history names its pause', async () => {
    const { cluster, clock, owner } = await served();
    owner.freeze(true);
    await clock.advance(700);
    owner.thaw();
    await clock.advance(149);
    expect(owner.darkExcuse.coversAddress('g')).toBe(true);
    await clock.advance(2);
    expect([owner.darkExcuse.holds, cluster.showing()]).toEqual([false, ['node2']]);
    await clock.advance(2_000);
    expect(cluster.history.filter(({ event }) => event === 'returned')).toMatchObject([
      { node: 'node1' },
    ]);
  });
});
