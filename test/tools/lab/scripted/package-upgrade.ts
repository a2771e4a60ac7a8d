/**
 * Two servers and a witness run the packages of the previous release, with one database on a mirror and one on a shared
 * disk. apt upgrades one machine after the other, as the manual says, while a client writes to each database. The
 * clients never reconnect, so a move or a restart would end them.
 */
import { globSync, mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { packageVersion } from '../../../../config/package/bundle.ts';
import { buildWitnessDeb } from '../../../../config/package/deb.ts';
import { FEATURE_LEVEL } from '../../../../src/cluster/level.ts';
import { packPrevious } from '../../../e2e/support/releases.ts';
import { POSTGRESQL } from '../../sandbox/needs.ts';
import { provide } from '../../sandbox/packages.ts';
import { hand, Installer, LIMIT_MS } from '../first-hour/installer.ts';
import { commandsUnder, TWO_NODES } from '../first-hour/manual.ts';
import {
  followOnMirror,
  NEEDS_OF_A_MIRROR,
  prepareForMirror,
  serversOf,
  WITNESS,
} from '../first-hour/on-a-mirror.ts';
import { goBack, goFirst } from '../kernel/go-first.ts';
import { until } from '../kernel/index.ts';
import type { Machine } from '../lab.ts';
import { floatingAddress } from '../lab-config.ts';
import { localPsql } from '../psql.ts';
import type { Scenario, ScenarioContext } from '../scenario.ts';
import { BOOKS, postgresqlSession, psqlOf } from '../workloads/databases.ts';
import { READ_LIMIT_MS, RECEIPT, receiptOf } from '../workloads/workload.ts';

type Database = { readonly group: string; readonly address: string; readonly port: number };
type Packages = { readonly deb: string; readonly witnessDeb: string };

/** The guide for a mirror creates this one. */
const ON_THE_MIRROR: Database = { group: 'db', address: floatingAddress(0), port: 5432 };
const ON_THE_DISK: Database = { group: 'shop', address: floatingAddress(1), port: 5433 };
const DATABASES = [ON_THE_MIRROR, ON_THE_DISK];
const DISK = 'naa.600140500000000a5e00000000000004';
const SHOP = `groups:
  - name: shop
    resources:
      - { type: disk, identity: ${DISK} }
      - { type: filesystem, directory: /srv/shop }
      - { type: floating-ip, address: ${ON_THE_DISK.address}/24 }
      - { type: postgresql, directory: /srv/shop/data, port: ${ON_THE_DISK.port} }`;

/** Just after a release, this code has the version of the previous release, and apt would not install it. */
const VERSION = packageVersion().replace(/\d+$/, (patch) => `${Number(patch) + 1}`);
const THINK_MS = 200;
const WRITE_LIMIT_MS = 30_000;
const WAIT = { limitMs: 120_000, intervalMs: 2_000 };

export const packageUpgrade: Scenario = {
  name: 'package-upgrade',
  about: 'apt upgrades the previous release on a mirror and a shared disk, while clients write',
  lab: NEEDS_OF_A_MIRROR,
  async run(context) {
    const installer = new Installer(context.lab, context.report);
    await story(context, installer).finally(() => installer.keepLogs());
    return context.report.done();
  },
};

async function story(context: ScenarioContext, installer: Installer): Promise<void> {
  const { report } = context;
  provide({ ...POSTGRESQL, git: 'git' }, (line) => report.say(line));
  await prepareForMirror(context, installer);
  const current = {
    deb: await installer.build(VERSION),
    witnessDeb: await installer.build(VERSION, buildWitnessDeb),
  };
  await deployPrevious(context, installer);
  const before = await owners(installer);
  report.check('the previous release has a lower level', !(await hasRisen(context)));

  const clients: Client[] = [];
  try {
    for (const database of DATABASES) clients.push(await startClient(context, installer, database));
    await upgrade(context, installer, current);
    for (const client of clients) await client.writesAgain();
  } finally {
    await Promise.all(clients.map((client) => client.stop()));
  }
  for (const client of clients) await client.check();
  const after = await owners(installer);
  report.check('each group has its owner and its epoch', after === before, `${before}; ${after}`);
  const { output } = await context.lab.guest(1).exec('holdfast status --check', LIMIT_MS);
  report.check('`status` has no alert', output.startsWith('HOLDFAST OK'), output.trim());
  await context.lab.guest(1).ok(`holdfast mirror verify ${ON_THE_MIRROR.group}`, LIMIT_MS);
}

async function deployPrevious(context: ScenarioContext, installer: Installer): Promise<void> {
  await handOut(context, await buildPrevious(join(context.lab.directory, 'previous')));
  await installer.follow('Attach an iSCSI disk', TWO_NODES);
  await followOnMirror(context, installer, 'Deploy it on a mirror');
  const script = `holdfast disk format ${DISK} && echo '${SHOP}' > /root/shop.yaml &&
    holdfast apply -f /root/shop.yaml`;
  await context.lab.guest(1).ok(script, LIMIT_MS);
}

async function buildPrevious(outDirectory: string): Promise<Packages> {
  using source = mkdtempDisposableSync(join(tmpdir(), 'holdfast-previous-'));
  await goBack();
  packPrevious(source.path, { outDirectory, compression: 1 }, ['Deb']);
  await goFirst();
  const fileOf = (name: string) => globSync(join(outDirectory, `${name}_*.deb`)).join();
  return { deb: fileOf('holdfast'), witnessDeb: fileOf('holdfast-witness') };
}

/** Leaves each machine with one package in /root, where the manual's commands look for it. */
async function handOut(context: ScenarioContext, { deb, witnessDeb }: Packages): Promise<void> {
  for (const node of context.lab.nodes) {
    const file = hand(node, node.id === WITNESS ? witnessDeb : deb);
    await node.ok(`rm -f /root/holdfast*.deb; mv ${file} /root`, LIMIT_MS);
  }
}

async function upgrade(context: ScenarioContext, installer: Installer, current: Packages) {
  const { lab, report } = context;
  await handOut(context, current);
  await lab.guest(WITNESS).ok('apt-get install -y /root/holdfast-witness_*.deb', LIMIT_MS);
  for (const server of serversOf(context)) {
    await installer.voting(TWO_NODES);
    await installer.until('the witness votes', ({ witness }) => witness?.votes && !witness.problem);
    const earlier = await versionOn(server);
    for (const command of commandsUnder('Upgrade'))
      await installer.type({ ...command, on: server.name });
    const version = await versionOn(server);
    const isUpgraded = version === VERSION;
    report.check(
      `the daemon of ${server.name} is upgraded`,
      isUpgraded,
      `${earlier} to ${version}`,
    );
    await installer.until('each lease is an ordinary one', ({ groups }) =>
      groups.every(({ extension }) => !extension),
    );
  }
  await until(() => hasRisen(context), { what: `the level is ${FEATURE_LEVEL}`, ...WAIT });
  report.check(`the feature level has risen to ${FEATURE_LEVEL}`, true);
  await installer.until('the mirror is redundant and encrypted', ({ groups }) =>
    groups
      .flatMap(({ mirrors = [] }) => mirrors)
      .some(({ state, link }) => state === 'redundant' && link?.isEncrypted),
  );
}

async function versionOn(server: Machine): Promise<string> {
  return JSON.parse(await server.ok('holdfast status --json', LIMIT_MS)).data.version;
}

async function hasRisen({ lab }: ScenarioContext): Promise<boolean> {
  const history = await lab.guest(1).ok('holdfast history', LIMIT_MS);
  return history.includes(`the feature level rose to ${FEATURE_LEVEL}`);
}

/** Waits until both groups serve, and says where. */
function owners(installer: Installer): Promise<string> {
  return installer.until(
    'both groups serve',
    ({ groups }) =>
      groups.filter(({ phase }) => phase === 'serving').length === DATABASES.length &&
      groups.map(({ group, owner, epoch }) => `${group} on ${owner} in epoch ${epoch}`).join(', '),
  );
}

type Client = Awaited<ReturnType<typeof startClient>>;

/** Writes over one connection, until it is stopped or a write fails. */
async function startClient(context: ScenarioContext, installer: Installer, database: Database) {
  const { lab, report } = context;
  const { group, port } = database;
  const owner = await installer.until(`${group} has an owner`, ({ groups }) =>
    lab.nodes.find(({ name }) => name === groups.find((found) => found.group === group)?.owner),
  );
  const admit = `alter user postgres password 'lab'; ${BOOKS}`;
  await owner.ok(`${localPsql(group)} -p ${port} -c "${admit}"`, LIMIT_MS);
  const service = { ...database, lab, index: 0, directory: `/srv/${group}`, secret: '' };
  const session = postgresqlSession(service, WRITE_LIMIT_MS);
  const acknowledged: string[] = [];
  let longestMs = 0;
  let failure = '';
  let isStopped = false;

  async function write(): Promise<void> {
    const receipt = receiptOf(acknowledged.length + 1);
    const beganMs = performance.now();
    await session.write(receipt);
    longestMs = Math.max(longestMs, performance.now() - beganMs);
    acknowledged.push(receipt);
  }
  async function keepWriting(): Promise<void> {
    while (!isStopped) await write().then(() => pause(THINK_MS));
  }
  await write();
  const writing = keepWriting().catch((error) => (failure = String(error)));

  return {
    async writesAgain(): Promise<void> {
      const wanted = acknowledged.length + 10;
      const isOver = () => acknowledged.length >= wanted || failure !== '';
      await until(isOver, { what: `the client of ${group} writes`, ...WAIT });
    },
    async stop(): Promise<void> {
      isStopped = true;
      await writing;
      session.close();
    },
    async check(): Promise<void> {
      report.check(`the client of ${group} has kept its connection`, failure === '', failure);
      report.measure(`${group}LongestWriteMs`, longestMs);
      const query = [...psqlOf(database), '-p', `${port}`, '-c', 'select word from receipts'];
      const stored = new Set((await lab.client.run(query, READ_LIMIT_MS)).match(RECEIPT));
      const lost = acknowledged.filter((receipt) => !stored.has(receipt));
      const counts = `${acknowledged.length} acknowledged, ${lost.length} lost`;
      report.check(`${group} has each acknowledged write`, lost.length === 0, counts);
    },
  };
}
