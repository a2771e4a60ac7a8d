/**
 * Types the manual's migration of each database, and the restore of docs/configure/service-data.md, on the databases
 * that Debian's packages have made.
 */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, it } from 'vitest';
import { stringify } from 'yaml';
import { MARIADB, POSTGRESQL, REDIS } from '../../sandbox/needs.ts';
import { commandsUnder } from '../first-hour/manual.ts';
import { floatingAddress } from '../lab-config.ts';
import { Stage } from './stage.ts';

const IP = floatingAddress(0);
/**
 * These nodes have no systemd, so the packages' own scripts stop the servers. Debian's unit `postgresql` is /bin/true,
 * and systemctl returns while the instances still run.
 */
const SYSTEMCTL = `systemctl() {
  case $3 in
    postgresql) ;;
    postgresql@*) pg_ctlcluster -m fast "\${3#*@}" stop ;;
    *) /etc/init.d/$3 stop ;;
  esac
}`;
const ORDERS = 'create table orders (n int); insert into orders values (42)';

const DATABASES = [
  {
    name: 'PostgreSQL',
    fill: `echo 'host all all samenet trust' >> /etc/postgresql/15/main/pg_hba.conf
      echo "listen_addresses = 'localhost, ${IP}'" >> /etc/postgresql/15/main/postgresql.conf
      /etc/init.d/postgresql start; su postgres -c "psql -c '${ORDERS}'"`,
    read: `psql -XAt -h ${IP} -U postgres -c 'table orders'`,
  },
  {
    name: 'MariaDB',
    fill: `printf '[mysqld]\\nskip-name-resolve\\n' > /etc/mysql/conf.d/own.cnf
      install -d -o mysql /run/mysqld; setsid -f mariadbd --user=mysql > /dev/null 2>&1
      mariadb-admin --wait=20 ping
      mariadb -e "create database shop; use shop; ${ORDERS}; grant all on shop.* to shop identified by 'secret'"`,
    read: `mariadb --no-defaults -N -h ${IP} -ushop -psecret -e 'select n from shop.orders'`,
  },
  {
    name: 'Redis',
    fill: `echo 'requirepass secret' >> /etc/redis/redis.conf; /etc/init.d/redis-server start
      until REDISCLI_AUTH=secret redis-cli set order 42 | grep OK; do :; done`,
    read: `REDISCLI_AUTH=secret redis-cli -h ${IP} get order`,
  },
] as const;

let stage: Stage;

beforeAll(async () => {
  stage = await Stage.open({ lunSizeMb: 600, needs: { ...POSTGRESQL, ...MARIADB, ...REDIS } });
  return () => stage.close();
});

async function type(heading: string): Promise<void> {
  for (const { text } of commandsUnder(heading))
    await stage.ok(1, `cd /lab; ${SYSTEMCTL}; ${text}`);
}

it('the group is served without a database', async () => {
  const group = await stage.serviceGroup('shop', 0, { type: 'postgresql' });
  const text = stringify({ groups: [{ ...group, resources: group.resources.slice(0, -1) }] });
  writeFileSync(join(stage.lab.guest(1).share, 'shop.yaml'), text);
  await stage.ok(1, 'holdfast apply -f /lab/shop.yaml');
  expect(await stage.served('shop')).toMatchObject({ owner: 'node1' });
});

it.each(DATABASES)('$name moves in with its data', async ({ name, fill, read }) => {
  await stage.ok(1, `cd /; set -e; ${fill}`);
  await type(`Migrate ${name}`);
  expect(await stage.client(read)).toBe('42');
});

it("Debian's own settings give no warning", async () => {
  expect((await stage.run(2, 'holdfast status')).output).not.toMatch(/degraded|SERVICE_DATA/);
});

it('a boot would not start the old PostgreSQL', async () => {
  const generate = '/lib/systemd/system-generators/postgresql-generator /run/generated';
  await stage.ok(1, `${generate} && test -z "$(ls /run/generated/postgresql.service.wants)"`);
});

it('a backup is restored', async () => {
  const [{ read }] = DATABASES;
  await stage.ok(
    1,
    `mkdir -p /var/backups; cd /var/backups; install -dm700 -o postgres postgresql
    su postgres -c 'pg_basebackup -c fast -h /run/holdfast.shop/postgresql -D postgresql' &&
    tar -cf postgresql.tar postgresql`,
  );
  await stage.client(`${read} -c 'drop table orders'`);
  await type('Restore or upgrade the data');
  expect(await stage.client(read)).toBe('42');
});

it('status names a tablespace on the local disk, until it is dropped', async () => {
  const [{ read }] = DATABASES;
  const status = async () => (await stage.run(2, 'holdfast status')).output;
  await stage.ok(1, 'install -d -o postgres /var/space');
  await stage.client(`${read} -c "create tablespace local_space location '/var/space'"`);
  await expect.poll(status, { timeout: 60_000 }).toMatch(/SERVICE_DATA_LOCAL.*\/var\/space/s);
  await stage.client(`${read} -c 'drop tablespace local_space'`);
  await expect.poll(status, { timeout: 60_000 }).not.toContain('SERVICE_DATA_LOCAL');
});

it('all data survive the loss of the node that they came from', async () => {
  await stage.lab.guest(1).powerOff();
  await stage.served('shop', 2);
  for (const { read } of DATABASES) expect(await stage.client(read)).toBe('42');
});
