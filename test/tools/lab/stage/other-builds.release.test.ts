/** Servers that Debian 12 lacks, where their own systems install them, and beside nodes that have another build. */
import { describe, expect, it, onTestFinished } from 'vitest';
import { type Build, provideBuild } from '../../sandbox/builds.ts';
import { POSTGRESQL, REDIS } from '../../sandbox/needs.ts';
import type { Needs } from '../../sandbox/packages.ts';
import { follow, loseOwner, ownerOf, SOON, serveDatabase, sqlOn, timeMove } from './runbook.ts';
import { Stage } from './stage.ts';

/** `prepare` gives the shell text for a node. */
async function open(needs: Needs, prepare: (id: number) => string): Promise<Stage> {
  const scripts = [1, 2, 3].map(prepare);
  const stage = await Stage.open({
    lunSizeMb: 900,
    needs,
    prepare: async (lab) => {
      for (const node of lab.nodes) await node.ok(`set -e; ${scripts[node.id - 1]}`);
    },
  });
  onTestFinished(() => stage.close());
  return stage;
}

const statusOn = async (stage: Stage, id: number) =>
  (await stage.run(id, 'holdfast status')).output.replace(/\s+/g, ' ');

async function serve(stage: Stage, type: string): Promise<void> {
  expect(await stage.apply([await stage.serviceGroup('db', 0, { type })])).toMatchObject({
    status: 0,
  });
  await stage.served('db', 1);
}

describe('PostgreSQL 18', () => {
  const at = (path: string) =>
    `mkdir ${path}; mount --bind ${provideBuild('postgresql-18')} ${path}`;

  it("is found where PostgreSQL's own RPMs put it", async () => {
    const stage = await open(POSTGRESQL, () => `rm -r /usr/lib/postgresql; ${at('/usr/pgsql-18')}`);
    await serveDatabase(stage, 'logging_collector = on');
    await sqlOn(stage, 'create table orders as select 1');
    await timeMove(stage, 'db', 2);
    await sqlOn(stage, 'insert into orders values (2)');
    await loseOwner(stage);
    expect(await sqlOn(stage, 'table orders; show server_version')).toMatch(/^1\n2\n18/);
  });

  it('takes over from 15 by the runbook, and a failover passes the node that lacks it', async () => {
    const stage = await open(POSTGRESQL, (id) => (id === 3 ? at('/usr/lib/postgresql/18') : ''));
    await serveDatabase(stage);
    await sqlOn(stage, 'create table orders as select 42');
    await stage.ok(1, `${at('/usr/lib/postgresql/18')}; holdfast restart db`);
    expect(await sqlOn(stage, 'show server_version')).toMatch(/^15/);
    // This build has its usual socket in /tmp.
    const adapt = (text: string) =>
      text.replaceAll('/17/', '/18/').replace('vacuumdb', 'vacuumdb -h /tmp');
    await follow(stage, 'Upgrade a database to a new major version', adapt);
    await expect
      .poll(() => statusOn(stage, 2), SOON)
      .toMatch(/node2 cannot take db: \w+ \(version 18\)/);
    expect(await loseOwner(stage)).not.toBe(2);
    expect(await sqlOn(stage, 'table orders; show server_version')).toMatch(/^42\n18/);
  });
});

describe('the type redis', () => {
  /** Installs the programs of a build under the names of `family`. */
  const install = (build: Build, family: string) =>
    `rm -f /usr/bin/redis-*; for tool in server cli check-rdb check-aof; do
      ln -s ${provideBuild(build)}/bin/redis-$tool /usr/bin/${family}-$tool; done`;
  const ask = async (stage: Stage, family: string, command: string) =>
    await stage.ok(
      await ownerOf(stage),
      `REDISCLI_AUTH=$(sed -n 's/^requirepass //p' /srv/db/data/redis.conf) ${family}-cli ${command}`,
    );

  it('serves Valkey under its own names, also beside a node with links and the account redis', async () => {
    const rename = 'usermod -l valkey redis; groupmod -n valkey redis';
    const stage = await open(REDIS, (id) =>
      id === 2 ? install('valkey', 'redis') : `${install('valkey', 'valkey')}; ${rename}`,
    );
    await serve(stage, 'redis');
    await ask(stage, 'valkey', 'set order 42');
    expect(await loseOwner(stage)).toBe(2);
    expect(await ask(stage, 'redis', 'get order')).toBe('42');
  });

  it('passes a standby that has Valkey under the name of Redis', async () => {
    const stage = await open(REDIS, (id) => install(id === 2 ? 'valkey' : 'redis-8', 'redis'));
    await serve(stage, 'redis');
    await ask(stage, 'redis', 'set order 42');
    await expect
      .poll(() => statusOn(stage, 3), SOON)
      .toMatch(/node2 cannot take db: \w+ \(Redis 8\.\d+\)/);
    expect(await loseOwner(stage)).toBe(3);
    expect(await ask(stage, 'redis', 'get order')).toBe('42');
  });
});

it('MySQL is found in PATH, and keeps its rows through a move and a power loss', async () => {
  const bin = `${provideBuild('mysql-8')}/bin`;
  const stage = await open(
    {},
    () => `ln -sf ${bin}/mysqld /usr/sbin; ln -sf ${bin}/mysql /usr/bin; mkdir -p /etc/mysql
      printf '[client]\\nsocket=/run/mysqld/mysqld.sock\\n' > /etc/my.cnf; rm -f /etc/mysql/my.cnf
      id mysql || useradd -r -u 990 mysql`,
  );
  const sql = async (text: string) => await stage.ok(await ownerOf(stage), `mysql -Ne '${text}'`);
  await serve(stage, 'mysql');
  await sql('create database shop; create table shop.orders as select 1 as n');
  await timeMove(stage, 'db', 2);
  await sql('insert into shop.orders values (2)');
  await loseOwner(stage);
  expect(await sql('table shop.orders')).toBe('1\n2');
});
