/** The traps that could lose an acknowledged commit. */
import { expect, it } from 'vitest';
import type { Build } from './machine.ts';
import { alone, paired } from './pair.ts';

export function commitCases(build: Build): void {
  it('fences the old primary by the promotion alone, and rewinds it later', async () => {
    const pair = await paired(build);
    const old = pair.owner;
    await pair.write(1);
    await pair.takeOver();
    expect(await pair.commit(2, old)).toMatchObject({ state: 'waits' });
    await pair.write(3);
    expect(await pair.rows()).toEqual([1, 3]);

    // The control: only the refusal of `mirror-alone` keeps this step from the old owner.
    await old.daemon.release();
    await old.sql('insert into ledger values (4)');
    expect(await pair.rows(old)).toEqual([1, 2, 4]);

    await old.daemon.act('stop');
    expect(await pair.join()).toContain('pg_rewind: Done');
    expect(await pair.rows(old)).toEqual([1, 3]);
  });

  it('loses a commit only if its client has cancelled the wait, or has not asked for one', async () => {
    const pair = await paired(build);
    const { owner, other } = pair;
    await pair.write(1);
    await other.setLink('down');
    const cancelled = await pair.commit(2);
    await owner.sql(`select pg_cancel_backend(${cancelled.pid})`);
    expect(await cancelled.answer).toMatch(/^WARNING: +canceling wait/);
    await owner.sql('set synchronous_commit = local', 'insert into ledger values (3)');
    const ended = await pair.commit(4);
    await owner.sql(`select pg_terminate_backend(${ended.pid})`);
    expect(await ended.answer).toMatch(/^failed/);
    const atStop = await pair.commit(5);
    expect(await pair.rows()).toEqual([1, 2, 3, 4]);
    await pair.stop();
    expect(await atStop.answer).toMatch(/^failed/);
    await pair.failOver();
    expect(await pair.rows()).toEqual([1]);
  });

  it('does not restart in place by itself, which would show commits that the standby lacks', async () => {
    const pair = await paired(build, { settings: 'restart_after_crash = on' });
    const { owner, other } = pair;
    await other.setLink('down');
    expect(await pair.commit(1)).toMatchObject({ state: 'waits' });
    expect(await pair.rows()).toEqual([]);
    await owner.signal('background [w]riter', 'KILL');
    await expect
      .poll(() => owner.daemon.act('monitor'), { timeout: 30_000 })
      .toMatchObject({ code: 'APPLICATION_EXITED' });
    await expect(pair.rows()).rejects.toThrow();

    // So each start must go alone first.
    const takes = await owner.daemon.takes();
    await pair.restart();
    expect(await owner.daemon.takes()).toBe(takes + 1);
    expect([await pair.rows(), await pair.rows(other)]).toEqual([[1], []]);
    await pair.write(2);
  });

  it('confirms a standby only when the checkpointer has made the commits wait', async () => {
    const pair = await alone(build);
    const { owner, other } = pair;
    await pair.follow(await pair.invite());
    await owner.signal('[c]heckpointer', 'STOP');
    await owner.daemon.require(pair.pairing);
    await owner.until(`sync_state = 'sync' from pg_stat_replication`);
    await other.setLink('down');
    let isConfirmed = false;
    const confirming = owner.daemon.confirm().then(() => {
      isConfirmed = true;
    });
    // The control: the standby looks synchronous, but it is not.
    expect(await pair.commit(1)).toMatchObject({ state: 'acknowledged' });
    expect(isConfirmed).toBe(false);
    await owner.signal('[c]heckpointer', 'CONT');
    await confirming;
    const commit = await pair.commit(2);
    expect(commit.state).toBe('waits');
    await owner.daemon.release();
    expect(await commit.answer).toBe('');
  });

  it('follows a primary whose limits were raised, and then lowered', async () => {
    const pair = await paired(build);
    for (const limit of [200, 50]) {
      await pair.owner.sql(`alter system set max_connections = ${limit}`);
      await pair.restart();
      await pair.write(limit);
      await pair.other.daemon.stopStandby();
      // The control: with the owner's lower limit alone, the standby does not start.
      if (limit === 50)
        expect(await pair.other.shell('postgres -D $data -N 50 -k $run 2>&1 || true')).toContain(
          'insufficient parameter settings',
        );
      await pair.join();
    }
    await pair.failOver();
    expect(await pair.rows()).toEqual([50, 200]);
    await pair.other.powerOn();
    await pair.join();
    await pair.move();
    await pair.restart();
    expect(await pair.owner.sql('show max_connections')).toBe('50');
  });

  it('replays all, whatever a restore has left in the settings and whoever reads the standby', async () => {
    const settings = `recovery_target_name = 'point'\nrecovery_target_action = promote
      recovery_min_apply_delay = 1h\nrestore_command = 'sleep 900'\nhot_standby = off
      max_standby_streaming_delay = -1\nmax_standby_archive_delay = -1\nwal_retrieve_retry_interval = 1h`;
    const pair = await paired(build, { settings });
    const { owner, other } = pair;
    await owner.sql('create table read ()');
    await pair.catchUp();
    const reader = other.sql('begin', 'table read', 'select pg_sleep(900)').catch(String);
    await other.until(`exists (select from pg_stat_activity where wait_event = 'PgSleep')`);
    await owner.sql(`select pg_create_restore_point('point')`, 'truncate read');
    await pair.write(1);
    await pair.failOver();
    expect(await reader).toContain('conflict with recovery');
    expect(await pair.rows()).toEqual([1]);
  });

  it('promotes a standby that would sleep after it has failed to reach the owner', async () => {
    const pair = await paired(build);
    const { other } = pair;
    await pair.write(1);
    // The sleep is stretched, so that only a new interval can end it.
    await other.asRoot(`sed -i "/^wal_retrieve_retry_interval/s/=.*/= '1h'/" $run+conf`);
    await other.sql('select pg_reload_conf()');
    await pair.owner.powerOff();
    await other.signal('[w]alreceiver', 'TERM');
    await other.until(
      `exists (select from pg_stat_activity where wait_event ~* 'ReceiverConnect')`,
    );
    await pair.takeOver();
    expect(await pair.rows()).toEqual([1]);
    // Whether it would really sleep depends on a race, so there is no control.
    expect(other.log).toMatch(/interval" changed to "10ms".*received promote request/s);
    await other.until(`current_setting('wal_retrieve_retry_interval') = '5s'`);
  });

  it('serves each commit after a blackout, also if the promotion is interrupted and repeated', async () => {
    const pair = await paired(build, { settings: `recovery_target_name = 'point'` });
    const { other } = pair;
    await other.sql('select pg_wal_replay_pause()');
    await pair.owner.sql(`select pg_create_restore_point('point')`);
    await pair.write(1);
    await other.powerOff();
    await pair.owner.powerOff();
    // The control: with the target of the settings, the replay ends before the row.
    const control =
      await other.shell(`cp -a $data $shared/copy; rm $shared/copy/postmaster.pid; export PGHOST=$shared
      pg_ctl -s -D $shared/copy -l /dev/null -o "-k $shared -F --recovery-target-action=promote" start
      until psql -XAtc 'select count(*) from ledger' target_session_attrs=primary; do sleep 0.1; done
      pg_ctl -s -D $shared/copy stop`);
    expect(control).toBe('0');
    await other.powerOn();
    await pair.takeOver();
    await pair.write(2);
    await other.powerOff();
    await other.powerOn();
    await pair.start();
    expect(await pair.rows()).toEqual([1, 2]);

    await pair.other.powerOn();
    expect(await pair.join()).toContain('pg_rewind: Done');
    await pair.write(3);
    await pair.owner.powerOff();
    await pair.other.powerOff();
    // The server ends after the signals have changed, and before it has replayed anything.
    await pair.other.shell('mv $data/pg_notify $data/hidden');
    await pair.other.powerOn();
    await expect(pair.takeOver()).rejects.toThrow();
    expect(await pair.owner.shell('cd $data; ls *.signal')).toBe('recovery.signal');
    await pair.owner.shell('mv $data/hidden $data/pg_notify');
    await pair.restart();
    expect(await pair.rows()).toEqual([1, 2, 3]);
  });

  it('keeps its standby and its stream through a restart of both daemons', async () => {
    const pair = await paired(build);
    const note = await pair.owner.daemon.note();
    for (const machine of [pair.owner, pair.other]) machine.startDaemon();
    await pair.shareRecord();
    expect(await pair.owner.daemon.adopt(note)).toMatchObject({ status: 0 });
    expect(await pair.owner.daemon.look()).toMatchObject({
      required: 1,
      sample: { isInForce: true, isLoginOpen: false, stream: { isSynchronous: true } },
    });
    expect(await pair.other.daemon.look()).toEqual({ kind: 'standby', pairing: 1 });
    await pair.update();
    await pair.write(1);
    const server = await pair.other.shell('head -n1 $data/postmaster.pid');
    await pair.failOver();
    expect(await pair.owner.shell('head -n1 $data/postmaster.pid')).toBe(server);
    expect(await pair.rows()).toEqual([1]);
  });
}
