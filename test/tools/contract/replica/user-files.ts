/** The files that a user keeps in the data directory, which a rewind or a full copy would remove. */
import { expect, it } from 'vitest';
import { COPIED, REWOUND } from './copies.ts';
import type { Build, Machine } from './machine.ts';
import { alone, type Pair, paired } from './pair.ts';

const CREATE = `cd $data; mkdir -p backups/old log; head -c 2M /dev/urandom > before.dump
echo monday > 'backups/old/a monday.sql'; echo secret > .hidden; ln -s /nowhere backups/link
echo first > log/audit.log; echo first > postmaster.log`;
const FILES = 'before.dump backups log .hidden postmaster.log';

/** With their modes, times and contents. */
const listing = (machine: Machine) =>
  machine.shell(
    `cd $data; find ${FILES} -type l -print -o -type f -printf '%p %m %T@ ' -exec cksum {} ';' | sort`,
  );
const sheltered = (machine: Machine) => machine.shell('ls -A $data.holdfast-kept');

/** Resolves with what the copy to the old owner has printed. */
async function failOverAndJoin(pair: Pair): Promise<string> {
  await pair.failOver();
  await pair.other.powerOn();
  return await pair.join();
}

export function userFileCases(build: Build): void {
  it('keeps them through rewinds and a full copy, and piles up no versions', async () => {
    const pair = await paired(build, {
      settings: `include_dir = 'conf.d'`,
      prepare: `mkdir $data/conf.d; echo 'work_mem = 5MB' > $data/conf.d/own.conf`,
    });
    const { owner: first, other: second } = pair;
    await first.shell(CREATE);
    await second.shell('mkdir $data/log; echo second > $data/log/audit.log');
    const before = await listing(first);
    await pair.failOver();
    await second.shell(`echo 'work_mem = 6MB' > $data/conf.d/own.conf`);
    await first.powerOn();
    expect(await pair.join()).toContain(REWOUND);
    expect(await listing(first)).toBe(before);
    expect(await first.sql('show work_mem')).toBe('6MB');

    expect(await failOverAndJoin(pair)).toContain(REWOUND);
    expect(await second.shell('cat $data/log/* $data/backups/old/*')).toBe('second\nmonday');
    await pair.failOver();
    await first.powerOn();
    await first.shell('rm $data/pg_wal/0*');
    expect(await pair.join()).toMatch(COPIED);
    expect(await listing(first)).toBe(before);
    expect([await sheltered(first), await sheltered(second)]).toEqual(['', '']);
  });

  it.each(['directory', 'mount point'])(
    'keeps them through an interrupted copy into a %s',
    async (kind) => {
      const pair = await alone(build);
      const { owner, other } = pair;
      if (kind === 'mount point')
        await other.asRoot('mkdir $data; mount -t tmpfs -o mode=700,uid=$(id -u $user) data $data');
      await pair.join();
      await owner.shell(
        'cd $data; mkdir log pg_extension; echo whole > log/new.log; echo new > pg_extension/state',
      );
      await other.shell(`${CREATE}; mkdir pg_extension; echo old > pg_extension/state`);
      await other.asRoot('echo true > $leg/holdfast.copying');
      const invitation = await pair.invite();
      // pg_basebackup fails on this file.
      await owner.asRoot('install -m 600 /dev/null $data/closed');
      await expect(pair.follow(invitation)).rejects.toThrow('pg_basebackup');
      expect(await sheltered(other)).toContain('before.dump');
      await owner.asRoot('rm $data/closed');
      // A power loss leaves half a file, and the user brings another one under a name that is taken.
      await other.shell(
        'cd $data; mkdir -p log; printf wh > log/new.log; echo restored > log/audit.log',
      );
      expect(await pair.join()).toMatch(COPIED);
      expect(
        await other.shell('cd $data; grep -r . log pg_extension backups .hidden | LC_ALL=C sort'),
      ).toBe(
        [
          '.hidden:secret',
          'backups/old/a monday.sql:monday',
          'log/audit.log.kept:restored',
          'log/audit.log:first',
          'log/new.log:whole',
          'pg_extension/state.kept:old',
          'pg_extension/state:new',
        ].join('\n'),
      );
      expect(await other.shell('stat -c%s $data/before.dump')).toBe(`${2 * 1024 * 1024}`);
      expect(await sheltered(other)).toBe('');
    },
  );

  it('leaves the leg whole while it cannot move them, and leaves a tablespace among them in place', async () => {
    const pair = await paired(build);
    const old = pair.owner;
    for (const machine of [old, pair.other]) await machine.shell('mkdir $data/fast');
    await old.sql(
      `create tablespace fast location '/srv/shop/data/fast'`,
      'alter table ledger set tablespace fast',
    );
    await pair.write(1);
    await old.asRoot('mkdir $data/backups; echo monday > $data/backups/monday.sql');
    await expect(failOverAndJoin(pair)).rejects.toThrow('cannot move /srv/shop/data/backups');
    await old.asRoot('chown $user $data/backups; mkdir $data/nfs; mount -t tmpfs nfs $data/nfs');
    await expect(pair.join()).rejects.toThrow('would empty the mount /srv/shop/data/nfs');
    expect(await old.daemon.readLeg()).toMatchObject({ holds: 'primary' });
    await old.asRoot('umount $data/nfs; rmdir $data/nfs');
    expect(await pair.join()).toContain(REWOUND);
    expect(await old.shell('cat $data/backups/monday.sql')).toBe('monday');
    expect(await pair.rows(old)).toEqual([1]);
  });

  it('names an entry that the owner cannot read, before the other leg is touched', async () => {
    const pair = await paired(build);
    await pair.other.asRoot('install -m 600 $data/postgresql.conf $data/postgresql.conf.bak');
    await expect(failOverAndJoin(pair)).rejects.toThrow(
      'cannot read /srv/shop/data/postgresql.conf.bak',
    );
    await pair.owner.asRoot('chown $user $data/*.bak; mkdir -m 700 $data/private');
    await expect(pair.join()).rejects.toThrow('cannot read /srv/shop/data/private');
    expect(await pair.owner.daemon.open('0'.repeat(64), false)).not.toHaveProperty('unreadable');
    await pair.owner.asRoot('rmdir $data/private');
    expect(await pair.join()).toContain(REWOUND);
  });
}
