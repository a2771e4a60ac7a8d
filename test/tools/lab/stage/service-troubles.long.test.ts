/** PostgreSQL on nodes as people have them: with the package's own instance, a pool, and standbys that differ. */
import { beforeAll, expect, it } from 'vitest';
import { PGBOUNCER, POSTGRESQL, POSTGRESQL_BIN } from '../../sandbox/needs.ts';
import { floatingAddress } from '../lab-config.ts';
import { loseOwner, MOST_DELAY_MS, SOON, serveDatabase, sqlOn, timeMove } from './runbook.ts';
import { Stage, type WrittenGroup } from './stage.ts';

const IP = floatingAddress(0);
const LOCALE = '/usr/lib/locale/de_DE.utf8';
const EXTENSION = `${POSTGRESQL_BIN}/../lib/pgcrypto.so`;

let stage: Stage;
let db: WrittenGroup;

beforeAll(async () => {
  stage = await Stage.open({ lunSizeMb: 600, needs: { ...POSTGRESQL, ...PGBOUNCER } });
  db = await stage.serviceGroup('db', 0, { type: 'postgresql' });
  return () => stage.close();
});

const output = async (id: number, command: string) =>
  (await stage.run(id, command)).output.replace(/\s+/g, ' ');
const status = () => output(3, 'holdfast status');
const asPostgres = (command: string) => `cd /; su postgres -c "${command}"`;
const everywhere = (command: string) => Promise.all([1, 2, 3].map((id) => stage.ok(id, command)));
const withResources = (...more: readonly object[]) => ({
  ...db,
  resources: [...db.resources, ...more],
});

/** The command fails with this message, and the server has not restarted. */
async function expectRefusal(
  command: () => Promise<{ status: number; output: string }>,
  message: RegExp,
) {
  const started = () => sqlOn(stage, 'select pg_postmaster_start_time()');
  const before = await started();
  const answer = await command();
  expect(answer.output.replace(/\s+/g, ' ')).toMatch(message);
  expect(answer.status).not.toBe(0);
  expect(await started()).toBe(before);
}

it("status names the package's instance, which a backup job on the owner would save", async () => {
  await stage.ok(
    1,
    'pg_conftool 15 main set ssl off; install -d -o postgres /run/postgresql; pg_ctlcluster 15 main start',
  );
  await serveDatabase(stage);
  await sqlOn(stage, 'create table orders as select 42');
  await expect
    .poll(status, SOON)
    .toMatch(/SERVICE_SHADOWED.*127\.0\.0\.1:5432 reach another local instance/);
});

it('without that instance, the job saves the group, and the alert ends', async () => {
  await stage.ok(1, 'pg_ctlcluster 15 main stop');
  await expect.poll(status, SOON).not.toContain('SERVICE_SHADOWED');
  expect(await stage.ok(1, asPostgres('pg_dumpall'))).toContain('CREATE TABLE public.orders');
  expect(await output(1, 'holdfast doctor')).toContain('it has started without 127.0.0.1:5432');
});

it('a pool in the group reaches the database on localhost, on each owner', async () => {
  await everywhere(`echo '"postgres" "secret"' > /etc/users.txt
    printf '%s\\n' '[databases]' 'postgres = host=127.0.0.1' '[pgbouncer]' 'listen_addr = ${IP}' \\
      'auth_type = scram-sha-256' 'auth_file = /etc/users.txt' > /etc/bouncer.ini`);
  const pool = {
    name: 'pool',
    type: 'application',
    user: 'postgres',
    command: ['pgbouncer', '/etc/bouncer.ini'],
    readiness: { tcp: `${IP}:6432` },
  };
  expect(await stage.apply([withResources(pool)])).toMatchObject({ status: 0 });
  await timeMove(stage, 'db', 2);
  const read = `PGPASSWORD=secret psql -XAt -h ${IP} -p 6432 -U postgres -c 'table orders'`;
  expect(await stage.client(read)).toBe('42');
  expect(await stage.apply([db], '--yes')).toMatchObject({ status: 0 });
});

it("the runbook's job runs only on the owner, and does not hold a move up for long", async () => {
  const plainMs = await timeMove(stage, 'db', 1);
  const job = 'mountpoint -q /srv/db || exit 0; cd /srv/db; touch /tmp/ran; exec sleep 300';
  await everywhere(`setsid -f sh -c '${job}' > /dev/null 2>&1`);
  await expect.poll(() => output(1, 'ls /tmp/ran'), SOON).toBe('/tmp/ran ');
  expect(await timeMove(stage, 'db', 2)).toBeLessThan(plainMs + MOST_DELAY_MS);
  expect((await stage.run(3, 'ls /tmp/ran')).status).not.toBe(0);
  await timeMove(stage, 'db', 1);
});

it.each<[string, object, RegExp]>([
  [
    'a service that is not installed',
    { type: 'mariadb', directory: '/srv/db/maria', program: '/opt/mariadbd' },
    /COMMAND_NOT_FOUND.*nor could node2 or node3/,
  ],
  [
    'a disk that is not attached',
    { name: 'more', type: 'disk', identity: 'naa.60014050000000000000000000000bad' },
    /DISK_NOT_FOUND/,
  ],
])('apply stops nothing for %s', async (_, resource, message) => {
  await expectRefusal(() => stage.apply([withResources(resource)], '--yes'), message);
});

it.each(['move db', 'restart db', 'standby node1'])(
  '`%s` sees a typing error of a moment ago',
  async (command) => {
    const settings = '/srv/db/data/postgresql.conf';
    await expectRefusal(
      () => stage.run(1, `echo 'typo = 1' >> ${settings}; holdfast ${command}`),
      /RESTART_UNSAFE.*typo/,
    );
    await stage.ok(1, `holdfast online node1; sed -i /^typo/d ${settings}`);
    await stage.waitForGroup(
      'db',
      'may move again',
      ({ unsafeRestart }) => unsafeRestart === undefined,
    );
  },
);

it('no planned stop takes a group down that would wait for a stopped one', async () => {
  const idle = { name: 'idle', type: 'application', command: ['sleep', 'infinity'] };
  const base = { name: 'base', preferred: ['node3'], resources: [idle] };
  await stage.apply([base, { ...db, after: ['base'] }]);
  await stage.ok(3, 'holdfast stop base');
  const message = /db starts after base, which is stopped/;
  for (const command of ['restart db', 'move db', 'standby node1'])
    await expectRefusal(() => stage.run(3, `holdfast ${command}`), message);
  await stage.ok(3, 'holdfast online node1');
  expect(await stage.apply([db], '--yes --prune')).toMatchObject({ status: 0 });
});

it('status names a standby that lacks the library of an extension', async () => {
  await stage.ok(3, `mv ${EXTENSION} /tmp`);
  await sqlOn(stage, 'create extension pgcrypto');
  await expect
    .poll(status, SOON)
    .toMatch(/db may not work on node3: SERVICE_NEED_MISSING \(library pgcrypto.so\)/);
  await stage.ok(3, `mv /tmp/pgcrypto.so ${EXTENSION}`);
  await expect.poll(status, SOON).not.toContain('SERVICE_NEED_MISSING');
});

it('a standby that lacks a locale gets no move, and the failover that was predicted passes it', async () => {
  for (const id of [1, 3]) await stage.ok(id, `cp -a /usr/lib/locale/C.utf8 ${LOCALE}`);
  await sqlOn(stage, "create database shop template template0 locale 'de_DE.UTF-8'");
  await sqlOn(stage, 'create table orders as select 43', 'shop');
  await expect
    .poll(status, SOON)
    .toMatch(/db may not work on node2: SERVICE_NEED_MISSING \(locale de_DE.UTF-8\)/);
  await expectRefusal(
    () => stage.run(3, 'holdfast move db node2'),
    /node2: SERVICE_NEED_MISSING \(.*locale de_DE.UTF-8/,
  );
  expect(await output(2, "holdfast cluster plan --if 'node1 dies'")).toContain(
    'db goes from node1 to node3',
  );
  expect(await loseOwner(stage)).toBe(3);
  expect(await sqlOn(stage, 'table orders', 'shop')).toBe('43');
});

it('that standby serves the rest if no better node is left, and says what is missing', async () => {
  await stage.bootAgain(1);
  await stage.daemons.whole();
  await stage.ok(1, 'holdfast standby node1');
  expect(await loseOwner(stage)).toBe(2);
  expect(await sqlOn(stage, 'table orders')).toBe('42');
  await expect
    .poll(() => output(2, 'holdfast status'), SOON)
    .toContain('the database shop needs the locale de_DE.UTF-8');
  await stage.ok(2, `cp -a /usr/lib/locale/C.utf8 ${LOCALE}`);
  await expect
    .poll(() => output(2, 'holdfast status'), SOON)
    .not.toContain('the database shop needs');
});
