/** The services of the benchmark: the laboratory's workloads, with a client library and a load generator for each. */
import { PSQL } from '../../test/tools/lab/psql.ts';
import * as workloads from '../../test/tools/lab/workloads/databases.ts';
import type { Workload } from '../../test/tools/lab/workloads/workload.ts';
import { POSTGRESQL_BIN } from '../../test/tools/sandbox/needs.ts';
import type { Needs } from '../../test/tools/sandbox/packages.ts';

export type Login = {
  readonly address: string;
  readonly secret: string;
  /** Settings for libpq. Default: none. */
  readonly options?: string;
};
type Argv = readonly string[];

/** Each function gives a command for the clients' network. */
export type Service = {
  /** Its name is also that of the C file with the library's calls. */
  readonly workload: Workload;
  readonly library: { readonly needs: Needs; readonly flags: Argv };
  /** Null: the service makes its own, and the workload's `admit` prints it. */
  readonly secret: string | null;
  /** Creates the data on which the load works. */
  fill(login: Login, scale: number): Argv;
  /** Runs until it is killed, or until the server goes away. */
  load(login: Login, scale: number): Argv;
  /** The same, but it only reads. `prepare` warms the cache, and ends the work that earlier writes leave to readers. */
  readonly readOnly?: { prepare(login: Login): Argv; load(login: Login): Argv };
  /** The transactions per second in a line that the load writes to stderr each second. Null: it is another line. */
  readonly rateIn?: (line: string) => number | null;
  /** Prints a counter that each transaction of the load raises by one. */
  transactions(login: Login): Argv;
  /** Prints one receipt in each line. */
  receipts(login: Login): Argv;
  /** Empties the log, so that each run begins alike. */
  checkpoint?(login: Login): Argv;
  /** Gives the database 10,000 files. */
  addFiles?(login: Login): Argv;
};

/** The password that the workloads give their databases. */
export const PASSWORD = 'lab';
const LOAD_CLIENTS = 8;
const ENDLESS = 2_000_000_000;
/** Of MariaDB and Redis. pgbench has ten times as many. */
const ROWS_PER_SCALE = 10_000;
/** Each has four files: its rows, its long values, and an index for both. */
const TABLES = 2_500;

const conninfo = (login: Login): string => `${workloads.loginOf(login)} ${login.options ?? ''}`;
export const psql = (login: Login, sql: string): Argv => [
  PSQL,
  '-XAtq',
  conninfo(login),
  '-c',
  sql,
];
const pgbench = (login: Login, ...options: Argv): Argv => [
  `${POSTGRESQL_BIN}/pgbench`,
  ...options,
  conninfo(login),
];

const ENDLESS_PGBENCH = [
  '--no-vacuum',
  '--protocol=prepared',
  `--client=${LOAD_CLIENTS}`,
  '--time=86400',
  '--progress=1',
];

export const postgresql: Service = {
  workload: workloads.postgresql,
  library: {
    needs: { '/usr/include/postgresql/libpq-fe.h': 'libpq-dev' },
    flags: ['-I/usr/include/postgresql', '-lpq'],
  },
  secret: PASSWORD,
  fill: (login, scale) => pgbench(login, '--initialize', '--quiet', `--scale=${scale}`),
  load: (login) => pgbench(login, ...ENDLESS_PGBENCH),
  readOnly: {
    prepare: (login) => psql(login, 'vacuum (disable_page_skipping)'),
    load: (login) => pgbench(login, ...ENDLESS_PGBENCH, '--select-only'),
  },
  rateIn(line) {
    const rate = /^progress: [\d.]+ s, ([\d.]+) tps/.exec(line)?.[1];
    return rate === undefined ? null : Number(rate);
  },
  transactions: (login) => psql(login, 'select count(*) from pgbench_history'),
  receipts: (login) => psql(login, 'select word from receipts'),
  checkpoint: (login) => psql(login, 'checkpoint'),
  addFiles: (login) =>
    psql(
      login,
      `do $$ begin for i in 1..${TABLES} loop
        execute format('create table empty%s (id int primary key, note text)', i);
        if i % 100 = 0 then commit; end if;
      end loop; end $$`,
    ),
};

const mariadbSql = (login: Login, sql: string): Argv => [...workloads.mariadbOf(login), '-e', sql];

const mariadb: Service = {
  workload: workloads.mariadb,
  library: {
    needs: { '/usr/include/mariadb/mysql.h': 'libmariadb-dev' },
    flags: ['-I/usr/include/mariadb', '-lmariadb'],
  },
  secret: PASSWORD,
  fill: (login, scale) =>
    mariadbSql(
      login,
      `create table history (id int);
      create table accounts (id int primary key, balance int, filler char(100));
      insert into accounts select seq, 0, repeat('x', 100) from seq_0_to_${scale * ROWS_PER_SCALE}`,
    ),
  load: ({ address, secret }, scale) => [
    'mariadb-slap',
    '--no-defaults',
    `--host=${address}`,
    '--user=lab',
    `--password=${secret}`,
    '--create-schema=lab',
    '--no-drop',
    `--concurrency=${LOAD_CLIENTS}`,
    `--number-of-queries=${ENDLESS}`,
    '--delimiter=;',
    `--query=set @id = floor(rand() * ${scale * ROWS_PER_SCALE}); begin;
      update accounts set balance = balance + 1 where id = @id; insert into history values (@id); commit`,
  ],
  transactions: (login) => mariadbSql(login, 'select count(*) from history'),
  receipts: (login) => mariadbSql(login, 'select word from receipts'),
};

const redisBenchmark = ({ address, secret }: Login, scale: number, ...options: Argv): Argv => [
  'redis-benchmark',
  ...`-h ${address} -a ${secret} -q -t set -d 100 -r ${scale * ROWS_PER_SCALE}`.split(' '),
  ...options,
];
const COUNT_SETS =
  "return string.match(redis.call('info', 'commandstats'), 'cmdstat_set:calls=(%d+)') or 0";

const redis: Service = {
  workload: workloads.redis,
  library: {
    needs: { '/usr/include/hiredis/hiredis.h': 'libhiredis-dev' },
    flags: ['-lhiredis'],
  },
  secret: null,
  fill: (login, scale) =>
    redisBenchmark(login, scale, '-P', '100', '-n', `${scale * ROWS_PER_SCALE}`),
  load: (login, scale) => redisBenchmark(login, scale, '-c', `${LOAD_CLIENTS}`, '-n', `${ENDLESS}`),
  transactions: (login) => [...workloads.redisOf(login), '-e', 'eval', COUNT_SETS, '0'],
  receipts: (login) => [...workloads.redisOf(login), '-e', 'smembers', 'receipts'],
};

export const SERVICES: readonly Service[] = [postgresql, mariadb, redis];
