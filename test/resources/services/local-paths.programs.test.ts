/** The local paths in the settings of real servers: what a standby needs, and what a failover would leave behind. */
import { expect, it, onTestFinished, vi } from 'vitest';
import { MARIADB } from '../../../src/resources/services/mariadb/dialect.ts';
import { service as mariadb } from '../../../src/resources/services/mariadb/program.ts';
import { familyService } from '../../../src/resources/services/mysql-family/family.ts';
import { readRemarks } from '../../../src/resources/services/remarks.ts';
import { restartAfter, serving, start } from '../../tools/contract/service-steps.ts';
import { runService, stoppedService } from '../support/service-run.ts';
import { localNeedsOf, warningAfter } from './local-paths.ts';

vi.setConfig({ testTimeout: 180_000 });

const WELL = { status: 0, detail: '' };

it("a standby needs PostgreSQL's log_directory, and the right to write there", async () => {
  const service = await serving('postgresql');
  await restartAfter(
    service,
    `install -d -o postgres $home/logs
    printf "logging_collector = on\\nlog_directory = '$home/logs'\\n" >> $data/postgresql.conf`,
  );
  expect(await service.act('monitor')).toMatchObject(WELL);
  expect(await readRemarks(service.group, 'postgresql')).toEqual([]);
  const need = 'SERVICE_NEED_MISSING: the setting log_directory needs the directory /logs, which';
  expect(await warningAfter(service, 'rm $home/logs/*')).toBe('');
  expect(await warningAfter(service, 'chown root $home/logs')).toBe(
    `${need} the service's user may not write to on this node`,
  );
  expect(await warningAfter(service, 'rmdir $home/logs')).toBe(`${need} this node lacks`);
});

it('a command, an unknown setting and a link name needs, but a setting that is off does not', async () => {
  const service = await serving('postgresql');
  await restartAfter(
    service,
    `cd $home; install -d -o postgres archive out unused; touch words-1 settings; ln -s words-1 words
    printf '#!/bin/sh\\ncp "$@"\\n' > copy; chmod 755 copy; ln -s $home/settings $data/extra
    cat >> $data/postgresql.conf <<END
archive_mode = on
archive_command = '$home/copy %p $home/archive/%f 2>> $home/out/errors'
shop.dictionaries = 'en=$home/words,de=$home/nowhere/words'
log_directory = '$home/unused'
restore_command = 'cp $home/unused/%f %p'
END`,
  );
  await service.shell(`cd /; su postgres -c "$run+bin/psql -h $run -c 'select pg_switch_wal()'"
    until [ -n "$(ls $home/archive)" ]; do sleep 0.1; done; touch $data`);
  expect(await service.act('monitor')).toMatchObject(WELL);
  expect(localNeedsOf(service)).toEqual([
    'directory /archive rwx: the setting archive_command',
    'directory /out rwx: the setting archive_command',
    'file /copy rx: the setting archive_command',
    'file /settings r: the link extra',
    'file /words r: the setting shop.dictionaries',
  ]);
  expect(await readRemarks(service.group, 'postgresql')).toEqual([
    expect.stringMatching(/archive_command keeps files in .*archive on this node alone/),
  ]);
  expect(await warningAfter(service, 'chmod 644 $home/copy')).toMatch(/file \/copy.*may not use/);
});

it('an owner that lacks the directory of an earlier owner says so, and keeps the need', async () => {
  const service = await serving('postgresql');
  await restartAfter(
    service,
    `mkdir $home/words; echo "shop.words = '$home/words/%s'" >> $data/postgresql.conf`,
  );
  expect(await service.act('monitor')).toMatchObject(WELL);
  await restartAfter(service, 'rmdir $home/words');
  expect(await service.act('monitor')).toMatchObject({ code: 'SERVICE_NEED_MISSING' });
  expect(localNeedsOf(service)).toEqual(['directory /words rx: the setting shop.words']);
});

it("a file counts that only another group of the service's user may read", async () => {
  const service = await serving('postgresql');
  await restartAfter(
    service,
    `install -d -m710 -g ssl-cert $home/private; touch $home/private/key
    echo "shop.key = '$home/private/key'" >> $data/postgresql.conf`,
  );
  await service.act('monitor');
  expect(await warningAfter(service, 'true')).toBe('');
  expect(await warningAfter(service, 'chgrp root $home/private')).toContain('/private/key');
});

it('MariaDB needs the directory of a file that it writes, and one in /run', async () => {
  const service = await stoppedService('mariadb');
  const inRun = `/run/${service.group}`;
  onTestFinished(async () => void (await service.shell(`rm -rf ${inRun}`)));
  await service.shell(`install -d -o mysql $home/audit $home/unused ${inRun}
    printf '%s\\n' plugin-load-add=server_audit server_audit_logging=on server_audit_file_path=$home/audit/trail \\
      slow_query_log=on slow_query_log_file=$home/unused/slow \\
      log_error=$home/unused/error tmpdir=${inRun} >> $data/my.cnf`);
  await start(service);
  expect(await service.act('monitor')).toMatchObject(WELL);
  expect(await service.shell('ls $home/unused')).toBe('');
  expect(localNeedsOf(service)).toEqual([
    'directory /audit rwx: the setting server-audit-file-path',
  ]);
  expect(await warningAfter(service, `rmdir ${inRun}`)).toContain(
    `tmpdir needs the directory ${inRun}`,
  );
});

it("MariaDB's binlog-directory must move with the group", async () => {
  const { shell, act, expectRefusal } = await stoppedService('mariadb');
  await shell('echo loose-binlog-directory=$home >> $data/my.cnf');
  await expectRefusal('SERVICE_DATA_LOCAL', 'binlog-directory');
  await shell('echo loose-binlog-directory=$disk >> $data/my.cnf');
  expect(await act('start')).toMatchObject(WELL);
});

it('a log for recoveries at a local path is reported, although Holdfast does not know its option', async () => {
  const { inspect } = familyService({ ...MARIADB, dataOptions: [] }, 'mariadb');
  const service = await runService('mariadb', { ...mariadb, inspect });
  await service.act('stop');
  await service.shell(`install -d -o mysql $home/redo; mv $data/ib_logfile0 $home/redo
    echo innodb_log_group_home_dir=$home/redo >> $data/my.cnf`);
  await service.act('start');
  expect(await service.complaint()).toMatchObject({
    code: 'SERVICE_DATA_LOCAL',
    detail: expect.stringMatching(/innodb-log-group-home-dir.*redo\/ib_logfile0.*a recovery/),
  });
});

it('Redis needs no path that it never opens, and no password is recorded', async () => {
  const service = await stoppedService('redis');
  await service.shell(`install -d -o redis $home/logs
    printf '%s\\n' "logfile $home/logs/redis.log" "pidfile $home/logs/pid" 'masterauth /se/cret' >> $data/redis.conf`);
  await service.act('start');
  await service.act('monitor');
  expect(await warningAfter(service, 'rmdir $home/logs')).toBe('');
  expect(JSON.stringify(service.records.expected('redis'))).not.toContain('cret');
  expect(await service.act('start')).toMatchObject(WELL);
});

it.each([
  ['dir', 'dir $home/old'],
  ['logfile', 'logfile $home/old/out\\ninclude $data/empty.conf'],
])('Redis needs its old %s, although Holdfast overrides it', async (name, lines) => {
  const service = await stoppedService('redis');
  await service.shell(`install -d -o redis $home/old; touch $data/empty.conf
    printf "${lines}\\n" >> $data/redis.conf`);
  await start(service);
  expect(await service.act('monitor')).toMatchObject(WELL);
  expect(await warningAfter(service, 'rm -r $home/old')).toContain(
    `the setting ${name} needs the directory /old`,
  );
  expect(await service.act('start')).toMatchObject({ code: 'APPLICATION_EXITED' });
});

it('nginx needs the directory of its log, and not the directory that it creates', async () => {
  const service = await serving('nginx');
  await restartAfter(
    service,
    `mkdir $home/logs $home/spool
    echo "access_log $home/logs/access; proxy_temp_path $home/spool/proxy;" >> $data/server.conf`,
  );
  expect(await service.act('monitor')).toMatchObject(WELL);
  expect(await warningAfter(service, 'rm -r $home/logs/* $home/spool/*')).toBe('');
  expect(await warningAfter(service, 'rmdir $home/logs')).toContain(
    'access_log needs the directory',
  );
});
