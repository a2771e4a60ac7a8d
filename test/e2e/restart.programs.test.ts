/** Real daemons end, crash and come back while clients write. The application stays the same process. */
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { EXIT } from '../../src/cli/exit-codes.ts';
import { NODES, PATIENT_TIMEOUTS } from '../../src/demo/cluster/embedded-config.ts';
import { PATIENCE_MS } from '../../src/demo/cluster/local-cluster.ts';
import { marked, signalAll } from '../../src/demo/cluster/processes.ts';
import type { Load } from '../../src/demo/ledger/load.ts';
import type { EmbeddedCluster } from '../tools/demo/embedded-cluster.ts';
import { until } from '../tools/lab/kernel/index.ts';
import { calmOf } from './support/calm.ts';
import { endOf, holdfast, LIMIT_MS, workspace } from './support/workspace.ts';

vi.setConfig({ testTimeout: LIMIT_MS * 2, hookTimeout: LIMIT_MS * 2 });

let cluster: EmbeddedCluster;
let load: Load;
let owner: string;
let epoch: number;
let application: readonly number[];

const pidsOf = (program: RegExp) =>
  marked(cluster.directory).flatMap(({ pid, argv }) => (program.test(argv.join(' ')) ? [pid] : []));
const applications = () => pidsOf(/embedded-ledger/);
const guardians = () => pidsOf(new RegExp(`guardian.*${cluster.config.socketOf(owner)}`));
const on = (node: string, ...argv: readonly string[]) =>
  holdfast(cluster, ['--socket', cluster.config.socketOf(node), ...argv]);
const waitUntil = (what: string, holds: () => Promise<boolean> | boolean) =>
  until(holds, { what, limitMs: PATIENCE_MS, intervalMs: 100 }, () => cluster.logs());
const isShort = async () => (await cluster.group(owner))?.extension === undefined;

beforeAll(async () => {
  // On a busy machine, a new daemon needs a long lease to come in time.
  cluster = await workspace({ timeouts: { ...PATIENT_TIMEOUTS, leaseMs: 30_000 } });
  // The test plays the service manager.
  vi.stubEnv('NOTIFY_SOCKET', join(cluster.directory, 'notify'));
  await cluster.start();
  ({ owner, epoch } = await calmOf(cluster));
  application = applications();
  load = cluster.load();
  await load.waitForAcknowledged(10, PATIENCE_MS);
});

afterAll(() => {
  vi.unstubAllEnvs();
  cluster.down();
});

async function end(signal: 'SIGUSR2' | 'SIGKILL'): Promise<void> {
  const daemon = cluster.daemon(owner);
  daemon.kill(signal);
  const status = await endOf(daemon);
  if (signal === 'SIGUSR2') expect(status, cluster.logOf(owner)).toBe(75);
}

async function replace(signal: 'SIGUSR2' | 'SIGKILL'): Promise<void> {
  const [guardian = 0] = guardians();
  const adoptions = () => cluster.logOf(owner).split('was adopted').length;
  const before = adoptions();
  await end(signal);
  await load.waitForAcknowledged(10, PATIENCE_MS);
  cluster.startDaemon(owner);
  await waitUntil('the new daemon has adopted the group', () => adoptions() > before);
  await waitUntil('the old guardian has ended', () => !guardians().includes(guardian));
  expect(guardians()).toHaveLength(1);
}

async function expectNothingMoved(): Promise<void> {
  expect(await calmOf(cluster), cluster.logs()).toMatchObject({ owner, epoch });
  await waitUntil('the lease is an ordinary one again', isShort);
  await load.waitForAcknowledged(10, PATIENCE_MS);
  expect(applications()).toEqual(application);
}

test.each(['SIGUSR2', 'SIGKILL'] as const)(
  'after %s a new daemon adopts the group',
  async (signal) => {
    await replace(signal);
    await expectNothingMoved();
  },
);

test('a disarmed group runs on without a majority, even through a restart', async () => {
  expect(await on(owner, 'cluster', 'disarm', '--for', '10min')).toMatchObject({ status: EXIT.ok });
  const others = NODES.filter((node) => node !== owner).map((node) => cluster.pidOf(node));
  signalAll(others, 'SIGSTOP');
  await waitUntil(
    'the majority is gone',
    async () => (await cluster.status(owner))?.quorate === false,
  );
  expect((await cluster.status(owner))?.verdict.line).toMatch(
    /^no quorum: this node serves ledger; disarmed until/,
  );
  await replace('SIGUSR2');
  signalAll(others, 'SIGCONT');
  await calmOf(cluster);
  expect((await cluster.status(owner))?.verdict.level).toBe('critical');
  expect(await on(owner, 'cluster', 'arm')).toMatchObject({ status: EXIT.ok });
  await expectNothingMoved();
});

test('an application that dies between two daemons is restarted in place, and no record is lost', async () => {
  await end('SIGUSR2');
  signalAll(application, 'SIGKILL');
  cluster.startDaemon(owner);
  await waitUntil('another application runs', () =>
    applications().some((pid) => !application.includes(pid)),
  );
  await load.waitForAcknowledged(10, PATIENCE_MS);
  await load.stop();
  expect(await load.verify()).toMatchObject({ ok: true, lost: 0, phantom: 0 });
  expect(await calmOf(cluster)).toMatchObject({ owner, epoch });
});
