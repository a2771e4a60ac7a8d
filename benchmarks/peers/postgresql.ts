/**
 * A power loss under pgbench, with the load and the busy client of `bench clients`. Each run has a new laboratory,
 * because Patroni's old primary would not come back without a rewind.
 *
 * Pacemaker has the disk, the mount and the address of Holdfast. Each node of Patroni has a LUN of the same storage,
 * and a client of its own, so that no proxy adds to its outage.
 *
 * All sides get the same tuning. `postgresql` leaves the database and the cluster manager at their defaults.
 * `postgresql-tuned` gives each database the WAL limit of Holdfast's recipe, and each peer its shortest timeouts.
 */

import { RECOVERY_TIME } from '../../src/cli/groups/recipes.ts';
import { readDuration } from '../../src/lib/duration.ts';
import { logLimitBytes, MIB } from '../../src/resources/services/recovery.ts';
import { guestAddress, until } from '../../test/tools/lab/kernel/index.ts';
import type { Lab } from '../../test/tools/lab/lab.ts';
import { FLOATING_IP } from '../../test/tools/lab/lab-config.ts';
import { formatCommand, openServiceLab, runFault, startCluster } from '../clients/cluster.ts';
import { type Login, PASSWORD, postgresql, psql } from '../clients/services.ts';
import type { Run } from '../clients/summary.ts';
import { buildClients, LONG_COMMAND_MS, type Load, runTrial } from '../clients/trial.ts';
import { runScript } from './scripts.ts';

export const TUNINGS = ['postgresql', 'postgresql-tuned'] as const;
export type Tuning = (typeof TUNINGS)[number];

type Say = (line: string) => void;
type Peer = { readonly login: Login; readonly addresses: readonly string[] };

/** Neither peer resets the connections of a dead node. So in this comparison, every client notices that by itself. */
const IMPATIENT =
  'tcp_user_timeout=1000 keepalives_idle=1 keepalives_interval=1 keepalives_count=1';
/** Only Holdfast's database offers TLS, which would cost it alone some of the shared CPUs. */
const WITHOUT_TLS = 'sslmode=disable';
const DATA = '/srv/data';
const FORM_LIMIT_MS = 180_000;
const CLIENTS_NETWORK = 3;

export async function loadedPowerLoss(
  peer: string,
  tuning: Tuning,
  load: Load,
  say: Say,
): Promise<Run> {
  const lab = await openServiceLab(postgresql, peer === 'patroni' ? 3 : 1, say);
  try {
    if (peer === 'holdfast') return await underHoldfast(lab, tuning, load);
    const started = await (peer === 'patroni'
      ? startPatroni(lab, tuning)
      : startPacemaker(lab, tuning));
    return await underPeer(lab, started, load);
  } finally {
    await lab.down();
  }
}

async function underHoldfast(lab: Lab, tuning: Tuning, load: Load): Promise<Run> {
  const setUp = tuning === 'postgresql' ? 'untuned' : 'recipe';
  const started = await startCluster(lab, postgresql, { setUp });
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

async function startPacemaker(lab: Lab, tuning: Tuning): Promise<Peer> {
  const first = lab.guest(1);
  await first.ok(`${formatCommand(0)} && ${mountCommand(0)}`, LONG_COMMAND_MS);
  await runScript(first, 'initdb.sh', `${DATA}/postgresql ${maxWalSizeOf(tuning)}`);
  await first.ok(`umount ${DATA} && blockdev --flushbufs /dev/lab/lun0`, LONG_COMMAND_MS);
  await Promise.all(
    lab.nodes.map((node) => runScript(node, 'node.sh', `pacemaker ${tuning} ${node.id}`)),
  );
  await runScript(first, 'resources.sh', 'postgresql');
  const login = { address: FLOATING_IP, secret: PASSWORD };
  await untilTrue(lab, login, 'select true', 'Pacemaker runs PostgreSQL');
  return { login, addresses: [FLOATING_IP] };
}

async function startPatroni(lab: Lab, tuning: Tuning): Promise<Peer> {
  for (const node of lab.nodes)
    await node.ok(`${formatCommand(node.id - 1)} && ${mountCommand(node.id - 1)}`, LONG_COMMAND_MS);
  for (const node of lab.nodes)
    await runScript(
      node,
      'patroni.sh',
      `${node.id} ${tuning} ${maxWalSizeOf(tuning)} ${DATA} /var/lib/holdfast /lab`,
    );
  const addresses = lab.nodes.map(({ id }) => guestAddress(id, CLIENTS_NETWORK));
  const options = 'connect_timeout=10 target_session_attrs=read-write';
  const login = { address: addresses.join(), secret: PASSWORD, options };
  const areStreaming = `select count(*) = 2 from pg_stat_replication where state = 'streaming'
    and application_name like 'node%'`;
  await untilTrue(lab, login, areStreaming, 'Patroni has two replicas');
  return { login, addresses };
}

/** As Holdfast sets it for its recipe, or PostgreSQL's default. */
export function maxWalSizeOf(tuning: Tuning): string {
  if (tuning === 'postgresql') return '1024MB';
  const parameters = { 'recovery-time': readDuration(RECOVERY_TIME) ?? 0 };
  return `${Math.floor(logLimitBytes({ type: 'postgresql', parameters }) / MIB)}MB`;
}

const mountCommand = (lun: number): string =>
  `mkdir -p ${DATA} && mount /dev/lab/lun${lun} ${DATA}`;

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
