/**
 * A cluster of the previous release serves three real databases, and is upgraded while clients write.
 * It keeps the records of their data, and starts them on no others. Each test continues the one before it.
 */
import { beforeAll, expect, test, vi } from 'vitest';
import type { HistoryEntry } from '../../../../src/cluster/state.ts';
import { MARIADB, POSTGRESQL, POSTGRESQL_BIN, REDIS } from '../../sandbox/needs.ts';
import { floatingAddress } from '../lab-config.ts';
import { Stage } from './stage.ts';

vi.setConfig({ testTimeout: 240_000, hookTimeout: 240_000 });

const POLLING = { timeout: 60_000, interval: 1_000 };

const psql = (sql: string) =>
  `PGPASSWORD=secret ${POSTGRESQL_BIN}/psql -XAtq -h ${floatingAddress(0)} -U postgres -c "${sql}"`;
const localPsql = (sql: string) =>
  `cd /; setpriv --reuid=postgres ${POSTGRESQL_BIN}/psql -XAtq -h /run/holdfast.shop/postgresql -c "${sql}"`;
const mariadb = (sql: string) =>
  `mariadb --no-defaults -N -h ${floatingAddress(1)} -uclerk -psecret wiki -e "${sql}"`;
const redis = (command: string) =>
  `REDISCLI_AUTH=${redisPassword} redis-cli -e -h ${floatingAddress(2)} ${command}`;

const SERVICES = [
  {
    group: 'shop',
    type: 'postgresql',
    write: () => psql('insert into orders values (1)'),
    count: () => psql('select count(*) from orders'),
    instance: () => psql('select pg_postmaster_start_time()'),
  },
  {
    group: 'wiki',
    type: 'mariadb',
    write: () => mariadb('insert into pages values (1)'),
    count: () => mariadb('select count(*) from pages'),
    // A restart empties this table.
    instance: () => mariadb('select count(*) from in_memory'),
  },
  {
    group: 'cache',
    type: 'redis',
    write: () => redis('incr visits'),
    count: () => redis('get visits'),
    instance: () => redis('info server | grep run_id'),
  },
];

let stage: Stage;
let redisPassword = '';
/** How many writes each service has acknowledged. */
let acknowledged = 0;

beforeAll(async () => {
  stage = await Stage.open({
    luns: SERVICES.length,
    needs: { ...POSTGRESQL, ...MARIADB, ...REDIS },
    release: 'previous',
    // A busy test machine must not cause a failover.
    timeouts: { detectionMs: 2_000, leaseMs: 6_000 },
    prepare: async (lab) => {
      await lab.guest(3).ok('sed -i -E "s/^postgres:x:[0-9]+/postgres:x:977/" /etc/passwd');
    },
  });
  return () => stage.close();
});

const askAll = (question: 'write' | 'count' | 'instance') =>
  Promise.all(SERVICES.map((service) => stage.client(service[question]())));

async function groupsWith(event: HistoryEntry['event']): Promise<readonly (string | null)[]> {
  const { data }: { data: HistoryEntry[] } = JSON.parse(
    await stage.ok(1, 'holdfast history --limit 500 --json'),
  );
  return data
    .filter((entry) => entry.event === event)
    .map(({ group }) => group)
    .sort();
}

/** Every write must succeed. */
async function whileClientsWrite(work: () => Promise<void>): Promise<void> {
  let isOver = false;
  const write = async () => {
    while (!isOver) {
      await askAll('write');
      acknowledged += 1;
    }
  };
  const working = work().finally(() => {
    isOver = true;
  });
  await Promise.all([working, write()]);
}

/** The output of a command that must fail, in one line. */
async function refusalOf(command: string): Promise<string> {
  return (await stage.ok(2, `! ${command} 2>&1`)).replace(/\s+/g, ' ');
}

test('the previous release creates the databases', async () => {
  const groups = await Promise.all(
    SERVICES.map(({ group, type }, lun) => stage.serviceGroup(group, lun, { type })),
  );
  const { status, output } = await stage.apply(groups);
  expect(status, output).toBe(0);
  await stage.ok(1, 'install -d -o postgres /srv/shop/big');
  await stage.ok(1, localPsql("create tablespace big location '/srv/shop/big'"));
  await stage.ok(
    1,
    localPsql("alter role postgres password 'secret'; create table orders (id int) tablespace big"),
  );
  const grant = "create database wiki; grant all on wiki.* to clerk identified by 'secret'";
  await stage.ok(1, `mariadb --no-defaults -S /run/holdfast.wiki/mariadb/socket -e "${grant}"`);
  await stage.client(
    mariadb('create table pages (id int); create table in_memory engine=memory select 1'),
  );
  redisPassword = await stage.ok(1, 'sed -n "s/^requirepass //p" /srv/cache/data/redis.conf');
});

test('the upgrade keeps the records, restarts no server and fails no write', async () => {
  const instances = await askAll('instance');
  await whileClientsWrite(async () => {
    // The owner comes second, so that it meets the other release both as the old and as the new one.
    await stage.restartDaemon(2);
    await stage.restartDaemon(1);
    await stage.restartDaemon(3);
    await expect
      .poll(() => groupsWith('data-recorded'), POLLING)
      .toEqual(['cache', 'shop', 'wiki']);
  });
  expect(await askAll('instance')).toEqual(instances);
});

test('a standby whose user has another number is ineligible', async () => {
  const account = await stage.ok(1, 'echo postgres=$(id -u postgres):$(id -g postgres)');
  await expect
    .poll(async () => (await stage.group('shop'))?.preflight, POLLING)
    .toContainEqual({
      node: 'node3',
      eligible: false,
      code: 'SERVICE_ACCOUNT_UNFIT',
      detail: account,
    });
  expect(await stage.ok(1, 'holdfast why shop')).toContain(account);
  expect(await refusalOf('holdfast move shop node3')).toContain('SERVICE_ACCOUNT_UNFIT');
});

test('the data move with every acknowledged write', async () => {
  await Promise.all(SERVICES.map(({ group }) => stage.ok(1, `holdfast move ${group} node2`)));
  expect(await askAll('count')).toEqual(SERVICES.map(() => String(acknowledged)));
});

test.concurrent.each(SERVICES)(
  '$type refuses missing data, and serves them when they are back',
  async ({ group, count }) => {
    const upToMount = `holdfast maintenance --group ${group} --up-to filesystem`;
    const data = `/srv/${group}/data`;
    await stage.ok(2, `${upToMount} && mv ${data} ${data}.old`);
    const refusal = await refusalOf(`holdfast start ${group}`);
    expect(refusal).toContain('SERVICE_DATA_MISSING');
    expect(refusal).toContain(data);
    expect(refusal).toContain(`holdfast data accept ${group} --empty`);
    await stage.ok(2, `${upToMount} && test ! -e ${data} && mv ${data}.old ${data}`);
    await stage.ok(2, `holdfast start ${group}`);
    expect(await stage.client(count())).toBe(String(acknowledged));
  },
);

test('a server whose data vanish under it gets new ones only with --empty', async () => {
  await stage.ok(
    2,
    'cd /srv/shop && mv data data.old && kill -INT $(head -n1 data.old/postmaster.pid)',
  );
  await stage.waitForGroup('shop', 'is refused', ({ why }) =>
    why.includes('holdfast data accept shop --empty'),
  );
  expect(await refusalOf('holdfast data accept shop')).toContain('SERVICE_DATA_MISSING');
  expect(await stage.ok(2, 'holdfast data accept shop --empty')).toContain(
    'shop is served on node2',
  );
  expect(await stage.ok(2, localPsql("select to_regclass('orders') is null"))).toBe('t');
});
