/** Types the ways in of docs/install/replicated.md: from Debian's server, from Patroni and from a disk. */
import { expect, it } from 'vitest';
import { PROGRAMS } from '../../../../benchmarks/peers/rows.ts';
import { runScript } from '../../../../benchmarks/peers/scripts.ts';
import { POSTGRESQL } from '../../sandbox/needs.ts';
import { commandsUnder, TWO_NODES } from '../first-hour/manual.ts';
import { follow, SOON, serveDatabase, sqlOn, timeMove, typeAll } from './runbook.ts';
import type { Stage } from './stage.ts';
import { expectOnBothLegs, inShare, openStage } from './with-standby.ts';

const ORDERS = "create table orders as select 42; alter user postgres password 'secret'";
const PATRONI = '/srv/old/postgresql';
/** These nodes have no systemd. Patroni is the process that listens on its port. */
const SYSTEMCTL = `systemctl() {
  case $3 in
    postgresql@*) pg_ctlcluster -m fast "\${3#*@}" stop ;;
    patroni) kill $(fuser 8008/tcp); while [ -e ${PATRONI}/data/postmaster.pid ]; do sleep 0.1; done ;;
  esac
}`;

function type(stage: Stage, heading: string): Promise<void> {
  return typeAll(stage, commandsUnder(heading, TWO_NODES), (text) =>
    inShare(`${SYSTEMCTL}; ${text.replace('/var/lib/postgresql/patroni', `${PATRONI}/data`)}`),
  );
}

it("Debian's server moves in with its data", async () => {
  const stage = await openStage();
  await stage.ok(
    1,
    `cd /; set -e; echo 'host all all samenet scram-sha-256' >> /etc/postgresql/15/main/pg_hba.conf
    /etc/init.d/postgresql start; echo "${ORDERS}" | su postgres -c psql`,
  );
  await type(stage, 'Move an existing server in');
  await type(stage, "From Debian's server");
  await expectOnBothLegs(stage, '42');
});

it('a pair of Patroni moves in with its data, and leaves no slot behind', async () => {
  const stage = await openStage({ nodes: 3, needs: { ...POSTGRESQL, ...PROGRAMS['patroni'] } });
  const ask = async (id: number, sql: string) =>
    (
      await stage.run(id, `cd /; echo "${sql}" | su postgres -c 'psql -XAtq -h ${PATRONI}'`)
    ).output.trim();
  const startPatroni = (id: number) =>
    runScript(stage.lab.guest(id), 'patroni.sh', `${id} postgresql-sync 1024MB /srv/old`);
  for (const node of stage.lab.nodes) await runScript(node, 'etcd.sh', `${node.id} postgresql`);
  await startPatroni(1);
  await expect.poll(() => ask(1, 'select pg_is_in_recovery()'), SOON).toBe('f');
  await startPatroni(2);
  await expect.poll(() => ask(1, 'select sync_state from pg_stat_replication'), SOON).toBe('sync');
  await ask(1, ORDERS);

  await type(stage, 'Move an existing server in');
  await type(stage, 'From Patroni');
  expect(
    await sqlOn(stage, "select count(*) from pg_replication_slots where slot_name <> 'holdfast'"),
  ).toBe('0');
  await expectOnBothLegs(stage, '42');
});

it("a primary moves in with the group that the import writes for Pacemaker's clone", async () => {
  const stage = await openStage();
  const crm = `node node1
    node node2
    primitive pg pgsqlms params pgdata=/srv/pg/data bindir=/usr/lib/postgresql/15/bin
    primitive ip IPaddr2 params ip=10.99.3.100 cidr_netmask=24
    clone db pg meta promotable=true
    colocation beside inf: ip db:Promoted
    order behind Mandatory: db:promote ip:start`;
  const asPostgres = (command: string) =>
    `su postgres -c 'PATH=/usr/lib/postgresql/15/bin:$PATH ${command}'`;
  for (const id of [1, 2]) await stage.ok(id, 'install -d -m 700 -o postgres -g postgres /srv/pg');
  await stage.ok(
    2,
    `cd /; set -e; ${asPostgres('initdb /srv/pg/data')}
    echo 'host all all samenet scram-sha-256' >> /srv/pg/data/pg_hba.conf
    echo "${ORDERS}" | ${asPostgres('postgres --single -D /srv/pg/data postgres')}`,
  );
  await stage.ok(
    1,
    inShare(`echo '${crm}' | holdfast group import - && holdfast apply -f groups.yaml`),
  );
  await stage.ok(2, 'holdfast mirror create db');
  await expectOnBothLegs(stage, '42');
});

it('a database leaves its shared disk and returns, and never serves the copy that is outdated', async () => {
  const stage = await openStage({ lunSizeMb: 600 });
  const onDisk = {
    ...(await stage.serviceGroup('db', 0, { type: 'postgresql' })),
    preferred: [],
    only: ['node1'],
  };
  await serveDatabase(stage);
  await sqlOn(stage, 'create table orders as select 42 as id');
  const recipe = 'postgresql --group db --address 10.99.3.100/24 --directory /srv/db2';
  await stage.ok(1, `holdfast recipe ${recipe} --replicated node1,node2 > /lab/db.yaml`);
  const refused = await stage.run(1, 'holdfast apply --yes -f /lab/db.yaml');
  expect(refused.output).toContain('SERVICE_RUNNING');

  await follow(stage, 'From a shared disk or a mirror', inShare);
  await sqlOn(stage, 'update orders set id = 43');
  await expectOnBothLegs(stage, '43');
  await timeMove(stage, 'db', 1);

  expect((await stage.apply([onDisk], '--yes')).output).toContain('SERVICE_RUNNING');
  await stage.ok(1, 'holdfast stop db');
  expect(await stage.apply([onDisk])).toMatchObject({ status: 0 });
  expect((await stage.run(1, 'holdfast start db')).output).toContain('SERVICE_DATA_DIFFERENT');
  await stage.ok(1, 'holdfast maintenance --group db --up-to filesystem');
  await stage.ok(
    1,
    `set -e; mountpoint /srv/db; rm -r /srv/db/data; cp -a /srv/db2/data /srv/db/
    holdfast data accept db; holdfast start db`,
  );
  expect(await sqlOn(stage, 'table orders')).toBe('43');
});
