/** The settings follow the owner, and none of them keeps the commits waiting or lets them pass. */
import { expect, it } from 'vitest';
import type { Build } from './machine.ts';
import { alone, paired, WELL } from './pair.ts';

const SETTINGS = `cd $leg; find . -name '*.conf' -o -name 'server.*' | sort |
  xargs sh -c 'stat -c "%n %a %U" "$@"; cat "$@"' sh`;

const TYPOS = ['wrok_mem = 7MB', `work_mem = '7MB`, `include 'none.conf'`];

export function settingsCases(build: Build): void {
  it('carries each file of settings, its mode and its removal, but no typo and no file of one node', async () => {
    const pair = await paired(build);
    const { owner, other } = pair;
    const expectSame = async () => {
      expect(await owner.daemon.act('reload')).toMatchObject(WELL);
      await pair.update();
      expect(await other.asRoot(SETTINGS)).toBe(await owner.asRoot(SETTINGS));
    };
    await owner.asRoot(
      'install -d -o $user $leg/settings; echo "lock_timeout = 1s" > /srv/own.conf',
    );
    await owner.shell(`cd $data; mkdir conf.d
      echo 'work_mem = 5MB' > conf.d/a.conf; echo 'temp_buffers = 9MB' > conf.d/b.conf
      echo 'geqo = off' > $leg/settings/more.conf; chmod 640 conf.d/a.conf
      printf '%s\\n' "include_dir 'conf.d'" "include '$leg/settings/more.conf'" "include_if_exists '/srv/own.conf'" \\
        'jit = off' >> postgresql.conf
      echo 'host all guest 192.0.2.0/24 reject' >> pg_hba.conf
      openssl req -x509 -newkey ed25519 -nodes -subj /CN=shop -keyout server.key -out server.crt`);
    await owner.sql(`alter system set maintenance_work_mem = '65MB'`);
    await expectSame();
    await owner.asRoot('chown root $data/server.key; chmod 640 $data/server.key');
    await pair.update();
    expect(await other.shell('stat -c %a $data/server.key')).toBe('600');
    await owner.asRoot('chown $user $data/server.key; chmod 600 $data/server.key');
    await owner.shell('rm $data/conf.d/b.conf');
    await other.shell(`echo 'work_mem = 6MB' >> $data/postgresql.conf; touch $data/conf.d/c.conf`);
    await pair.update();
    await expectSame();

    await owner.shell(`echo 'wrok_mem = 7MB' > $data/conf.d/a.conf`);
    await pair.update();
    await pair.failOver();
    const names = [
      'work_mem',
      'temp_buffers',
      'geqo',
      'jit',
      'maintenance_work_mem',
      'lock_timeout',
    ];
    const values = await other.sql(...names.map((name) => `show ${name}`));
    expect(values.split('\n')).toEqual(['5MB', '8MB', 'off', 'off', '65MB', '0']);
  });

  it("shows no pending restart for Holdfast's own settings, and checks those of a promoted server", async () => {
    const pair = await paired(build);
    const { owner, other } = pair;
    expect(await owner.daemon.act('monitor')).not.toHaveProperty('pendingRestart');
    await pair.failOver();
    const promoted = await other.daemon.act('monitor');
    expect(promoted).toMatchObject(WELL);
    expect(promoted).not.toHaveProperty('pendingRestart');

    await other.shell(`echo "ssl_ciphers = 'none-such'" >> $data/postgresql.conf`);
    expect(await other.daemon.act('checkNextStart')).toMatchObject({ code: 'RESTART_UNSAFE' });
    await other.shell(`sed -i '$s/.*/shared_buffers = 20MB/' $data/postgresql.conf`);
    const pendingRestart = 'changed: shared_buffers';
    expect(await other.daemon.act('monitor')).toMatchObject({ ...WELL, pendingRestart });
  });

  it('lets the commits go on without the standby, although the settings have a typo', async () => {
    const pair = await alone(build, { settings: `search_path = '"a''b", public'` });
    const { owner, other } = pair;
    const before = await owner.sql('show search_path');
    for (const [round, typo] of TYPOS.entries()) {
      await pair.join();
      await owner.shell('echo "$1" >> $data/postgresql.conf', typo);
      await other.daemon.stopStandby();
      const commit = await pair.commit(round);
      expect(commit.state).toBe('waits');
      await owner.daemon.release();
      expect(await commit.answer).toBe('');
      // The control: the server has refused the first reload.
      expect(owner.log.match(/contains errors; no changes were applied/g)?.length).toBeGreaterThan(
        round,
      );
      expect(await owner.sql('show search_path')).toBe(before);
      expect(await owner.daemon.act('checkNextStart')).toMatchObject({ code: 'RESTART_UNSAFE' });

      await owner.shell(`sed -i '$s/.*/work_mem = 1${round}MB/' $data/postgresql.conf`);
      await owner.daemon.tend();
      await owner.until(`current_setting('work_mem') = '1${round}MB'`);
    }

    await pair.join();
    await owner.shell('echo standby_mode = on >> $data/postgresql.auto.conf');
    await other.daemon.stopStandby();
    await owner.daemon.release();
    await pair.write(9);
    expect(await owner.shell('cat $data/postgresql.auto.conf')).toMatch(
      /^ssl = 'on'\n# standby_mode = on$/m,
    );
  });

  it('notices ALTER SYSTEM SET of synchronous_standby_names, and is not affected by a RESET', async () => {
    const pair = await paired(build);
    const { owner } = pair;
    await owner.sql('alter system reset all', 'select pg_reload_conf()');
    expect(await pair.sample()).toMatchObject({ isInForce: true, stream: { isSynchronous: true } });
    for (const names of ['', 'another']) {
      await owner.sql(
        `alter system set synchronous_standby_names = '${names}'`,
        'select pg_reload_conf()',
      );
      await expect
        .poll(() => pair.sample(), { timeout: 30_000 })
        .toMatchObject({ isInForce: false });
      await owner.daemon.release();
      await pair.write(1);
      await pair.join();
      expect(await pair.sample()).toMatchObject({
        isInForce: true,
        stream: { isSynchronous: true },
      });
    }
  });
}
