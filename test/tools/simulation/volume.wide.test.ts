/** Volumes in the simulation: the effect of each fault, and the contract of the simulated port. */
import { describe, expect, it } from 'vitest';
import { assertDefined } from '../../../src/lib/assert.ts';
import { volumePortContract } from '../contract/volume-port.ts';
import { Cluster, memberOf } from './cluster.ts';
import { volumeOf } from './definitions.ts';
import { faultNamed } from './faults.ts';
import { scriptOf } from './script.ts';
import { COMMON_FILE } from './volume/programs.ts';

const NODES = ['node1', 'node2', 'node3'];
const { setting } = scriptOf({ seed: 2, family: 'volume', nodes: 3, groups: 0 });

it('a first start does not wait for a node that may not mount', async () => {
  const script = scriptOf({ seed: 2, family: 'volume', nodes: 3, groups: 1 });
  const volumes = (setting.volumes ?? []).map((volume) => ({ ...volume, nodes: ['node2'] }));
  const cluster = new Cluster({ ...script.setting, volumes });
  cluster.start();
  await cluster.clock.advance(3_000);
  expect(cluster.owner('g1')?.name).toBe('node2');
  cluster.end();
});

describe('a fault of node1', () => {
  /** The nodes that have stalled by the end of this time. */
  async function idleAfter(cluster: Cluster, forMs: number): Promise<readonly string[]> {
    await cluster.clock.advance(forMs - 1_000);
    const fromMs = cluster.clock.now();
    await cluster.clock.advance(1_000);
    return cluster.volume('v').idleSince(fromMs);
  }

  it.each([
    ['recovery-hangs', 0, NODES],
    ['mount-fails', 0, ['node1']],
    ['lock-network-cut', 3_000, NODES],
    ['daemon-shut-down', 3_000, ['node1']],
    ['volume-standby', 3_000, NODES],
  ])('stops writers until it is over: %s', async (fault, atMs, idle) => {
    const cluster = new Cluster(setting);
    const machine = cluster.machine('node1');
    cluster.start();
    await cluster.clock.advance(atMs);
    // The others wait for node1 only if it has a lock that they want.
    const hasLock = () => cluster.volume('v').on('node1')?.locks.held.has(COMMON_FILE) === true;
    if (atMs > 0) expect(await cluster.clock.until(hasLock, 2_000)).toBe(true);
    const end = faultNamed(fault).begin({
      cluster,
      machine,
      other: machine,
      group: '',
      amount: 998,
    });
    expect(await idleAfter(cluster, 4_000)).toEqual(idle);
    end?.();
    expect(await idleAfter(cluster, 6_000)).toEqual([]);
    expect(cluster.violations).toEqual([]);
    cluster.end();
  });
});

it('the simulated port keeps the contract of the real one', async () => {
  // No daemon would answer the fcntl calls of programs.
  const volumes = (setting.volumes ?? []).map((volume) => ({ ...volume, isIdle: true }));
  const cluster = new Cluster({ ...setting, volumes });
  const { node, number: nodeNumber, addresses } = memberOf(1);
  const volume = cluster.volume('v');
  // A daemon without a majority leaves the volume alone.
  cluster.admit(node);
  const { clock, openVolumes } = assertDefined(cluster.machine(node).daemon, node).runtime.world;
  const contract = volumePortContract({
    mount: {
      clusterId: 'c',
      definition: volumeOf(volume.setting),
      lockspaceId: 1,
      node,
      nodeNumber,
    },
    addresses,
    open: assertDefined(openVolumes, 'a port'),
    now: () => clock.now(),
    until: async (holds) => {
      while (!holds()) await clock.after(1);
    },
    isReadable: () => Promise.race([volume.on(node)?.read(node), clock.after(100)]).then(Boolean),
    startStuckUser: async () => {
      const { illness } = cluster.machine(node);
      illness.hasStuckUser = true;
      return async () => {
        illness.hasStuckUser = false;
      };
    },
  });
  const steps: string[] = [];
  const follow = async () => {
    for await (const step of contract) steps.push(step);
  };
  await Promise.all([follow(), cluster.clock.advance(3_000)]);
  expect(steps).toContain('an expelled member reads nothing');
  cluster.end();
});
