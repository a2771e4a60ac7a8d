/**
 * A power loss under pgbench, with the load and the busy client of `bench clients`.
 *
 * On a shared disk, Pacemaker has the disk, the mount and the address of Holdfast. With replication, each copy has a
 * LUN of the same storage. Each server of Patroni has a client of its own, so that no proxy adds to its outage.
 *
 * All sides get the same tuning:
 * - `postgresql` leaves the database and the cluster manager at their defaults.
 * - `postgresql-tuned` gives each database the WAL limit of Holdfast's recipe, and each peer its shortest timeouts.
 * - `postgresql-sync` has those timeouts, the database's defaults, and one synchronous standby. Node 3 only votes.
 */

import { renameSync } from 'node:fs';
import { join } from 'node:path';
import { RECOVERY_TIME } from '../../src/cli/groups/recipes.ts';
import { readDuration } from '../../src/lib/duration.ts';
import { logLimitBytes, MIB } from '../../src/resources/services/recovery.ts';
import { guestAddress, until } from '../../test/tools/lab/kernel/index.ts';
import type { Lab, Machine } from '../../test/tools/lab/lab.ts';
import { FLOATING_IP } from '../../test/tools/lab/lab-config.ts';
import { formatCommand, runFault, startCluster } from '../clients/cluster.ts';
import type { SetUp } from '../clients/scenarios.ts';
import { type Login, PASSWORD, postgresql, psql } from '../clients/services.ts';
import type { Run } from '../clients/summary.ts';
import { buildClients, LONG_COMMAND_MS, type Load, runTrial } from '../clients/trial.ts';
import { runScript } from './scripts.ts';

export const DISK_TUNINGS = ['postgresql', 'postgresql-tuned'] as const;
export type Tuning = (typeof DISK_TUNINGS)[number] | 'postgresql-sync';

type Peer = { readonly login: Login; readonly addresses: readonly string[] };

/** Neither peer resets the connections of a dead node. So in this comparison, every client notices that by itself. */
const IMPATIENT =
  'tcp_user_timeout=1000 keepalives_idle=1 keepalives_interval=1 keepalives_count=1';
/** Only Holdfast's database offers TLS, which would cost it alone some of the shared CPUs. */
const WITHOUT_TLS = 'sslmode=disable';
const SET_UPS: Readonly<Record<Tuning, SetUp>> = {
  postgresql: 'untuned',
  'postgresql-tuned': 'recipe',
  'postgresql-sync': 'replicated',
};
const DATA = '/srv/data';
const FORM_LIMIT_MS = 180_000;
const CLIENTS_NETWORK = 3;
const AT_FLOATING_IP: Peer = {
  login: { address: FLOATING_IP, secret: PASSWORD },
  addresses: [FLOATING_IP],
};
const HAS_SYNCHRONOUS_STANDBY = `select count(*) = 1 from pg_stat_replication
  where state = 'streaming' and sync_state = 'sync'`;
const HAS_TWO_REPLICAS = `select count(*) = 2 from pg_stat_replication
  where state = 'streaming' and application_name like 'node%'`;

export async function underHoldfast(lab: Lab, tuning: Tuning, load: Load): Promise<Run> {
  const started = await startCluster(lab, postgresql, { setUp: SET_UPS[tuning] });
  const cluster = { ...started, login: { ...started.login, options: WITHOUT_TLS } };
  await lab.client.run(postgresql.fill(cluster.login, load.scale), LONG_COMMAND_MS);
  return await runFault(cluster, 'power-loss', { clients: 'busy', options: IMPATIENT, load });
}

async function underPeer(lab: Lab, { login, addresses }: Peer, load: Load): Promise<Run> {
  const { client } = lab;
  const program = await buildClients(postgresql, lab.directory);
  await client.run(psql(login, 'create table receipts (word text, padding text)'));
  await client.run(postgresql.fill(login, load.scale), LONG_COMMAND_MS);
  const name = await client.run(psql(login, "select pg_read_file('/proc/sys/kernel/hostname')"));
  const owner = lab.guest(Number(name.trim().replace('node', '')));
  return await runTrial({
    client,
    service: postgresql,
    program,
    login,
    addresses,
    clients: 'busy',
    options: IMPATIENT,
    load,
    inject: () => owner.powerOff(),
  });
}

/** Pacemaker moves a shared disk. */
export async function underPacemaker(lab: Lab, tuning: Tuning, load: Load): Promise<Run> {
  const first = lab.guest(1);
  await mountOwnLuns([first], DATA);
  await runScript(first, 'initdb.sh', `${DATA}/postgresql ${maxWalSizeOf(tuning)}`);
  await first.ok(`umount ${DATA} && blockdev --flushbufs /dev/lab/lun0`, LONG_COMMAND_MS);
  await startPacemaker(lab, tuning);
  await untilTrue(lab, AT_FLOATING_IP.login, 'select true', 'Pacemaker runs PostgreSQL');
  return await underPeer(lab, AT_FLOATING_IP, load);
}

/** Pacemaker promotes a synchronous standby. */
export async function underPromotable(lab: Lab, tuning: Tuning, load: Load): Promise<Run> {
  const [first, second] = [lab.guest(1), lab.guest(2)];
  const directory = `${DATA}/postgresql`;
  await mountOwnLuns([first, second], DATA);
  await runScript(first, 'initdb.sh', `${directory} ${maxWalSizeOf(tuning)}`);
  // Both copies begin as the same stopped database, so the standby needs no base backup.
  await first.ok(`tar -cf /lab/copy.tar -C ${DATA} postgresql`, LONG_COMMAND_MS);
  renameSync(join(first.share, 'copy.tar'), join(second.share, 'copy.tar'));
  await second.ok(`tar -xf /lab/copy.tar -C ${DATA}`, LONG_COMMAND_MS);
  await startPacemaker(lab, tuning);
  await untilTrue(lab, AT_FLOATING_IP.login, HAS_SYNCHRONOUS_STANDBY, 'Pacemaker has a standby');
  await runScript(first, 'monitors.sh', '');
  return await underPeer(lab, AT_FLOATING_IP, load);
}

async function startPacemaker(lab: Lab, tuning: Tuning): Promise<void> {
  await Promise.all(
    lab.nodes.map((node) => runScript(node, 'node.sh', `pacemaker ${tuning} ${node.id}`)),
  );
  await runScript(lab.guest(1), 'resources.sh', tuning);
}

export async function underPatroni(lab: Lab, tuning: Tuning, load: Load): Promise<Run> {
  const isSynchronous = tuning === 'postgresql-sync';
  const servers = isSynchronous ? lab.nodes.slice(0, 2) : lab.nodes;
  await mountOwnLuns(servers, DATA);
  for (const node of lab.nodes) await runScript(node, 'etcd.sh', `${node.id} ${tuning}`);
  for (const node of servers)
    await runScript(node, 'patroni.sh', `${node.id} ${tuning} ${maxWalSizeOf(tuning)} ${DATA}`);
  const addresses = servers.map(({ id }) => guestAddress(id, CLIENTS_NETWORK));
  const options = 'connect_timeout=10 target_session_attrs=read-write';
  const login = { address: addresses.join(), secret: PASSWORD, options };
  const isWhole = isSynchronous ? HAS_SYNCHRONOUS_STANDBY : HAS_TWO_REPLICAS;
  await untilTrue(lab, login, isWhole, 'Patroni has its replicas');
  return await underPeer(lab, { login, addresses }, load);
}

/** As Holdfast sets it for its recipe, or PostgreSQL's default. */
export function maxWalSizeOf(tuning: Tuning): string {
  if (tuning !== 'postgresql-tuned') return '1024MB';
  const parameters = { 'recovery-time': readDuration(RECOVERY_TIME) ?? 0 };
  return `${Math.floor(logLimitBytes({ type: 'postgresql', parameters }) / MIB)}MB`;
}

/** A node's /srv is in memory, where a sync costs nothing. So each copy of a database must be on a LUN. */
async function mountOwnLuns(nodes: readonly Machine[], directory: string): Promise<void> {
  for (const node of nodes) {
    const lun = node.id - 1;
    const mount = `mkdir -p ${directory} && mount /dev/lab/lun${lun} ${directory}`;
    await node.ok(`${formatCommand(lun)} && ${mount}`, LONG_COMMAND_MS);
  }
}

async function untilTrue(lab: Lab, login: Login, sql: string, what: string): Promise<void> {
  let answer = '';
  const isTrue = async () => {
    // The first process of a node reaps its orphans only when it gets a command.
    await Promise.all(lab.nodes.map((node) => node.exec('true')));
    answer = await lab.client.run(psql(login, sql)).catch(String);
    return answer.trim() === 't';
  };
  await until(isTrue, { what, limitMs: FORM_LIMIT_MS, intervalMs: 1_000 }, () => answer);
}
