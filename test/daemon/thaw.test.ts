/** A paused owner returns within its lease. The whole cluster runs on a virtual clock. */
import { expect, it } from 'vitest';
import { assertDefined } from '../../src/lib/assert.ts';
import { startChecked } from '../tools/simulation/expect-promises.ts';
import { ScenarioCluster } from '../tools/simulation/scenario-cluster.ts';

const LEASE_MS = 6_000;

async function served() {
  const cluster = new ScenarioCluster({ nodes: 3, pulse: true, leaseMs: LEASE_MS });
  startChecked(cluster);
  const checks = new Map<string, (() => boolean) | undefined>();
  const announcedAgain: string[] = [];
  for (const { name, runtime } of cluster.machines) {
    const agent = assertDefined(runtime.world.agents.get('floating-ip'), 'an agent');
    const start = agent.start.bind(agent);
    agent.start = (definition, context) => {
      checks.set(name, context.isLeaseChecked);
      return start(definition, context);
    };
    agent.announceAgain = () => void announcedAgain.push(name);
  }
  await cluster.clock.advance(2_000);
  expect(cluster.serving()).toBe('node1');
  const mayAnnounce = (node: string) => checks.get(node)?.();
  const owner = cluster.machine('node1');
  return { cluster, clock: cluster.clock, owner, mayAnnounce, announcedAgain };
}

it('a thawed owner may not announce, although its packet filter is still open', async () => {
  const { cluster, clock, owner, mayAnnounce } = await served();
  expect(mayAnnounce('node1')).toBe(true);
  owner.freeze();
  await clock.advance(2_000);
  expect([cluster.serving(), mayAnnounce('node2')]).toEqual(['node2', true]);
  // An announcer's timer may fire before any timer of the daemon.
  expect(mayAnnounce('node1')).toBe(false);
  owner.thaw();
  expect(cluster.answering('g')).toContain(owner);
  for (let elapsedMs = 0; elapsedMs < 200; elapsedMs += 1) {
    expect(mayAnnounce('node1')).toBe(false);
    await clock.advance(1);
  }
});

it('after a harmless stall, an owner may announce again without waiting for its next heartbeat', async () => {
  const { cluster, clock, owner, mayAnnounce } = await served();
  for (let stalls = 0; stalls < 3; stalls += 1) {
    owner.stopDaemon();
    await clock.advance(150);
    expect(mayAnnounce('node1')).toBe(false);
    owner.continueDaemon();
    await clock.advance(50);
    expect([cluster.serving(), mayAnnounce('node1')]).toEqual(['node1', true]);
  }
});

it('the new owner announces again when the old one returns', async () => {
  const { clock, owner, announcedAgain } = await served();
  owner.freeze();
  await clock.advance(2_000);
  expect(announcedAgain).not.toContain('node2');
  owner.thaw();
  await clock.advance(300);
  expect(announcedAgain).toContain('node2');
  expect(announcedAgain).not.toContain('node3');
});

it('the new owner announces again, once, when the lease of an old one that stays cut off has ended', async () => {
  const { cluster, clock, owner, announcedAgain } = await served();
  owner.freeze();
  for (const over of ['ic1', 'ic2']) cluster.cut('node1', over, true);
  await clock.advance(2_000);
  owner.thaw();
  await clock.advance(2_000);
  expect(announcedAgain).not.toContain('node2');
  await clock.advance(2 * LEASE_MS);
  expect(announcedAgain.filter((node) => node === 'node2')).toEqual(['node2']);
});
