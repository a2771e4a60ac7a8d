/** A replicated database in a whole cluster, on the virtual clock. */
import { describe, expect, it } from 'vitest';
import { DEFAULT_TIMEOUTS } from '../../../src/cluster/timing.ts';
import { assertDefined } from '../../../src/lib/assert.ts';
import type { Millis } from '../../../src/lib/ids.ts';
import { Cluster } from '../../tools/simulation/cluster.ts';
import { expectGuaranteesKept, startChecked } from '../../tools/simulation/expect-promises.ts';
import { RECOVERY_MS } from '../../tools/simulation/replica/agent.ts';
import { scenarioScript } from '../../tools/simulation/scenarios.ts';

let cluster: Cluster;

const database = () => assertDefined(cluster.databaseUnder('g'), 'the database');
const client = () => assertDefined(cluster.clients[0], 'the client');
const crashOn = (node: string) => cluster.machine(node).kernel?.kill('g/app');
const assignments = () => cluster.history.filter(({ event }) => event === 'assigned');

async function until(holds: () => boolean, limitMs: Millis = 20_000): Promise<void> {
  const hasHeld = await cluster.clock.until(holds, limitMs);
  expect(hasHeld, cluster.score.draw(['node1', 'node2', 'node3'], 70)).toBe(true);
}

/** A new primary runs there, and answers on the address. */
function restartedOn(node: string, limitMs: Millis): Promise<void> {
  const isUp = () => cluster.answering('g').some(({ name }) => name === node);
  return until(() => database().on(node)?.primary?.runs === true && isUp(), limitMs);
}

/** Both legs are current, and the standby has had the time to report that it is eligible. */
async function paired(): Promise<void> {
  await until(() => database().isRedundant);
  await cluster.clock.advance(3_000);
}

async function startPaired(): Promise<void> {
  cluster = new Cluster({
    seed: 1,
    clockRates: [1, 1, 1],
    groups: [{ name: 'g', paths: ['a'], target: {}, replicated: true, service: true }],
    leaseMs: DEFAULT_TIMEOUTS.leaseMs,
    defaults: true,
    trusting: true,
    compactEvery: 2_000,
    thinkMs: 100,
  });
  startChecked(cluster);
  await paired();
  expect(client().servedBy).toBe('node1');
}

describe('the crash of a primary', () => {
  it('ends in a promotion that is quicker than a recovery, and the next one in a restart', async () => {
    await startPaired();
    crashOn('node1');
    await restartedOn('node2', RECOVERY_MS);
    await paired();
    crashOn('node2');
    await restartedOn('node2', 2 * RECOVERY_MS);
    expect(assignments().map(({ node }) => node)).toEqual(['node1', 'node2']);
  });

  it('costs no backoff if the standby stops being eligible at the same moment', async () => {
    await startPaired();
    const subject = { kind: 'node', node: 'node2' } as const;
    const command = { kind: 'set-mode', subject, mode: 'standby', by: 'test' } as const;
    void cluster.leader()?.runtime.submit(command, 1_000);
    crashOn('node1');
    await restartedOn('node1', 1_500);
    expect(cluster.history.some(({ detail }) => detail.startsWith('PRIMARY_CRASHED'))).toBe(true);
  });
});

it('two servers and a witness keep every guarantee in the scenario "replicated"', async () => {
  const { failovers } = await expectGuaranteesKept(scenarioScript('replicated', 2));
  expect(failovers).toBeGreaterThan(0);
});
