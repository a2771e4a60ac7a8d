/** Real daemons, keys and files: the log of one member is put back while the whole cluster is off. */
import { once } from 'node:events';
import { cpSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { WatermarkFile } from '../../src/daemon/raft/io/watermark-file.ts';
import { PATIENCE_MS } from '../../src/demo/cluster/local-cluster.ts';
import { EmbeddedCluster } from '../tools/demo/embedded-cluster.ts';
import { until } from '../tools/lab/kernel/index.ts';

test('a member that was put back ends, stays down, and is told the way back', async () => {
  const cluster = await EmbeddedCluster.lay(mkdtempSync(join(tmpdir(), 'holdfast-rollback-')));
  onTestFinished(() => cluster.down());
  const logOf = (node: string) => join(cluster.config.dataOf(node), 'log');
  const yesterday = join(cluster.directory, 'yesterday');

  cluster.startDaemon('node2');
  const { members } = await cluster.seen('node2', 'it runs', () => true);
  const key = members.find(({ self }) => self)?.peerId;
  cpSync(logOf('node2'), yesterday, { recursive: true });
  cluster.startDaemon('node1');
  await until(
    async () =>
      (await WatermarkFile.open(logOf('node1'))).found.find(
        ({ peerId, index }) => peerId === key && index > 0,
      ),
    { what: 'node1 has stored how far node2 has come', limitMs: PATIENCE_MS },
    () => cluster.logs(),
  );
  const ends = ['node1', 'node2'].map((node) => once(cluster.daemon(node), 'exit'));
  for (const node of cluster.running) cluster.powerOff(node);
  await Promise.all(ends);
  rmSync(logOf('node2'), { recursive: true });
  cpSync(yesterday, logOf('node2'), { recursive: true });

  cluster.startDaemon('node1');
  await once(cluster.startDaemon('node2'), 'exit');
  expect(cluster.logOf('node2')).toMatch(/DATA_OUTDATED.*node1 knows/);
  await cluster.seen('node1', 'node2 is outdated, and has elected no leader', (status) => {
    return (
      status.leader === null && status.verdict.line.includes('node2 is refused: DATA_OUTDATED')
    );
  });

  cluster.powerOff('node1');
  const { length } = cluster.logOf('node2');
  const [status] = await once(cluster.startDaemon('node2'), 'exit');
  expect(status, 'RestartPreventExitStatus of the unit').toBe(5);
  expect(cluster.logOf('node2').slice(length)).toMatch(/DATA_OUTDATED.*join --replace/s);
}, 240_000);
