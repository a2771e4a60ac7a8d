/** A real PostgreSQL with `role: read-replica`, which streams from a primary outside the group. */
import { expect, it, onTestFinished, vi } from 'vitest';
import { LONGEST_DETAIL } from '../../../src/daemon/owner/resource-report.ts';
import { prepareService, runService } from '../support/service-run.ts';

vi.setConfig({ testTimeout: 180_000 });

const SOON = { timeout: 60_000, interval: 300 };
const WELL = { status: 0, detail: '' };
const AS_POSTGRES = 'setpriv --reuid=postgres --regid=postgres --init-groups';
const SQL = `${AS_POSTGRES} $run+bin/psql -XAtq -h $run -c "$sql"`;
const ROLE = { role: 'read-replica', port: 5433 };

const behind = (cause: RegExp) => ({
  status: 190,
  code: 'SERVICE_REPLICA_BEHIND',
  detail: expect.stringMatching(cause),
});

async function copied(parameters: object, options = '-R -C -S reports') {
  const primary = await runService('postgresql');
  const onPrimary = (sql: string) => primary.shell(SQL, { sql });
  await onPrimary(
    "create user reports replication password 'example'; create table words (word text)",
  );
  await primary.shell(
    "echo 'host replication reports 127.0.0.0/8 scram-sha-256' >> $data/pg_hba.conf",
  );
  await primary.act('reload');
  const replica = await prepareService('postgresql', { parameters: { ...parameters } });
  await replica.shell(`install -dm700 -o postgres $data; ${AS_POSTGRES} ${primary.run}+bin/pg_basebackup \\
    -d "host=$ip port=5432 user=reports password=example" -c fast ${options} -D $data`);
  const onReplica = (sql: string) => replica.shell(SQL, { sql });
  const health = async () => {
    const outcome = await replica.act('monitor');
    expect(outcome.detail).not.toContain('pg_promote');
    expect(outcome.detail.length).toBeLessThanOrEqual(LONGEST_DETAIL);
    return outcome;
  };
  const streams = async () => {
    const count = () =>
      onPrimary("select count(*) from pg_stat_replication where state = 'streaming'");
    await expect.poll(count, SOON).toBe('1\n');
    await expect.poll(health, SOON).toMatchObject(WELL);
  };
  return { primary, replica, onPrimary, onReplica, health, streams };
}

it.each(['off', 'on'])(
  'a broken stream has its cause, with logging_collector %s',
  async (collector) => {
    const { primary, replica, onPrimary, health, streams } = await copied(ROLE);
    await replica.shell(`printf '%s\\n' logging_collector=${collector} hot_standby=off \\
    wal_retrieve_retry_interval=300 "synchronous_standby_names='*'" >> $data/postgresql.conf`);
    expect(await replica.act('start')).toMatchObject(WELL);
    await streams();
    const password = (text: string) => onPrimary(`alter user reports password '${text}'`);
    await password('other');
    await onPrimary('select pg_terminate_backend(pid) from pg_stat_replication');
    await expect.poll(health, SOON).toMatchObject(behind(/password/));
    await onPrimary("select pg_drop_replication_slot('reports')");
    await password('example');
    await expect.poll(health, SOON).toMatchObject(behind(/slot/));
    await onPrimary("select pg_create_physical_replication_slot('reports')");
    await streams();
    await primary.act('stop');
    await replica.act('stop');
    expect(await replica.act('start')).toMatchObject(WELL);
    await expect.poll(health, SOON).toMatchObject(behind(/refuses the connection/));
    expect(replica.records.unsafeRestart).toBeNull();
    await primary.act('start');
    await streams();
  },
);

it('a lag, a pause and a promotion are reported', async () => {
  const { replica, onPrimary, onReplica, health, streams } = await copied({
    ...ROLE,
    'max-lag': '1s',
  });
  await replica.shell('echo max_standby_streaming_delay=-1 >> $data/postgresql.conf');
  await replica.act('start');
  await streams();
  const report = onReplica('select pg_sleep(100), count(*) from words').catch(() => {});
  onTestFinished(async () => void (await report));
  const readers = "from pg_locks where relation = 'words'::regclass";
  await expect.poll(() => onReplica(`select count(*) ${readers}`), SOON).toBe('1\n');
  await onPrimary('truncate words');
  await expect.poll(health, SOON).toMatchObject(behind(/lags.*a query holds/));
  await onReplica(`select pg_terminate_backend(pid) ${readers} and granted`);
  await streams();
  await onReplica('select pg_wal_replay_pause()');
  expect(await health()).toMatchObject(behind(/paused/));
  await onReplica('select pg_wal_replay_resume(), pg_promote()');
  const promoted = { status: 190, code: 'SERVICE_REPLICA_PROMOTED' };
  expect(await health()).toMatchObject(promoted);
  await replica.act('stop');
  expect(await replica.act('start')).toMatchObject(WELL);
  expect(await health()).toMatchObject(promoted);
});

it('an undeclared replica is told about the role, which needs no restart', async () => {
  const { replica, health } = await copied({ port: ROLE.port });
  await replica.act('start');
  expect((await health()).detail).toContain('`role: read-replica`');
  const parameters = { ...replica.definition.parameters, ...ROLE };
  await expect.poll(() => replica.act('monitor', { parameters }), SOON).toMatchObject(WELL);
});

it('the first start makes no primary out of an empty directory or a plain copy', async () => {
  const empty = await prepareService('postgresql', { parameters: { ...ROLE, port: 5434 } });
  await empty.expectRefusal('SERVICE_DATA_UNSUITABLE', 'begins as a copy');
  const { replica } = await copied(ROLE, '');
  await replica.expectRefusal('SERVICE_DATA_UNSUITABLE', 'no standby.signal');
});
