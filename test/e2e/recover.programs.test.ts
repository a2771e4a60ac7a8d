/**
 * The majority is lost for good: two of three nodes are gone with their data, and an operator makes
 * the third a cluster of its own, which grows to three again. Told as one scenario on real processes.
 */

import { existsSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { EXIT } from '../../src/cli/exit-codes.ts';
import { EPOCH_MARGIN } from '../../src/cli/setup/epoch-jump.ts';
import { uniqueNameOf } from '../../src/cluster/identity.ts';
import type { HistoryEntry } from '../../src/cluster/state.ts';
import { survey } from '../../src/daemon/raft/io/recovery.ts';
import { GROUP, NODES } from '../../src/demo/cluster/embedded-config.ts';
import { parseEmulated } from '../../src/fencing/devices/emulated/address.ts';
import { EmulatedDevice } from '../../src/fencing/devices/emulated/client.ts';
import { clusterTag, packKey } from '../../src/fencing/protocol/key.ts';
import type { InviteAnswer } from '../../src/operator/api/operator.ts';
import type { EmbeddedCluster } from '../tools/demo/embedded-cluster.ts';
import {
  dataFrom,
  holdfast,
  joinWith,
  LIMIT_MS,
  on,
  problemIn,
  workspace,
} from './support/workspace.ts';

vi.setConfig({ testTimeout: LIMIT_MS * 2, hookTimeout: LIMIT_MS });

const LOST_EPOCH = 10 * EPOCH_MARGIN;

let cluster: EmbeddedCluster;
let epochBefore = 0;

beforeAll(async () => {
  cluster = await workspace({ growing: true });
  await cluster.startSan();
  for (const node of NODES) cluster.startDaemon(node);
  const { groups } = await cluster.whole(...NODES);
  epochBefore = groups[0]?.epoch ?? 0;
});

afterAll(() => cluster.down());

const recover = (...argv: readonly string[]) =>
  holdfast(cluster, ['cluster', 'recover', ...cluster.which('node3'), ...argv]);

test('while the daemon runs nothing can be recovered, and nothing is said to be', async () => {
  const refused = await recover('--force', '--json');
  expect(refused.status).toBe(EXIT.refused);
  expect(problemIn(refused.stdout).code).toBe('DATA_DIRECTORY_LOCKED');
});

test('two nodes are lost with their data: the third serves nothing, and says why', async () => {
  const lost = ['node1', 'node2'];
  for (const node of lost) cluster.powerOff(node);
  for (const node of lost) rmSync(cluster.config.dataOf(node), { recursive: true });
  const alone = await cluster.seen('node3', 'there is no majority', ({ why }) =>
    why.includes('no majority'),
  );
  expect(alone.quorate).toBe(false);
  expect(alone.why).toContain('1 of 3 voters reached');
  cluster.powerOff('node3');
});

test('the operator sees how far the log of the survivor goes', async () => {
  const words = await recover('--show');
  expect(words.status, words.stderr).toBe(EXIT.ok);
  expect(words.stdout).toMatch(/its log ends at term \d+, index \d+/);
  expect(words.stdout).toContain('voters node1, node2, node3');
  const { stdout } = await recover('--show', '--json');
  const shown = JSON.parse(stdout);
  expect(shown).toMatchObject({
    ok: true,
    node: 'node3',
    members: ['node1', 'node2', 'node3'],
    groups: [{ group: GROUP }],
  });
  // Between the first power loss and the second a majority may have taken the group over.
  expect(shown.groups[0].epoch).toBeGreaterThanOrEqual(epochBefore);
  epochBefore = shown.groups[0].epoch;
});

test('without --force the operator reads what would be given up, and nothing is changed', async () => {
  const before = JSON.parse((await recover('--show', '--json')).stdout);
  const refused = await recover();
  expect(refused.status).toBe(EXIT.refused);
  expect(refused.stdout).toContain('RECOVERY GIVES UP node1, node2.');
  expect(refused.stdout).toContain('must be OFF FOR GOOD');
  expect(refused.stderr).toContain('RECOVER_NOT_FORCED');
  expect(JSON.parse((await recover('--show', '--json')).stdout)).toEqual(before);
});

test('a directory without a log is not made into one', async () => {
  const nowhere = join(cluster.directory, 'nowhere');
  const refused = await recover('--force', '--json', '--data-directory', nowhere);
  expect(problemIn(refused.stdout).code).toBe('RECOVER_NO_DATA');
  expect(existsSync(nowhere)).toBe(false);
});

test('the survivor is recovered, loudly', async () => {
  const done = await recover('--force');
  expect(done.status, done.stderr).toBe(EXIT.ok);
  expect(done.stdout).toContain('RECOVERY GIVES UP node1, node2.');
  expect(done.stdout).toContain('holdfast online --cluster');
});

test('a second recovery passes a key that the lost nodes wrote many epochs later', async () => {
  const place = parseEmulated(`emulated:${join(cluster.directory, 'disk.sock')}#0`);
  const disk = new EmulatedDevice({ ...place, initiator: 'lost', timeoutMs: LIMIT_MS });
  const [path = ''] = await disk.paths();
  const { clusterId } = JSON.parse((await recover('--show', '--json')).stdout);
  const directory = join(cluster.config.dataOf('node3'), 'log');
  const { state } = await survey({ directory, clusterId, node: 'node3' });
  const key = packKey({ tag: clusterTag(uniqueNameOf(state)), node: 1, epoch: LOST_EPOCH });
  const command = { path, kind: 'register', current: 0n, key, aptpl: true } as const;
  const register = async () => (await disk.execute(command, AbortSignal.timeout(LIMIT_MS))).kind;
  // A disk may first report a reset.
  await expect.poll(register).toBe('good');
  await disk.close();
  const again = JSON.parse((await recover('--force', '--json')).stdout);
  expect(again).toMatchObject({ ok: true, unread: [] });
  expect(again.lastEpoch).toBeGreaterThanOrEqual(LOST_EPOCH + EPOCH_MARGIN);
});

test('it runs under maintenance, and serves when the operator says so', async () => {
  cluster.startDaemon('node3');
  const alone = await cluster.seen('node3', 'it leads alone', ({ leader, quorate }) => {
    return leader === 'node3' && quorate;
  });
  expect(alone).toMatchObject({ mode: 'maintenance', members: [{ node: 'node3' }] });
  expect(alone.groups).not.toMatchObject([{ phase: 'serving' }]);
  const online = await on(cluster, 'node3', 'online', '--cluster');
  expect(online.status, online.stderr).toBe(EXIT.ok);
  const { groups } = await cluster.whole('node3');
  // No disk may hold a reservation of a newer epoch than this one.
  expect(groups[0]?.epoch).toBeGreaterThan(LOST_EPOCH);
  expect(groups[0]?.owner).toBe('node3');
});

test('the history holds what was done, and by whom', async () => {
  const history = await dataFrom<readonly HistoryEntry[]>(cluster, 'node3', 'history');
  const [record] = history.filter(({ event }) => event === 'recovered');
  expect(record?.detail).toMatch(/^with node3 without node1, node2, by ./);
  const words = await on(cluster, 'node3', 'history');
  expect(words.stdout).toContain('an operator recovered the cluster');
});

test('two new nodes join, and it is a cluster of three again that outlives one of them', async () => {
  for (const node of ['node4', 'node5']) {
    const { token } = await dataFrom<InviteAnswer>(cluster, 'node3', 'invite', '--node', node);
    const joined = await joinWith(
      cluster,
      token,
      ...cluster.addressWords(node),
      '--data-directory',
      cluster.config.dataOf(node),
      '--config',
      cluster.fileOf(node),
    );
    expect(joined.status, joined.stderr).toBe(EXIT.ok);
    cluster.startDaemon(node);
  }
  await cluster.whole('node3', 'node4', 'node5');
  cluster.powerOff('node3');
  await cluster.seen('node4', 'another node serves', ({ groups, leader }) => {
    const served = groups.some(({ phase, owner }) => phase === 'serving' && owner !== 'node3');
    return served && leader !== null && leader !== 'node3';
  });
});
