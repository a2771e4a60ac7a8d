/** Two servers and a witness on the virtual clock, for tests that strike one fault at a time. */
import { expect, onTestFinished } from 'vitest';
import { assertDefined } from '../../../src/lib/assert.ts';
import { clusterStatus } from '../../../src/operator/status/status.ts';
import { Cluster } from './cluster.ts';
import { faultNamed } from './faults.ts';
import type { Machine } from './machine.ts';
import { scriptOf } from './script.ts';

export const SETTLE_MS = 1_500;
export const daemonOf = ({ daemon }: Machine) => assertDefined(daemon, 'a daemon');
export const statusOf = (machine: Machine) => clusterStatus(daemonOf(machine).runtime, '1');

/** node1 leads and serves g1. node3 is a spare. */
export async function twoServers({ groups = 1, powerFence = false } = {}) {
  const { setting } = scriptOf({ seed: 5, family: 'witness', groups, faults: [] });
  const settings = setting.groups.map((group) => ({ ...group, ...(powerFence && { powerFence }) }));
  const cluster = new Cluster({ ...setting, groups: settings, watermarks: true });
  onTestFinished(() => {
    cluster.end();
    expect(cluster.violations).toEqual([]);
  });
  const [first, second] = [cluster.machine('node1'), cluster.machine('node2')];
  const serving = () =>
    cluster
      .answering('g1')
      .map(({ name }) => name)
      .join();
  /** Returns each state of the address meanwhile: the names of the machines that answer. */
  const pass = async (durationMs = SETTLE_MS) => {
    const seen = new Set<string>();
    for (let ms = 0; ms < durationMs; ms += 1) {
      await cluster.clock.advance(1);
      seen.add(serving());
    }
    return [...seen];
  };
  const strike = (fault: string, machine = first, amount = 3) =>
    faultNamed(fault).begin({ cluster, machine, other: second, group: 'g1', amount });
  cluster.start();
  await cluster.clock.advance(2 * SETTLE_MS);
  expect([cluster.leader()?.name, serving(), statusOf(second).verdict.line]).toEqual([
    'node1',
    groups === 0 ? '' : 'node1',
    groups === 0 ? 'no groups' : 'served',
  ]);
  return { cluster, first, second, pass, strike };
}
