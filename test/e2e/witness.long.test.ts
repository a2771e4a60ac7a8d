/** Two real daemons and the packaged network witness, set up and asked as an operator would. */
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { buildWitnessDeb } from '../../config/package/deb.ts';
import { witnessFootprint } from '../daemon/witness/io/footprint.ts';
import { HOLDFAST } from '../tools/demo/embedded-cluster.ts';
import { dataFrom, holdfast, joinWith, on, workspace } from './support/workspace.ts';

vi.setConfig({ testTimeout: 600_000 });

const aDirectory = () => mkdtempSync(join(tmpdir(), 'holdfast-witness-'));

test('init --witness and one join make a cluster that survives the loss of a server', async () => {
  const cluster = await workspace({ growing: true });
  onTestFinished(() => cluster.down());
  const [first, second] = ['node4', 'node5'];
  const address = cluster.config.addresses['node6']?.['lan-a'] ?? '';
  const argv = [
    HOLDFAST,
    'witness',
    '--listen',
    address,
    '--data-directory',
    cluster.config.dataOf('witness'),
  ];
  const witness = spawn(process.execPath, argv, { env: cluster.environment });
  const [printed = '-'] = /\S+\/\S+/.exec(String(await once(witness.stdout, 'data'))) ?? [];
  const place = (node: string) => [...cluster.which(node), ...cluster.addressWords(node)];
  const outputOf = async (...args: string[]) =>
    (await on(cluster, second, ...args)).stdout.replace(/\s+/g, ' ');

  const secret = { input: readFileSync(join(cluster.config.dataOf('witness'), 'secret'), 'utf8') };

  const init = ['init', '--cluster', 'two', '--witness', address, ...place(first)];
  for (const input of ['', `hfw1.${'A'.repeat(43)}\n`])
    expect((await holdfast(cluster, init, { input })).stderr).toContain('WITNESS_NOT_ADMITTED');
  const founded = await holdfast(cluster, init, secret);
  expect(founded.stdout, founded.stderr).toContain(printed);
  cluster.startDaemon(first);
  await cluster.seen(first, 'has a witness', (status) => status.witness?.votes === false);
  const { token } = await dataFrom<{ token: string }>(cluster, first, 'invite');
  expect(await joinWith(cluster, token, ...place(second))).toMatchObject({ status: 0 });
  cluster.startDaemon(second);
  await cluster.seen(second, 'is in no danger', ({ verdict }) => verdict.level === 'ok');
  expect(await outputOf('doctor')).toMatch(/good \d+ checks .*quorum, .*witness/);
  expect(await outputOf('cluster', 'plan', '--if', 'the witness dies')).toContain(
    'nothing would happen',
  );

  await outputOf('witness', 'remove');
  await cluster.seen(second, 'has no witness', (status) => status.witness === undefined);
  expect(await outputOf('witness', 'use', address)).toContain(printed);
  await cluster.seen(second, 'has it again', ({ verdict }) => verdict.level === 'ok');

  rmSync(join(cluster.config.dataOf('witness'), 'two.json'));
  await cluster.seen(
    second,
    'is unknown',
    (status) => status.witness?.problem?.code === 'WITNESS_NOT_ADMITTED',
  );
  const use = ['--socket', cluster.config.socketOf(second), 'witness', 'use', address];
  expect(await holdfast(cluster, use, secret)).toMatchObject({ status: 0 });
  await cluster.seen(second, 'has a new record', ({ verdict }) => verdict.level === 'ok');

  cluster.powerOff(first);
  await cluster.seen(second, 'goes on', (status) => status.witness?.countedBy === second);
  expect(await outputOf('status', '--current')).toContain(`gives ${second} its majority`);
  expect(await outputOf('cluster', 'plan', '--if', 'the witness dies')).toContain(
    '1 of 3 voters would be left',
  );
  expect(await outputOf('witness', 'use', address)).toContain(printed);
  witness.kill();
  await cluster.seen(second, 'has no majority', ({ why }) => why.endsWith('node4, the witness'));
  expect(await outputOf('why', 'witness')).toContain('WITNESS_UNREACHABLE');
});

test('the package holdfast-witness serves 200 clusters in 40 MB', async () => {
  const outDirectory = aDirectory();
  onTestFinished(() => rmSync(outDirectory, { recursive: true }));
  const deb = await buildWitnessDeb({ version: '1.0.0', outDirectory, compression: 1 });
  execFileSync('dpkg-deb', ['--extract', deb, outDirectory]);
  const { rssMb } = await witnessFootprint(
    [join(outDirectory, 'usr/bin/holdfast-witness')],
    200,
    50,
  );
  expect(rssMb).toBeLessThanOrEqual(40);
});
