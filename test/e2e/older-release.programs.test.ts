/**
 * A cluster of release 0.2.0, whose owner is dead for good. This release does not run beside it, and takes the cluster
 * over once the other nodes are upgraded. Each test continues the one before it.
 */
import { join } from 'node:path';
import { beforeAll, expect, test, vi } from 'vitest';
import { EXIT } from '../../src/cli/exit-codes.ts';
import { MINIMUM_LEVEL } from '../../src/cluster/level.ts';
import type { HistoryEntry } from '../../src/cluster/state.ts';
import { GROUP, NODES, PATIENT_TIMEOUTS } from '../../src/demo/cluster/embedded-config.ts';
import { PATIENCE_MS } from '../../src/demo/cluster/local-cluster.ts';
import type { Load } from '../../src/demo/ledger/load.ts';
import type { EmbeddedCluster } from '../tools/demo/embedded-cluster.ts';
import { suiteScratch } from '../tools/scratch.ts';
import { type Calm, calmOf } from './support/calm.ts';
import { COMMIT_OF_0_2_0, layPrevious } from './support/releases.ts';
import { holdfast, LIMIT_MS, workspace } from './support/workspace.ts';

const ANSWERS = 10;

vi.setConfig({ testTimeout: LIMIT_MS * 2, hookTimeout: LIMIT_MS });

const place = suiteScratch('holdfast-older-');
let cluster: EmbeddedCluster;
let older: string;
let load: Load;
let before: Calm;

beforeAll(async () => {
  cluster = await workspace({ timeouts: PATIENT_TIMEOUTS });
  older = layPrevious(join(place, 'older'), COMMIT_OF_0_2_0);
  return () => cluster.down();
});

function survivors(): readonly [string, string] {
  const [first = '', second = ''] = NODES.filter((node) => node !== before.owner);
  return [first, second];
}

test('three of release 0.2.0 serve, and all lose power', async () => {
  await cluster.start(older);
  load = cluster.load();
  before = await calmOf(cluster);
  await load.waitForAcknowledged(ANSWERS, PATIENCE_MS);
  // The owner comes last, or the others might still take its group.
  for (const node of [...survivors(), before.owner]) cluster.powerOff(node);
});

test('an upgraded node refuses a node of 0.2.0, and says why', async () => {
  const [upgraded, old] = survivors();
  cluster.startDaemon(upgraded);
  cluster.startDaemon(old, older);
  const status = await cluster.seen(upgraded, `${old} is too old`, ({ members }) =>
    members.some(({ node, refused }) => node === old && refused === 'RELEASE_TOO_OLD'),
  );
  expect(status.quorate).toBe(false);
  const shown = await holdfast(cluster, ['--socket', cluster.config.socketOf(upgraded), 'status']);
  expect(shown.stdout).toContain('RELEASE_TOO_OLD');
  expect(cluster.logOf(upgraded)).toContain('RELEASE_TOO_OLD');
  cluster.powerOff(old);
});

test('two upgraded nodes raise the level without the dead one, and take its group over', async () => {
  const [first, second] = survivors();
  cluster.startDaemon(second);
  const { node: owner } = await cluster.served({ after: before.epoch });
  await load.waitForAcknowledged(ANSWERS, PATIENCE_MS);
  const next = owner === first ? second : first;
  const moved = await holdfast(cluster, [
    '--socket',
    cluster.config.socketOf(next),
    'move',
    GROUP,
    next,
  ]);
  expect(moved.status, moved.stderr).toBe(EXIT.ok);

  const history = await cluster.ask<readonly HistoryEntry[]>(next, '/v1/history?limit=500');
  const steps = history?.filter(({ event }) => event === 'level' || event === 'assigned');
  expect(steps?.slice(-3)).toMatchObject([
    { event: 'level', detail: `${MINIMUM_LEVEL}` },
    { node: owner, reason: 'failover' },
    { node: next, reason: 'move' },
  ]);
  await load.waitForAcknowledged(ANSWERS, PATIENCE_MS);
  await load.stop();
  expect(await load.verify()).toMatchObject({ ok: true, lost: 0, phantom: 0 });
});
