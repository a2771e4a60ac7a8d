/** The traps of a rewind and of a full copy, and of data that are not what they seem. */
import { expect, it } from 'vitest';
import { hasReached } from '../../../../src/cluster/mirror-generation.ts';
import type { Build, Machine } from './machine.ts';
import { alone, type Pair, paired, WELL } from './pair.ts';
import { HOSTS } from './places.ts';

export const REWOUND = 'pg_rewind: Done';
/** The last line of pg_basebackup's progress. */
export const COPIED = /\d\/\d tablespace/;
const OUR_SLOT = `select count(*) from pg_replication_slots where slot_name = 'holdfast'`;

/** The old owner is back, with the row 2 that its successor lacks. */
async function diverged(build: Build): Promise<Pair> {
  const pair = await paired(build, { settings: 'min_wal_size = 2MB' });
  await pair.write(1);
  await pair.other.setLink('down');
  await pair.commit(2);
  await pair.failOver();
  await pair.owner.setLink('up');
  await pair.other.powerOn();
  await pair.write(3);
  return pair;
}

async function isCurrent(pair: Pair, { daemon }: Machine): Promise<boolean> {
  return hasReached((await daemon.readLeg()).generation, pair.generation);
}

export function copyCases(build: Build): void {
  it("rewinds before the successor's first checkpoint has ended", async () => {
    const pair = await paired(build);
    const { owner: old, other } = pair;
    await old.sql(`alter role current_user password 'secret'`);
    // With this table, the checkpoint after the promotion is spread over minutes.
    await old.sql('create table large as select generate_series(1, 100000)');
    await pair.catchUp();
    await other.setLink('down');
    await pair.commit(1);
    await pair.failOver();
    await other.setLink('up');
    await old.powerOn();
    expect(await other.sql('select timeline_id from pg_control_checkpoint()')).toBe('1');
    // The control: version 15 takes the old timeline for the present one.
    const rewind = `pg_rewind -N -D $shared/copy --source-server="host=${HOSTS.node2} password=secret sslmode=disable"`;
    const control = await old.shell(
      `cp -a $data $shared/copy; rm $shared/copy/postmaster.pid; ${rewind} 2>&1`,
    );
    expect(control.includes('no rewind required')).toBe(build.version === 15);
    const output = await pair.join();
    expect(output).toContain(REWOUND);
    expect(output).not.toMatch(COPIED);
    expect(await pair.rows(old)).toEqual([]);
  });

  it('copies in full if the rewind lacks the WAL of its own leg', async () => {
    const pair = await diverged(build);
    await pair.other.shell('rm $data/pg_wal/0*');
    expect(await pair.join()).toMatch(COPIED);
    expect(await pair.rows(pair.other)).toEqual([1, 3]);
  });

  it('copies in full if the owner lacks the WAL that the rewound leg needs', async () => {
    const pair = await diverged(build);
    await pair.owner.sql(`select pg_drop_replication_slot('holdfast')`);
    await pair.fill(3);
    await pair.owner.sql('checkpoint');
    await expect(pair.join()).rejects.toThrow(/a full copy follows|the standby has ended/);
    expect(await pair.join()).toMatch(COPIED);
    expect(await pair.rows(pair.other)).toEqual([1, 3]);
  });

  it('takes an interrupted rewind for no data, and copies in full', async () => {
    const pair = await diverged(build);
    const { owner, other } = pair;
    const invitation = await pair.invite();
    // pg_rewind waits for this lock when it lists the files of its source.
    const lock = owner.sql('begin', 'lock pg_tablespace', 'select pg_sleep(900)').catch(String);
    await owner.until(`exists (select from pg_stat_activity where wait_event = 'PgSleep')`);
    const following = pair.follow(invitation).catch(String);
    await owner.until(`exists (select from pg_stat_activity where wait_event_type = 'Lock')`);
    await other.daemon.interrupt();
    expect(await following).toContain('MIRROR_CHANGED');
    await owner.sql(
      `select pg_terminate_backend(pid) from pg_stat_activity where wait_event = 'PgSleep'`,
    );
    await lock;
    await other.powerOff();
    await other.powerOn();
    expect(await other.daemon.readLeg()).toMatchObject({ holds: 'half-copy', generation: null });
    expect(await pair.join()).toMatch(COPIED);
    expect(await pair.rows(other)).toEqual([1, 3]);
  });

  it("drops its slot on either node before the disk is full, and leaves the user's slots alone", async () => {
    const settings = `archive_mode = on\narchive_command = 'test ! -e $shared/down'\nmin_wal_size = 2MB`;
    const pair = await paired(build, { settings, diskSize: '120m' });
    const { owner, other } = pair;
    const kept = async () => Number(await other.shell('ls $data/pg_wal | wc -l'));
    const write = async (segments: number) => {
      await pair.fill(segments);
      await owner.sql('checkpoint');
      await pair.catchUp();
      await other.sql('checkpoint');
      await pair.update();
      await other.sql('checkpoint');
    };
    await owner.shell('touch $shared/down');
    await write(15);
    expect(await kept()).toBeGreaterThan(15);
    await write(20);
    expect(await other.sql(`${OUR_SLOT} and pg_last_wal_replay_lsn() - restart_lsn > 1e7`)).toBe(
      '0',
    );

    await owner.shell('rm $shared/down');
    await owner.sql(`select pg_create_physical_replication_slot('users', true)`);
    await owner.daemon.release();
    await pair.follow(await pair.invite());
    await other.signal('[w]alreceiver', 'STOP');
    await pair.fill(10);
    await owner.daemon.tend();
    expect(await owner.sql(OUR_SLOT)).toBe('1');
    await pair.fill(25);
    // A sender whose peer reads nothing needs a second signal.
    const isDropped = () => owner.daemon.tend().then(() => owner.sql(OUR_SLOT));
    await expect.poll(isDropped, { timeout: 30_000 }).toBe('0');
    expect(await owner.sql('select slot_name, wal_status from pg_replication_slots')).toBe(
      'users|reserved',
    );
  });

  it('tells an old image and a backup from the current leg', async () => {
    const pair = await paired(build);
    const { owner, other } = pair;
    await owner.shell('pg_basebackup -c fast -D $shared/backup');
    await other.daemon.stopStandby();
    await other.asRoot('cp -a $data /srv/image');
    await owner.daemon.release();
    await pair.write(1);
    expect(await pair.join()).not.toMatch(new RegExp(`pg_rewind|${COPIED.source}`));
    await pair.stop();
    await other.daemon.stopStandby();
    expect([await isCurrent(pair, owner), await isCurrent(pair, other)]).toEqual([true, true]);

    await other.asRoot('rm -r $data; mv /srv/image $data');
    await owner.shell('rm $shared/backup/holdfast.generation; cp -r $shared/backup/* $data');
    expect([await isCurrent(pair, owner), await isCurrent(pair, other)]).toEqual([false, false]);
    // The control: PostgreSQL itself promotes the image without a complaint.
    await pair.takeOver();
    expect(await pair.rows()).toEqual([]);
  });

  it('copies and rewinds a tablespace and a linked pg_wal, and refuses a tablespace outside', async () => {
    const pair = await alone(build, { settings: '' });
    const { owner, other } = pair;
    await pair.stop();
    for (const machine of [owner, other]) await machine.asRoot('install -d -o $user /srv/outside');
    await owner.asRoot(
      `install -d -o $user $leg/fast; mv $data/pg_wal $leg/wal; ln -s $leg/wal $data/pg_wal`,
    );
    await pair.start();
    await owner.sql(
      `create tablespace fast location '/srv/shop/fast'`,
      'alter table ledger set tablespace fast',
    );
    await pair.join();
    await pair.write(1);
    await pair.failOver();
    await pair.write(2);
    await owner.powerOn();
    expect(await pair.join()).toContain(REWOUND);
    await pair.move();
    expect(await pair.rows()).toEqual([1, 2]);
    expect(await owner.shell('readlink $data/pg_wal')).toBe('/srv/shop/wal');
    expect(await owner.daemon.act('monitor')).toMatchObject(WELL);

    // The standby lacks the directory of this one, which needs no full copy.
    await owner.asRoot('install -d -o $user $leg/new');
    await owner.sql(`create tablespace new location '/srv/shop/new'`);
    expect(await pair.join()).not.toMatch(COPIED);

    await owner.sql(`create tablespace outside location '/srv/outside'`);
    expect(await owner.daemon.act('monitor')).toMatchObject({
      code: 'SERVICE_DATA_LOCAL',
      detail: expect.stringContaining('/srv/outside'),
    });
    await expect(pair.join()).rejects.toThrow(/REPLICA_UNSUPPORTED.*\/srv\/outside/);
  });

  it('never overwrites files or a database of somebody else', async () => {
    const pair = await alone(build, { settings: '' });
    const { owner, other } = pair;
    const expectRefusal = async (what: string) => {
      const listing = () => other.asRoot(`find $leg -type f -printf '%p %s %T@\\n' | sort`);
      const before = await listing();
      await expect(pair.join()).rejects.toThrow(new RegExp(`DIRECTORY_HAS_DATA.*${what}`));
      expect(await listing()).toBe(before);
    };
    await other.asRoot('install -d -o $user $data; mkdir -m 700 $data/lost+found');
    await expectRefusal('only lost.found .mount the disk above');
    await other.asRoot('echo mine > $data/notes');
    await expectRefusal('files, but no database');
    await other.shell('rmdir $data/lost+found; rm $data/notes; initdb -N $data');
    await expectRefusal('another database');
    await other.shell('rm -r $data/*');
    await owner.asRoot('install -d -o $user $leg/fast');
    await owner.sql(`create tablespace fast location '/srv/shop/fast'`);
    await other.asRoot('install -d -o $user $leg/fast; echo mine > $leg/fast/notes');
    await expectRefusal('/srv/shop/fast');
  });

  it('admits a standby whose source address is not its interconnect address', async () => {
    const pair = await alone(build);
    await pair.other.asRoot(
      `ip address add 10.99.1.77/24 dev wire; ip route add ${HOSTS.node1} dev wire src 10.99.1.77`,
    );
    await pair.join();
    expect(await pair.owner.sql('select client_addr from pg_stat_replication')).toBe('10.99.1.77');
  });

  it('admits one connection for each pairing, and only with TLS and channel binding', async () => {
    const pair = await alone(build, {
      settings: 'ssl = off',
      prepare: 'echo host all all all md5 >> $data/pg_hba.conf',
    });
    const { owner, other } = pair;
    const invitation = await pair.invite();
    const logIn = (options: string) =>
      other.shell(
        `PGPASSWORD=$1 psql -XAtw "host=${HOSTS.node1} user=holdfast_standby $2" -c 'select 1' 2>&1 || true`,
        invitation.password,
        options,
      );
    await pair.follow(invitation);
    expect(await logIn('sslmode=require replication=database')).toBe('1');
    expect(await logIn('sslmode=disable')).toContain('pg_hba.conf rejects');
    await owner.daemon.require(pair.pairing);
    await pair.confirm();
    expect(await logIn('sslmode=require replication=database')).toContain('FATAL');
    expect(
      await owner.sql('select ssl from pg_stat_ssl join pg_stat_replication using (pid)'),
    ).toBe('t');
    expect(await other.sql('select conninfo from pg_stat_wal_receiver')).toContain(
      'channel_binding=require',
    );

    // The standby still has the password, and tries it again at once.
    await other.signal('[w]alreceiver', 'TERM');
    await expect
      .poll(() => other.log, { timeout: 30_000 })
      .toContain('could not connect to the primary');
    expect(await pair.commit(1)).toMatchObject({ state: 'waits' });
    expect(await pair.sample()).toMatchObject({ stream: null, isLoginOpen: false });
    expect(owner.log + other.log).not.toContain(invitation.password);
  });
}
