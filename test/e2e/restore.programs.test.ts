/**
 * All nodes are lost, and new machines get the cluster back from a backup. Then the old nodes return. Told as one
 * scenario on real processes and one emulated disk. A script plays systemd.
 */

import { existsSync, mkdtempSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { EPOCH_MARGIN } from '../../src/cli/setup/epoch-jump.ts';
import { GROUP, NODES } from '../../src/demo/cluster/embedded-config.ts';
import { parseEmulated } from '../../src/fencing/devices/emulated/address.ts';
import { EmulatedDevice } from '../../src/fencing/devices/emulated/client.ts';
import { type KeyParts, unpackKey } from '../../src/fencing/protocol/key.ts';
import { EmbeddedCluster, HOLDFAST } from '../tools/demo/embedded-cluster.ts';
import { dataFrom, holdfast, LIMIT_MS, on, problemIn } from './support/workspace.ts';

vi.setConfig({ testTimeout: LIMIT_MS * 2, hookTimeout: LIMIT_MS });

const SYSTEMCTL = `#!/bin/sh
case "$1" in
  show) echo "$FILE" ;;
  enable) "${process.execPath}" "${HOLDFAST}" run --config "$FILE" >"\${FILE%yaml}log" 2>&1 & ;;
esac
`;

const directory = mkdtempSync(join(tmpdir(), 'holdfast-restore-'));
const file = join(directory, 'shop.backup');
let cluster: EmbeddedCluster;
let restoredEpoch = 0;
let lostEpoch = 0;

beforeAll(async () => {
  cluster = await EmbeddedCluster.lay(directory, { growing: true });
  writeFileSync(join(directory, 'systemctl'), SYSTEMCTL, { mode: 0o755 });
  const settings = 'notifications: [{ command: [/bin/true] }]\n';
  writeFileSync(cluster.fileOf('node1'), settings, { flag: 'a' });
  await cluster.startSan();
  for (const node of NODES) cluster.startDaemon(node);
  await cluster.whole(...NODES);
});

afterAll(() => cluster.down());

/** The new machines have the files and addresses of node4, node5 and node6, whatever name they take. */
function onNew(machine: string, argv: readonly string[], input = '') {
  const FILE = cluster.fileOf(machine);
  const environment = { ...cluster.environment, FILE, PATH: `${directory}:${process.env['PATH']}` };
  const places = ['--config', FILE, '--data-directory', cluster.config.dataOf(machine)];
  const own = [
    ...places,
    '--socket',
    cluster.config.socketOf(machine),
    ...cluster.addressWords(machine),
  ];
  return holdfast({ environment }, [...argv, ...own], { input });
}

async function keysOnDisk(): Promise<readonly KeyParts[]> {
  const place = parseEmulated(`emulated:${join(directory, 'disk.sock')}#0`);
  const disk = new EmulatedDevice({ ...place, initiator: 'test', timeoutMs: LIMIT_MS });
  const [path = ''] = await disk.paths();
  const answer = await disk.execute({ path, kind: 'read-keys' }, AbortSignal.timeout(LIMIT_MS));
  await disk.close();
  if (answer.kind === 'unit-attention') return await keysOnDisk();
  return answer.kind === 'keys' ? answer.keys.map(unpackKey) : [];
}

async function servedBy(machine: string, node: string): Promise<number> {
  const { groups } = await cluster.seen(machine, `${node} serves`, ({ groups: [group] }) => {
    return group?.phase === 'serving' && group.owner === node;
  });
  return groups[0]?.epoch ?? 0;
}

test('a backup is private, and cannot be restored beside the running cluster', async () => {
  const saved = await on(
    cluster,
    'node2',
    'cluster',
    'backup',
    file,
    '--config',
    cluster.fileOf('node2'),
  );
  expect(saved.status, saved.stderr).toBe(0);
  expect(statSync(file).mode & 0o777).toBe(0o600);
  const refused = await onNew('node4', ['cluster', 'restore', file, '--force', '--json']);
  expect(problemIn(refused.stdout).code).toBe('RESTORE_NODE_RUNS');
});

test('the group moves after the backup, and all nodes are lost', async () => {
  await dataFrom(cluster, 'node1', 'move', GROUP, 'node3');
  lostEpoch = await servedBy('node1', 'node3');
  for (const node of NODES) cluster.powerOff(node);
  expect(await keysOnDisk()).toMatchObject([{ node: 3, epoch: lostEpoch }]);
});

test('without --force, the restore explains itself and writes nothing', async () => {
  const { stdout, stderr } = await onNew('node4', ['cluster', 'restore', file]);
  expect(stdout).toContain('OFF FOR GOOD');
  expect(stderr).toContain('RESTORE_NOT_FORCED');
  expect([cluster.config.dataOf('node4'), cluster.fileOf('node4')].filter(existsSync)).toEqual([]);
});

test('the restored cluster admits the old names, and does not touch the disk yet', async () => {
  const done = await onNew('node4', [
    'cluster',
    'restore',
    file,
    '--node',
    'node1',
    '--start',
    '--force',
  ]);
  expect(done.status, done.stderr).toBe(0);
  restoredEpoch = Number(/continue after (\d+)/.exec(done.stdout)?.[1]);
  expect(restoredEpoch).toBeGreaterThanOrEqual(lostEpoch + EPOCH_MARGIN);
  expect(done.stdout).toContain(`node3 --start ${cluster.addressWords('node3').join(' ')}`);
  expect(done.stdout).toMatch(/holdfast online --cluster\n$/);
  expect(readFileSync(cluster.fileOf('node4'), 'utf8')).toContain('/bin/true');
  const token = /^node3:\n(.*\n)/m.exec(done.stdout)?.[1];
  const joined = await onNew('node5', ['join', '--start'], token);
  expect(joined.stdout, joined.stderr).toContain('node3 is member 3');
  const status = await cluster.seen('node5', 'both vote', ({ members }) => {
    return members.filter(({ raft }) => raft === 'voter').length === 2;
  });
  expect(status).toMatchObject({ mode: 'maintenance', groups: [{ group: GROUP, owner: null }] });
  expect(await keysOnDisk()).toMatchObject([{ node: 3, epoch: lostEpoch }]);
});

test('the new node3 takes the disk through the port that the old one left registered', async () => {
  await dataFrom(cluster, 'node4', 'standby', 'node1');
  await dataFrom(cluster, 'node4', 'online', '--cluster');
  const epoch = await servedBy('node4', 'node3');
  expect(epoch).toBe(restoredEpoch + 1);
  expect(await keysOnDisk()).toMatchObject([{ node: 3, epoch }]);
});

test('a majority of the old nodes comes back, and leaves the disk alone', async () => {
  const keys = await keysOnDisk();
  for (const node of ['node1', 'node2']) cluster.startDaemon(node);
  await cluster.seen('node1', 'the old cluster finds a newer key', ({ quorate, groups }) => {
    return quorate && JSON.stringify(groups).split('STATE_ROLLED_BACK').length > 2;
  });
  expect(await keysOnDisk()).toEqual(keys);
  expect(await servedBy('node4', 'node3')).toBe(keys[0]?.epoch);
  for (const node of ['node1', 'node2']) cluster.powerOff(node);
});

test('a second restore from the same file begins above the first', async () => {
  const { stdout } = await onNew('node6', ['cluster', 'restore', file, '--force', '--json']);
  expect(JSON.parse(stdout).lastEpoch).toBeGreaterThan(restoredEpoch + EPOCH_MARGIN);
  expect(JSON.parse(stdout)).toMatchObject({ node: 'node2', unread: [] });
});
