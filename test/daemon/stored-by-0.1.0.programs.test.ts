/** This release gets the files of 0.1.0: its daemons serve the group, and its backup is restored. */
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { survey } from '../../src/daemon/raft/io/recovery.ts';
import { HOLDFAST } from '../tools/demo/embedded-cluster.ts';
import { scratch } from '../tools/scratch.ts';
import { LoopbackCluster } from '../tools/stored/loopback-cluster.ts';
import { clusterOf, copyStored, factsOf, placeOf } from '../tools/stored/releases.ts';

vi.setConfig({ testTimeout: 300_000 });

const RELEASE = '2363c02e';
const { epochs } = factsOf(RELEASE);

function stored(): LoopbackCluster {
  const cluster = new LoopbackCluster(copyStored(RELEASE, scratch('holdfast-0.1.0-')), HOLDFAST);
  onTestFinished(() => cluster.end('SIGKILL'));
  return cluster;
}

it('stored-by-0.1.0: the daemons start and serve, although a stopped group has a module', async () => {
  const cluster = stored();
  for (const node of ['node1', 'node2', 'node3']) cluster.startDaemon(node);
  const last = epochs['jobs'] ?? Infinity;
  const { groups } = await cluster.seen('node3', 'jobs is served in a new epoch', (status) =>
    status.groups.some(({ phase, epoch }) => phase === 'serving' && epoch > last),
  );
  expect(groups.map(({ group }) => group).toSorted()).toEqual(Object.keys(epochs).toSorted());
  expect(cluster.output).toContain('rewrite the module as an OCF agent');
  expect(cluster.run('node3', ['show'])).toContain('module: queue');
});

it('stored-by-0.1.0: the backup is restored', async () => {
  const cluster = stored();
  const { config, dataDirectory } = placeOf(cluster.directory, 'new');
  const paths = ['--config', config, '--data-directory', dataDirectory];
  const file = join(cluster.directory, 'backup');
  cluster.run('new', ['cluster', 'restore', file, '--force', ...paths]);
  const owner = { clusterId: clusterOf(RELEASE), node: 'node1' };
  const { state } = await survey({ directory: join(dataDirectory, 'log'), ...owner });
  expect(Object.keys(state.groups).toSorted()).toEqual(Object.keys(epochs).toSorted());
  expect(state.lastEpoch).toBeGreaterThan(epochs['jobs'] ?? Infinity);
});
