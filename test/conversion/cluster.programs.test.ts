/** An operator converts the recorded clusters of the early releases, and real daemons serve their group again. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { EPOCH_MARGIN } from '../../src/cli/setup/epoch-jump.ts';
import { convertedFileText } from '../../src/conversion/configuration.ts';
import { printOf } from '../e2e/support/directory-print.ts';
import { HOLDFAST } from '../tools/demo/embedded-cluster.ts';
import { scratch } from '../tools/scratch.ts';
import { LoopbackCluster, type Seen } from '../tools/stored/loopback-cluster.ts';
import { copyStored, factsOf, placeOf, type Release } from '../tools/stored/releases.ts';

vi.setConfig({ testTimeout: 600_000 });

const NODES = ['node1', 'node2', 'node3'];

function stored(release: Release, folder = '.'): LoopbackCluster {
  const directory = join(copyStored(release, scratch('holdfast-early-')), folder);
  const cluster = new LoopbackCluster(directory, HOLDFAST);
  onTestFinished(() => cluster.end('SIGKILL'));
  return cluster;
}

function recover(cluster: LoopbackCluster, node: string, ...options: readonly string[]) {
  const { config } = placeOf(cluster.directory, node);
  return cluster.attempt(node, ['cluster', 'recover', '--config', config, ...options]);
}

const allVote = (count: number) => (status: Seen) =>
  status.members.filter(({ raft }) => raft === 'voter').length === count;

it.each<Release>(['587d3328', '483e3789'])('three nodes of %s serve again', async (release) => {
  const cluster = stored(release);
  const { epochs } = factsOf(release);
  const { config, dataDirectory } = placeOf(cluster.directory, 'node2');
  const untouched = printOf(cluster.directory);
  const old = { log: printOf(`${dataDirectory}/log`), config: readFileSync(config, 'utf8') };
  expect(cluster.attempt('node2', ['run', '--config', config])).toMatchObject({
    status: 5,
    stderr: expect.stringContaining('holdfast cluster recover'),
  });
  expect(recover(cluster, 'node2', '--force').stderr).toContain('DATA_NEEDS_CONVERSION');
  expect(printOf(cluster.directory)).toEqual(untouched);

  for (const node of NODES) {
    const { status, stderr } = recover(cluster, node, '--from', 'node2', '--force');
    expect(status, stderr).toBe(0);
  }
  const again = recover(cluster, 'node2', '--from', 'node2', '--force');
  expect(again.stderr).toContain('CONVERSION_NOT_NEEDED');
  for (const node of NODES) cluster.startDaemon(node);
  const { groups } = await cluster.seen('node3', 'all three vote', allVote(3));
  expect(Object.fromEntries(groups.map(({ group, epoch }) => [group, epoch]))).toEqual(epochs);
  expect(groups.filter(({ owner }) => owner !== null)).toEqual([]);
  cluster.run('node3', ['online', '--cluster']);
  const { epoch } = await cluster.served('node3', 'jobs', 'node1');
  expect(epoch).toBeGreaterThan(EPOCH_MARGIN);
  await cluster.end('SIGTERM', ['node1']);
  expect((await cluster.served('node3', 'jobs', 'node2')).epoch).toBeGreaterThan(epoch);

  expect(printOf(`${dataDirectory}/log.before-conversion`)).toEqual(old.log);
  expect(readFileSync(`${config}.before-conversion`, 'utf8')).toBe(old.config);
});

it('two nodes of 483e3789 keep their witness, and survive the loss of the source', async () => {
  const cluster = stored('483e3789', 'pair');
  for (const node of ['node1', 'node2'])
    expect(recover(cluster, node, '--from', 'node1', '--force').status).toBe(0);
  const directory = join(cluster.directory, 'witness');
  const listen = ['--listen', '127.77.201.9:17401'];
  cluster.start('witness', ['witness', 'serve', ...listen, '--data-directory', directory]);
  const record = () => readFileSync(join(directory, 'pair-483e3789.json'), 'utf8');
  const old = record();
  for (const node of ['node1', 'node2']) cluster.startDaemon(node);
  await cluster.seen('node2', 'both vote, and the witness knows it', (status) => {
    return allVote(2)(status) && record() !== old;
  });
  cluster.run('node2', ['online', '--cluster']);
  await cluster.served('node2', 'jobs', 'node1');
  await cluster.end('SIGKILL', ['node1']);
  expect((await cluster.served('node2', 'jobs', 'node2')).epoch).toBeGreaterThan(EPOCH_MARGIN);
});

it('a node that an operator has tried with 0.2.0 and 0.3.0 is refused with true advice, and converted', async () => {
  const cluster = stored('483e3789');
  const { config, dataDirectory } = placeOf(cluster.directory, 'node1');
  // Those releases needed a corrected file, and noted their format before they failed.
  writeFileSync(config, convertedFileText(readFileSync(config, 'utf8')));
  writeFileSync(`${dataDirectory}/log/FORMAT`, JSON.stringify({ store: 1, entry: 3, state: 3 }));
  expect(cluster.attempt('node1', ['run', '--config', config]).stderr).toContain(
    'DATA_NEEDS_CONVERSION',
  );
  const { status, stderr } = recover(cluster, 'node1', '--from', 'node1', '--force');
  expect(status, stderr).toBe(0);
  cluster.startDaemon('node1');
  const { groups } = await cluster.seen('node1', 'it has groups', (seen) => seen.groups.length > 0);
  expect(groups.map(({ group }) => group).toSorted()).toEqual(
    Object.keys(factsOf('483e3789').epochs).toSorted(),
  );
});
