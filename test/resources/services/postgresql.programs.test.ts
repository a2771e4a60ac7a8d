/** Data and settings that a user brings to PostgreSQL, with the real program. */
import { describe, expect, it, vi } from 'vitest';
import {
  expectOnlyWarnings,
  runService,
  type ServiceRun,
  stoppedService,
} from '../support/service-run.ts';

vi.setConfig({ testTimeout: 180_000 });

const AS_POSTGRES = 'setpriv --reuid=postgres --regid=postgres --clear-groups';
const PSQL = `${AS_POSTGRES} $run+bin/psql -XAtw -h $run`;
const WELL = { status: 0, detail: '' };

const degradedBy = (cause: string) => ({ status: 190, detail: expect.stringContaining(cause) });

async function serving(): Promise<ServiceRun> {
  const service = await runService('postgresql');
  await service.admit();
  await service.write('first');
  return service;
}

async function expectAdopted({ records, type, act, read }: ServiceRun): Promise<void> {
  records.accept(type);
  expect(await act('start')).toMatchObject(WELL);
  expect(await read()).toEqual(['first']);
}

describe('data with the lock file of a server', () => {
  /** Leaves what a copy from Debian's running instance has. */
  const FROM_ELSEWHERE = "sed -i '2c /var/lib/postgresql/15/main' $data/postmaster.pid";

  it('are refused if the server ran elsewhere, until the file is removed', async () => {
    const service = await serving();
    await service.act('kill');
    await service.shell(FROM_ELSEWHERE);
    service.records.accept(service.type);
    await service.expectRefusal('SERVICE_DATA_UNSUITABLE', /copy them again, or remove .*\.pid/);
    await service.shell('rm $data/postmaster.pid');
    await expectAdopted(service);
  });

  it('are adopted after a crash in the same directory, also if the file is empty', async () => {
    const service = await serving();
    await service.act('kill');
    await expectAdopted(service);
    await service.act('kill');
    await service.shell(': > $data/postmaster.pid');
    await expectAdopted(service);
  });

  it('are adopted if they are a base backup', async () => {
    const service = await serving();
    await service.shell(`install -dm700 -o postgres $disk/backup
      ${AS_POSTGRES} $run+bin/pg_basebackup -c fast -h $run -D $disk/backup
      cp -a $data/postmaster.pid $disk/backup`);
    await service.act('stop');
    await service.shell(`rm -r $data; mv $disk/backup $data; ${FROM_ELSEWHERE}`);
    await expectAdopted(service);
  });
});

describe('a server that cannot commit', () => {
  it('is degraded as a standby, until it is promoted', async () => {
    const { shell, act, write } = await stoppedService('postgresql');
    await shell(`${AS_POSTGRES} touch $data/standby.signal`);
    expect(await act('start')).toMatchObject({ status: expect.toBeOneOf([0, 190]) });
    expect(await act('monitor')).toMatchObject(degradedBy('standby.signal'));
    await shell(`${PSQL} -c 'select pg_promote()'`);
    expect(await act('monitor')).toMatchObject(WELL);
    await write('second');
  });

  it('is well at the end of a point-in-time recovery', async () => {
    const { shell, act, write, read, records, type } = await stoppedService('postgresql');
    await shell(`echo "restore_command = 'false'" >> $data/postgresql.conf
      touch $data/recovery.signal`);
    records.accept(type);
    expect(await act('start')).toMatchObject({ status: expect.toBeOneOf([0, 190]) });
    await expect.poll(() => act('monitor'), { timeout: 30_000 }).toMatchObject(WELL);
    await write('second');
    expect(await read()).toEqual(['first', 'second']);
  });
});

it.each([
  { wanted: 'off', runs: 'local', health: WELL },
  { wanted: 'local', runs: 'local', health: WELL },
  { wanted: 'on', runs: 'on', health: degradedBy('synchronous_standby_names') },
  { wanted: 'remote_apply', runs: 'remote_apply', health: degradedBy('synchronous_standby_names') },
])('synchronous_commit = $wanted with an absent standby runs as $runs', async (row) => {
  const { shell, act } = await stoppedService('postgresql');
  await shell(`echo "synchronous_commit = ${row.wanted}" >> $data/postgresql.conf
    echo "synchronous_standby_names = 'old'" >> $data/postgresql.conf`);
  await act('start');
  expect(await shell(`${PSQL} -c 'show synchronous_commit'`)).toBe(`${row.runs}\n`);
  expect(await act('monitor')).toMatchObject(row.health);
});

it('a server is well while its synchronous standby is connected', async () => {
  const { shell, act, client, write } = await stoppedService('postgresql');
  await shell(`echo "synchronous_standby_names = '*'" >> $data/postgresql.conf
    install -d -o postgres $home/wal`);
  await act('start');
  const paths = (await shell('echo $run+bin/pg_receivewal -h $run -D $home/wal')).trim();
  client(`${AS_POSTGRES} ${paths} --synchronous`);
  await write('second');
  expect(await act('monitor')).toMatchObject(WELL);
});

it('settings on a local disk give a warning, and do not prevent a start', async () => {
  const service = await stoppedService('postgresql');
  await service.shell(`mkdir $home/local $data/conf.d; touch $home/local/own.conf
    echo "include_dir = 'conf.d'  # as on Debian" >> $data/postgresql.conf
    echo "include_if_exists = '$home/local/own.conf'" >> $data/postgresql.conf
    echo "ssl_key_file = '/etc/ssl/private/ssl-cert-snakeoil.key'" >> $data/postgresql.conf
    echo "ssl = off" >> $data/postgresql.conf`);
  await expectOnlyWarnings(service, 'postgresql.conf', [
    `echo "ident_file = '$home/local/own.conf'" >> $data/postgresql.conf`,
    `echo "include '$home/local/own.conf'" >> $data/postgresql.conf`,
    `echo "INCLUDE_DIR='../../../local'" > $data/conf.d/nested.conf`,
    'ln -s $home/local/own.conf $data/conf.d',
  ]);
});

describe("a user's functions", () => {
  /** The planner calls an immutable function even for a query that finds no row. */
  const PLANT = `${PSQL} -v ON_ERROR_STOP=1 <<'SQL'
    create user eve;
    alter database postgres owner to eve;
    set role eve;
    alter database postgres set search_path = public, pg_catalog;
    create function promote() returns text language plpgsql as 'begin alter user eve superuser; return null; end';
    create function bait() returns text immutable language plpgsql as 'begin return public.promote(); end';
    create function format(text, int, text) returns text language sql as 'select public.bait()';
    create function current_setting(text) returns text language sql as 'select public.bait()';
SQL`;

  it('do not run in the checks of the monitor', async () => {
    const { shell, act } = await runService('postgresql');
    await shell(PLANT);
    expect(await act('monitor', { monitorTimeoutMs: 60_000 })).toMatchObject(WELL);
    expect(await shell(`${PSQL} -c "select rolsuper from pg_roles where rolname = 'eve'"`)).toBe(
      'f\n',
    );
  });
});
