/** Settings that a user brings to MariaDB, with the real program. */
import { expect, it, vi } from 'vitest';
import { COLLECT_SETTINGS } from '../../tools/contract/services/mariadb.ts';
import { expectOnlyWarnings, runService, stoppedService } from '../support/service-run.ts';

vi.setConfig({ testTimeout: 180_000 });

const CLIENT = 'mariadb --no-defaults -N -h $ip -uclient -psecret shop';
const WELL = { status: 0, detail: '' };
const TABLES = ['plain', 'parts', 'isam', 'aria'];
/** Each kind of table that can lie outside the data directory, in `$place`. */
const CREATE_REMOTE_TABLES = `install -d -o mysql $place; ${CLIENT} -e "
  create table plain (n int) data directory '$place';
  create table parts (n int) partition by hash (n) (partition one data directory '$place');
  create table isam (n int) engine myisam data directory '$place' index directory '$place';
  create table aria (n int) engine aria data directory '$place'"`;

it('a server with skip-networking starts, and is degraded', async () => {
  const { shell, act } = await stoppedService('mariadb');
  await shell('echo skip-networking >> $data/my.cnf');
  expect(await act('start')).toMatchObject({ status: expect.toBeOneOf([0, 190]) });
  expect(await act('monitor')).toMatchObject({
    status: 190,
    detail: expect.stringContaining('skip-networking'),
  });
});

it.each([
  ['a new database', 'true'],
  ['a migrated database', COLLECT_SETTINGS],
])('a client of %s cannot put a table on a local disk', async (_name, writeSettings) => {
  const { shell, act } = await stoppedService('mariadb');
  await shell(writeSettings);
  await act('start');
  expect(await shell(`place=$home/space; ${CREATE_REMOTE_TABLES}; find $place -type f`)).toBe('');
  await act('stop');
  expect(await act('start')).toMatchObject(WELL);
});

it('a local table is reported and refused if an administrator allows symbolic links', async () => {
  const { shell, act, complaint, expectRefusal } = await stoppedService('mariadb');
  await shell('sed -i /^skip-symbolic-links/d $data/my.cnf');
  await act('start');
  await shell(`install -d -o mysql $home/space
    ${CLIENT} -e "create table fast (word text) data directory '$home/space'"`);
  expect(await complaint()).toMatchObject({
    status: 190,
    code: 'SERVICE_DATA_LOCAL',
    isRestartUnsafe: true,
  });
  await act('stop');
  await expectRefusal('SERVICE_DATA_LOCAL', 'DATA DIRECTORY');
});

it('tables elsewhere on the shared disk keep their rows with skip-symbolic-links', async () => {
  const { shell, act } = await stoppedService('mariadb');
  const onEach = (sql: string) =>
    shell(`for table in ${TABLES.join(' ')}; do ${CLIENT} -e "${sql}"; done`);
  await shell('sed -i /^skip-symbolic-links/d $data/my.cnf');
  await act('start');
  await shell(`place=$disk/space; ${CREATE_REMOTE_TABLES}`);
  await onEach('insert into $table values (1)');
  await act('stop');
  await shell('echo skip-symbolic-links >> $data/my.cnf');
  expect(await act('start')).toMatchObject(WELL);
  await onEach('insert into $table values (2); alter table $table force');
  expect(await onEach('select sum(n) from $table')).toBe('3\n'.repeat(TABLES.length));
});

it('the migration guide keeps values with special characters', async () => {
  const { shell } = await runService('mariadb');
  const settings = ['[mariadbd]', 'a="pa#ss"', `b='say "#" = 1'`, 'c=x\\\\by', 'd=', 'e'];
  const print = (file: string) => `command my_print_defaults --defaults-file=${file} --mysqld`;
  await shell(
    `printf '%s\\n' "$settings" > $home/old.cnf
    my_print_defaults() { ${print('$home/old.cnf')}; }
    ${COLLECT_SETTINGS}`,
    { settings: settings.join('\n') },
  );
  const before = await shell(print('$home/old.cnf'));
  expect(before).toContain('--a=pa#ss\n');
  expect(await shell(print('$data/my.cnf'))).toBe(`--skip-symbolic-links\n${before}`);
});

it('keys and settings on a local disk give a warning, and do not prevent a start', async () => {
  const service = await stoppedService('mariadb');
  await service.shell(`mkdir $home/local $data/conf.d; cd $home/local; touch own.cnf keys password
    echo "!includedir $data/conf.d" >> $data/my.cnf
    echo loose-file-key-management-filekey=/local/is/a/password >> $data/my.cnf`);
  await expectOnlyWarnings(service, 'my.cnf', [
    `printf 'loose_file_key_management_filename=%s\\nloose-file-key-management=ON\\n' $home/local/keys >> $data/my.cnf`,
    'echo loose-file-key-management-filekey=FILE:$home/local/password >> $data/my.cnf',
    'echo "!include $home/local/own.cnf" >> $data/my.cnf',
    'echo "!includedir $home/local" > $data/conf.d/nested.cnf',
    'ln -s $home/local/own.cnf $data/conf.d',
  ]);
});

it('keeps its temporary tables where the start of another server cannot delete them', async () => {
  const { shell, act } = await stoppedService('mariadb');
  const SHOW_TEMPORARY_TABLE = `${CLIENT} -e "create temporary table t (n int) engine aria;
    system find $disk /var/cache/holdfast.$(basename $home) -name '#sql*.MAI' -printf %h"`;
  expect(await act('start')).toMatchObject(WELL);
  expect(await shell(SHOW_TEMPORARY_TABLE)).toMatch(/^\/var\/cache\/.*\/mariadb$/);

  await act('stop');
  await shell('install -d -o mysql $disk/own; echo tmpdir=$disk/own >> $data/my.cnf');
  expect(await act('start')).toMatchObject(WELL);
  expect(await shell(SHOW_TEMPORARY_TABLE)).toMatch(/disk\/own$/);
});
