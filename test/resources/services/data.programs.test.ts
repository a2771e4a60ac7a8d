/** The ways in which each real program can end up on the wrong data. `tools/contract/service.ts` has what all share. */
import { describe, expect, it, vi } from 'vitest';
import { HoldfastError } from '../../../src/lib/error.ts';
import { service as redis } from '../../../src/resources/services/redis/program.ts';
import { POSTGRESQL_BIN } from '../../tools/sandbox/needs.ts';
import {
  prepareService,
  runService,
  type ServiceRun,
  stoppedService,
} from '../support/service-run.ts';

vi.setConfig({ testTimeout: 180_000 });

const AS_POSTGRES = 'setpriv --reuid=postgres --regid=postgres --clear-groups';

async function expectServed({ act, read }: ServiceRun): Promise<void> {
  expect(await act('start')).toMatchObject({ status: 0, detail: '' });
  expect(await read()).toEqual(['first']);
}

/** Appends each line to a file of settings in turn, and expects a refusal that names the local place. */
async function expectEachLocal(service: ServiceRun, file: string, lines: readonly string[]) {
  await service.shell(`cp $data/${file} $home/settings`);
  for (const line of lines) {
    await service.shell(`printf '%s\\n' "$line" | cat $home/settings - > $data/${file}`, { line });
    await service.expectRefusal('SERVICE_DATA_LOCAL', /leads to \/(var|home)/);
  }
  await service.shell(`cat $home/settings > $data/${file}`);
}

it.each(['postgresql', 'mariadb', 'redis', 'nginx', 'samba', 'opensmtpd'])(
  '%s leaves a directory with unknown content alone',
  async (type) => {
    const { shell, expectRefusal } = await prepareService(type);
    await shell('mkdir $data; touch $data/postgresql.conf $data/my.cnf');
    await expectRefusal('SERVICE_DATA_UNSUITABLE', /has (files, but )?no /);
  },
);

it.each([
  [
    'postgresql',
    'postgresql.conf',
    'fsync = off\nsynchronous_commit = off\nwal_writer_delay = 10s',
  ],
  ['mariadb', 'my.cnf', 'innodb_flush_log_at_trx_commit = 0\ninnodb_flush_log_at_timeout = 100'],
  ['redis', 'redis.conf', 'appendonly no\nappendfsync no'],
  ['samba', 'shares.conf', '[global]\nstrict sync = no\nsync always = no'],
])('%s syncs each write, whatever %s says', async (type, file, lines) => {
  const { shell, act, write, read, disk } = await stoppedService(type);
  await shell(`echo "$lines" >> $data/${file}; sync -f $data`, { lines });
  await act('start');
  await write('second');
  disk.cutPower('lost');
  await act('kill');
  disk.remount();
  await act('start');
  expect(await read()).toEqual(['first', 'second']);
});

it.each([
  ['postgresql', 'postgresql.conf', 'work_mem = 1 = 2', 'syntax error'],
  ['postgresql', 'pg_hba.conf', 'host all all samenet scram-sha256', 'scram-sha256'],
  ['nginx', 'server.conf', 'alow all;', 'alow'],
  ['opensmtpd', 'rules.conf', 'mach from any reject', 'syntax error'],
])(
  '%s would not start again with a typo in %s, until that is fixed',
  async (type, file, line, cause) => {
    const { shell, act, complaint, records } = await runService(type);
    await shell(`echo "$line" >> $data/${file}`, { line });
    expect(await complaint()).toMatchObject({
      status: 190,
      detail: expect.stringContaining(cause),
      isRestartUnsafe: true,
    });
    await shell(`sed -i '$d' $data/${file}`);
    expect(await act('monitor')).toMatchObject({ status: 0 });
    expect(records.unsafeRestart).toBeNull();
  },
);

it('a new PostgreSQL trusts no client', async () => {
  const { shell } = await runService('postgresql');
  expect(await shell('grep -v "^#" $data/pg_hba.conf')).not.toContain('trust');
});

describe('any service', () => {
  it('removes nothing that is mounted in an old draft', async () => {
    const { shell, act } = await prepareService('redis');
    const inner = '$data.holdfast-draft/inner';
    await shell(`mkdir -p ${inner}; mount -t tmpfs none ${inner}; touch ${inner}/file`);
    await act('start');
    expect(await shell(`ls ${inner}; umount ${inner}`)).toBe('file\n');
  });

  it('is not launched if the cluster refuses its record', async () => {
    const { records, act, shell } = await prepareService('redis');
    vi.spyOn(records, 'commit').mockRejectedValue(new HoldfastError('STALE_EPOCH'));
    expect(await act('start')).toMatchObject({ code: 'STALE_EPOCH' });
    expect(await shell('ls $run')).toBe('');
  });

  it('syncs the data that it adopts before it records them', async () => {
    const { shell, act, disk } = await prepareService('redis');
    await shell('mkdir $data; echo "maxmemory 1gb" > $data/redis.conf');
    expect(await act('start')).toMatchObject({ status: 0 });
    disk.cutPower('lost');
    await act('kill');
    disk.remount();
    expect(await shell('cat $data/redis.conf')).toBe('maxmemory 1gb\n');
  });

  it('creates nothing on a mount that hides its disk', async () => {
    const { shell, act } = await prepareService('redis');
    await shell('mount -t tmpfs -o mode=755 none $home');
    try {
      expect(await act('start')).toMatchObject({ code: 'SERVICE_DATA_LOCAL' });
      expect(await shell('ls $home')).not.toContain('disk');
    } finally {
      await shell('umount -l $home');
    }
  });

  it('refuses a local mount inside its directory', async () => {
    const { shell, expectRefusal } = await stoppedService('redis');
    await shell('mkdir $data/inner; mount -t tmpfs none $data/inner');
    await expectRefusal('SERVICE_DATA_LOCAL', /a mount in/).finally(() =>
      shell('umount $data/inner'),
    );
  });

  it.each([
    ['SERVICE_ACCOUNT_UNFIT', { accounts: ['redis=977:977'] }],
    ['SERVICE_VERSION_UNFIT', { version: '99.0' }],
  ])('answers %s in the monitor, the preflight check and the start', async (code, change) => {
    const service = await runService('redis');
    service.records.change(service.type, change);
    expect(await service.complaint()).toMatchObject({ status: 190, code });
    await service.act('stop');
    expect(await service.act('preflight')).toMatchObject({ code });
    await service.expectRefusal(code);
  });

  it('is only degraded if the check of its data fails unexpectedly', async () => {
    const audit = () => Promise.reject(new TypeError('unforeseen'));
    const { complaint } = await runService('redis', {
      ...redis,
      inspect: async (site, setup) => ({ ...(await redis.inspect(site, setup)), audit }),
    });
    expect(await complaint()).toMatchObject({
      status: 190,
      detail: expect.stringContaining('unforeseen'),
    });
  });

  it('adopts data that another uid owns', async () => {
    const service = await stoppedService('redis');
    await service.shell('chown -R 977:977 $data');
    service.records.accept('redis');
    await expectServed(service);
  });

  it('warns if its mark vanishes, and records accepted data durably while it runs', async () => {
    const service = await stoppedService('redis');
    const { shell, act, records, disk } = service;
    await expectServed(service);
    await shell('rm $data/holdfast.id');
    expect(await service.complaint()).toMatchObject({
      status: 190,
      code: 'SERVICE_DATA_DIFFERENT',
    });
    records.accept('redis');
    expect(await act('monitor')).toMatchObject({ status: 0 });
    expect(records.expected('redis').kind).toBe('recorded');
    disk.cutPower('lost');
    await act('kill');
    disk.remount();
    await expectServed(service);
  });

  it('creates accepted empty data where only its mark is left', async () => {
    const { shell, act, records, expectRefusal } = await stoppedService('redis');
    await shell('find $data -mindepth 1 ! -name holdfast.id -delete');
    await expectRefusal('SERVICE_DATA_MISSING', /missing or empty/);
    records.accept('redis', { empty: true });
    expect(await act('start')).toMatchObject({ status: 0 });
  });
});

describe('PostgreSQL', () => {
  it('refuses each way to other data, and serves again when it is undone', async () => {
    const service = await stoppedService('postgresql');
    const { shell, expectRefusal } = service;
    await shell(`sed -i "1i data_directory = '$home'" $data/postgresql.conf`);
    await expectRefusal('SERVICE_DATA_LOCAL', /data_directory in .*postgresql.conf:1 /);
    await shell('sed -i 1d $data/postgresql.conf; mv $data/pg_wal $disk; ln -s $home $data/pg_wal');
    await expectRefusal('SERVICE_DATA_LOCAL', /the link pg_wal/);
    await shell('ln -sfn $disk/pg_wal $data/pg_wal; echo "16400 $home" > $data/tablespace_map');
    await expectRefusal('SERVICE_DATA_LOCAL', /tablespace_map/);
    await shell('rm $data/tablespace_map; ln -s $disk/space $data/pg_tblspc/16400');
    await expectRefusal('SERVICE_DATA_MISSING', /pg_tblspc/);
    await shell('install -dm700 -o 977 $disk/space');
    await expectRefusal('SERVICE_ACCOUNT_UNFIT', /chown/);
    await shell('chown postgres $disk/space');
    await expectRefusal('SERVICE_DATA_MISSING', /16400\/PG_/);
    await shell('chown root $disk/space; chmod 711 $disk/space; mkdir $disk/space/lost+found');
    await expectRefusal('SERVICE_DATA_MISSING', /16400\/PG_/);
    await shell(
      'rm $data/pg_tblspc/*; ln -s /var/log $data/pg_log; ln -s /etc/hosts $data/root.crt',
    );
    await shell(`cp $data/pg_hba.conf $home; chmod 644 $home/pg_hba.conf
      echo "hba_file = '$home/pg_hba.conf'" >> $data/postgresql.conf`);
    await expectServed(service);
    const warning = await service.complaint();
    expect(warning?.detail).toContain('hba_file');
    expect(warning?.isRestartUnsafe).toBe(false);
  });

  it('would start again with a line for TLS clients, although TLS is off', async () => {
    const { shell, act } = await runService('postgresql');
    await shell('echo "hostssl all all samenet scram-sha-256" >> $data/pg_hba.conf');
    expect(await act('monitor')).toMatchObject({ status: 0 });
  });

  it('is not held on a node that has lost its programs', async () => {
    const { shell, complaint } = await runService('postgresql');
    await shell('rm $run+bin');
    expect(await complaint()).toMatchObject({ code: 'COMMAND_NOT_FOUND', isRestartUnsafe: false });
  });

  it('notices another database that was copied over its own', async () => {
    const { shell, expectRefusal } = await stoppedService('postgresql');
    await shell(`install -d -o postgres $home/other; ${AS_POSTGRES} ${POSTGRESQL_BIN}/initdb -N $home/other
      cp -a $home/other/* $data`);
    await expectRefusal('SERVICE_DATA_DIFFERENT', /another instance/);
  });

  it('refuses data without settings, or of a version that is not installed', async () => {
    const { shell, expectRefusal } = await prepareService('postgresql');
    await shell('mkdir $data; echo 9.6 > $data/PG_VERSION');
    await expectRefusal('SERVICE_DATA_UNSUITABLE', /postgresql.conf/);
    await shell('touch $data/postgresql.conf');
    await expectRefusal('SERVICE_VERSION_UNFIT', /9\.6.*pg_upgrade/);
  });

  it("starts again and again behind root's link, also on a copy that root has made", async () => {
    const service = await stoppedService('postgresql');
    await service.shell('mv $data $disk/old; ln -s old $data');
    await expectServed(service);
    await service.act('stop');
    await service.shell('mkdir $disk/new; cp -r $disk/old/* $disk/new; ln -sfn new $data');
    service.records.accept('postgresql');
    await expectServed(service);
    await service.act('stop');
    await expectServed(service);
  });

  it("removes a dead node's lock, but stops a server that was started by hand gracefully", async () => {
    const service = await stoppedService('postgresql');
    // Otherwise the start is refused earlier, because that server changes the data.
    service.records.accept('postgresql');
    const control = `${AS_POSTGRES} ${POSTGRESQL_BIN}/pg_ctl -D $data -l $data/by-hand.log`;
    await service.shell(`${control} -o "-h '' -k $run -p 1" start`);
    try {
      await expectServed(service);
      expect(await service.shell('cat $data/by-hand.log')).toMatch(/database system is shut down/);
      expect(await service.act('stop')).toMatchObject({ status: 0 });
    } finally {
      await service.shell(`test ! -e $data/postmaster.pid || ${control} stop`);
    }
    service.client(`${AS_POSTGRES} sh -c 'echo $$ > ${service.data}/postmaster.pid; exec cat'`);
    await expect
      .poll(() => service.shell('cat $data/postmaster.pid'), { timeout: 30_000 })
      .not.toBe('');
    await expectServed(service);
  });
});

describe('MariaDB', () => {
  it('refuses each local place, and keeps its binary log in its directory', async () => {
    const service = await stoppedService('mariadb');
    const { shell, expectRefusal } = service;
    await shell("printf '[server]\\naria_log_dir_path=/var/tmp\\n' > $home/more.cnf");
    await expectEachLocal(service, 'my.cnf', [
      'innodb_data_home_dir = /var/tmp',
      'loose_innodb-log-group-home = "/var/tmp"',
      'innodb_undo_directory=../../../../../../../../var/tmp',
      'innodb_data_file_path=ibdata1:12M;/var/tmp/ibdata2:12M',
      `!include ${service.home}/more.cnf`,
    ]);
    await shell('ln -s $home $data/archive');
    await expectRefusal('SERVICE_DATA_LOCAL', /archive/);
    await shell(`rm $data/archive; install -d -o mysql $home/logs; ln -s /etc/hosts $data/ca.pem
      printf '%s\\n' log_bin=$home/logs/bin log_bin_index=$home/logs/index >> $data/my.cnf
      printf '%s\\n' relay_log=$home/logs/relay datadir=$home/logs >> $data/my.cnf`);
    await expectServed(service);
    expect(await shell('ls $home/logs')).toBe('');
    expect(await shell('ls $data')).toContain('mariadb-bin.000001');
  });

  it('notices that its data were replaced beside its mark', async () => {
    const { shell, expectRefusal } = await stoppedService('mariadb');
    await shell('mv $data/mysql $disk; cp -a $disk/mysql $data');
    await expectRefusal('SERVICE_DATA_DIFFERENT');
  });

  it('refuses data without settings, of a newer version, or of MySQL', async () => {
    const { shell, expectRefusal } = await prepareService('mariadb');
    await shell('mkdir -p $data/mysql');
    await expectRefusal('SERVICE_DATA_UNSUITABLE', /my.cnf/);
    await shell('touch $data/my.cnf; echo 99.1.2-MariaDB > $data/mariadb_upgrade_info');
    await expectRefusal('SERVICE_VERSION_UNFIT', /99\.1/);
    await shell('touch $data/mysql.ibd');
    await expectRefusal('SERVICE_DATA_UNSUITABLE', /use the type mysql/);
  });
});

describe('Redis', () => {
  it('refuses whatever it would ignore', async () => {
    const { shell, expectRefusal, records } = await prepareService('redis');
    await shell('mkdir -p $data/conf.d; touch $data/redis.conf $data/keys');
    await expectRefusal('SERVICE_DATA_UNSUITABLE', /would ignore .*keys/);
    await shell(`echo "include $data/conf.d/*.conf" > $data/redis.conf
      echo 'DBFILENAME "keys"' > $data/conf.d/names.conf`);
    await expectRefusal('SERVICE_DATA_UNSUITABLE', /keys: .*another backup/);
    await shell('touch $data/appendonly.aof');
    await expectRefusal('SERVICE_DATA_UNSUITABLE', /has both/);
    await shell(
      'cd $data; rm keys; mkdir appendonlydir; touch appendonlydir/appendonly.aof.manifest',
    );
    await expectRefusal('SERVICE_DATA_UNSUITABLE', /both appendonly.aof and appendonlydir/);
    await shell('rm -r $data/append*; touch $home/keys; echo "dir $home" >> $data/redis.conf');
    await expectRefusal('SERVICE_DATA_UNSUITABLE', /remove the line "dir"/);
    await shell('rm $home/keys');
    records.accept('redis');
    await expectRefusal('SERVICE_DATA_MISSING', /only settings/);
  });

  it('does not start empty because its log has got another name', async () => {
    const { shell, expectRefusal } = await stoppedService('redis');
    await shell('echo appenddirname other >> $data/redis.conf');
    await expectRefusal('SERVICE_DATA_MISSING', /other/);
  });

  it('keeps each snapshot that was copied in, and warns that it was not loaded', async () => {
    const service = await stoppedService('redis');
    for (const name of ['one', 'two']) {
      await service.shell(`printf 'REDIS0010\\372\\5ctime\\302AAAA${name}' > $data/dump.rdb`);
      await expectServed(service);
      expect((await service.complaint())?.detail).toContain('dump.rdb.not-loaded');
      await service.act('stop');
    }
    await expectServed(service);
    expect(await service.shell('tail -qc3 $data/dump.rdb.not-loaded*')).toBe('twoone');
  });

  it("converts root's copy of a snapshot, also after a power loss at the end of that", async () => {
    const service = await stoppedService('redis');
    const { shell, act, records, disk } = service;
    await shell(`cd $data; mv dump.rdb $home; rm -r appendonlydir holdfast.id
      install -m400 $home/dump.rdb .; sync -f .`);
    records.accept('redis', { empty: true });
    const configure = vi.spyOn(redis, 'configure').mockImplementationOnce(async () => {
      disk.cutPower('committed');
    });
    await act('start').finally(() => configure.mockRestore());
    await act('kill');
    disk.remount();
    await expectServed(service);
    expect(await act('monitor')).toMatchObject({ status: 0 });
    await service.write('second');
    await act('stop');
    await shell('cmp $home/dump.rdb $data/dump.rdb.converted');
  });

  it('records a newer version before that version writes', async () => {
    const service = await stoppedService('redis');
    const current = service.records.expected('redis');
    service.records.change(service.type, { version: '5.0' });
    await expectServed(service);
    expect(service.records.expected('redis')).toEqual({ ...current, stamp: expect.anything() });
  });

  it('warns if a client turns its log off, or changes its directory', async () => {
    const { shell, act, complaint, records } = await prepareService('redis');
    await shell('mkdir $data; echo enable-protected-configs yes > $data/redis.conf');
    await act('start');
    await shell('redis-cli -s $run/socket config set dir $home');
    expect((await complaint()).detail).toContain('CONFIG SET dir');
    await shell('redis-cli -s $run/socket config set appendonly no');
    const check = () => act('monitor').then(() => records.unsafeRestart);
    await expect.poll(check, { timeout: 30_000 }).toContain('appendonly yes');
  });
});

it('nginx refuses local uploads, warns of local pages, and allows the pages of a package', async () => {
  const service = await stoppedService('nginx');
  await service.shell('echo "dav_methods PUT;" > $data/dav.conf');
  await expectEachLocal(service, 'server.conf', [
    'location /a/ { alias "/var/tmp/"; dav_methods PUT; }',
    'location /a/ { location /a/b/ { dav_methods PUT; } root /var/tmp/$host; } # }',
    `location /a/ { root /var/tmp; include ${service.data}/dav*.conf; }`,
  ]);
  await service.shell(
    `echo 'location /a/ { root html; } location /b/ { root /var/tmp; }' > $data/server.conf`,
  );
  await expectServed(service);
  expect((await service.complaint())?.detail).toContain('leads to /var/tmp');
});

it('Samba refuses local accounts and writable shares, and warns of a read-only one', async () => {
  const service = await stoppedService('samba');
  await expectEachLocal(service, 'shares.conf', [
    '[a]\ndirectory = /var/tmp/%U\nwritable = yes',
    '[a]\npath = /var/tmp\nwrite list = root',
    '[homes]\nread only = no',
    '[global]\npassdb backend = tdbsam:/var/lib/passdb.tdb',
  ]);
  await service.shell("printf '[a]\\npath = /var/tmp\\n' >> $data/shares.conf");
  await expectServed(service);
  expect((await service.complaint())?.detail).toContain('the share [a]');
});

it('OpenSMTPD refuses to deliver to a local disk', async () => {
  const service = await stoppedService('opensmtpd');
  await service.shell('echo "action other mbox" > $data/more.conf');
  await expectEachLocal(service, 'rules.conf', [
    'action "other" maildir junk',
    'boxes = "/var/tmp/%{user.username}"\naction "other" \\\n maildir $boxes',
    `include "${service.data}/more.conf"`,
  ]);
});
