/**
 * The databases, with their own command-line clients. Now and then a client also makes the server rewrite its files.
 */
import { MARIADB, POSTGRESQL, POSTGRESQL_BIN, REDIS } from '../../sandbox/needs.ts';
import { localPsql, PSQL } from '../psql.ts';
import { fromRecipe } from './recipe.ts';
import { dialogueSession } from './sessions.ts';
import {
  isEach,
  type Place,
  READ_LIMIT_MS,
  type Service,
  type Session,
  type Workload,
} from './workload.ts';

const REWRITE_EACH = 1_000;
const THINK_MS = 10;
const POSTGRESQL_PORT = 5432;

/** Each receipt pays 1 into an account and into the branch, in the same transaction. */
export const BOOKS = `create table receipts (word text, padding text);
  create table accounts as select generate_series(0, 99) as id, 0 as balance;
  create table branch as select 0 as balance`;
const CHECK_BOOKS = `do $$ begin
  assert (select (select sum(balance) from accounts) = count(*) and (select balance from branch) = count(*)
    from receipts), 'the books do not balance';
  end $$`;

export const loginOf = ({ address }: Pick<Place, 'address'>) =>
  `host=${address} user=postgres password=lab`;

/** The arguments of a psql that reaches the group from the clients' network. */
export const psqlOf = (place: Pick<Place, 'address'>): readonly string[] => [
  PSQL,
  '-XAtq',
  '--set=ON_ERROR_STOP=1',
  loginOf(place),
];

/** `port` is that of a program in front of the database. */
export function postgresqlSession(
  service: Service & { readonly port?: number },
  limitMs: number,
): Session {
  const request = (receipt: string) =>
    `${isEach(REWRITE_EACH, receipt) ? 'vacuum full receipts;' : ''}
      with account as (update accounts set balance = balance + 1 where id = ${Number(receipt.split('-')[1]) % 100}),
        branch as (update branch set balance = balance + 1)
      insert into receipts values ('${receipt}', repeat('x', 200)) returning word;`;
  const environment = { PGPORT: `${service.port ?? POSTGRESQL_PORT}` };
  return dialogueSession(service.lab, { argv: psqlOf(service), environment, request }, limitMs);
}

export const postgresql: Workload = {
  name: 'postgresql',
  needs: POSTGRESQL,
  silentPort: POSTGRESQL_PORT,
  program: ({ directory }) => `^[^ ]*/postgres -D ${directory}/`,
  define: (place) => fromRecipe('postgresql', place),
  admit: ({ group }) => `${localPsql(group)} -c "alter user postgres password 'lab'; ${BOOKS}"`,
  thinkMs: THINK_MS,
  connect: postgresqlSession,
  read: (service) =>
    service.lab.client.run(
      [...psqlOf(service), '-c', CHECK_BOOKS, '-c', 'select word from receipts'],
      READ_LIMIT_MS,
    ),
};

const PGBENCH = `${POSTGRESQL_BIN}/pgbench`;
const PGBENCH_CLIENTS = 4;

/** PostgreSQL whose processes wait for the disk most of the time. The log is bounded only because a LUN is small. */
export const pgbench: Workload = {
  ...postgresql,
  name: 'pgbench',
  admit: (place) => `${postgresql.admit?.(place)}
    ${localPsql(place.group)} -c "alter system set max_wal_size = '256MB'" -c 'select pg_reload_conf()'
    ${PGBENCH} --initialize --quiet --scale=${PGBENCH_CLIENTS} '${loginOf(place)}'`,
  load: (service) => [
    PGBENCH,
    '--no-vacuum',
    `--client=${PGBENCH_CLIENTS}`,
    '--time=3600',
    loginOf(service),
  ],
  async read(service, owner) {
    const check = `do $$ begin assert exists (select from pgbench_history), 'pgbench has not written'; end $$`;
    await service.lab.client.run([...psqlOf(service), '-c', check], READ_LIMIT_MS);
    return await postgresql.read(service, owner);
  },
};

export const mariadbOf = ({ address }: Pick<Place, 'address'>) => [
  'mariadb',
  '--no-defaults',
  '--skip-column-names',
  '--unbuffered',
  '--skip-reconnect',
  `--host=${address}`,
  '--user=lab',
  '--password=lab',
  'lab',
];

export const mariadb: Workload = {
  name: 'mariadb',
  needs: MARIADB,
  silentPort: 3306,
  program: ({ directory }) => `^[^ ]*mariadbd .*${directory}/`,
  define: (place) => fromRecipe('mariadb', place),
  admit: ({ group }) => `mariadb -S /run/holdfast.${group}/mariadb/socket -e "create database lab;
    create table lab.receipts (word text); grant all on lab.* to lab identified by 'lab'"`,
  thinkMs: THINK_MS,
  connect: (service, limitMs) => {
    // The row of an `insert … returning` could come before the commit.
    const request = (receipt: string) =>
      `${isEach(REWRITE_EACH, receipt) ? 'alter table receipts force;' : ''}
      insert into receipts values ('${receipt}'); select '${receipt}';`;
    return dialogueSession(service.lab, { argv: mariadbOf(service), request }, limitMs);
  },
  read: (service) =>
    service.lab.client.run(
      [...mariadbOf(service), '-e', 'select word from receipts'],
      READ_LIMIT_MS,
    ),
};

export const redisOf = ({ address, secret }: Pick<Service, 'address' | 'secret'>) => [
  'redis-cli',
  '--no-auth-warning',
  '-h',
  address,
  '-a',
  secret,
];

export const redis: Workload = {
  name: 'redis',
  needs: REDIS,
  silentPort: 6379,
  program: ({ address }) => `^[^ ]*redis-server ${address}:`,
  define: (place) => fromRecipe('redis', place),
  admit: ({ directory }) => `sed -n 's/^requirepass //p' ${directory}/data/redis.conf`,
  thinkMs: THINK_MS,
  connect: (service, limitMs) => {
    const request = (receipt: string) =>
      `${isEach(REWRITE_EACH, receipt) ? 'bgrewriteaof\n' : ''}` +
      `eval "redis.call('sadd', 'receipts', ARGV[1]) return ARGV[1]" 0 ${receipt}`;
    return dialogueSession(service.lab, { argv: redisOf(service), request }, limitMs);
  },
  read: (service) =>
    service.lab.client.run([...redisOf(service), '-e', 'smembers', 'receipts'], READ_LIMIT_MS),
};
