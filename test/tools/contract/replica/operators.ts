/** The monitor and PostgreSQL's own tools behave as on a shared disk. */
import { expect, it } from 'vitest';
import type { Build } from './machine.ts';
import { type Pair, paired, WELL } from './pair.ts';

async function expectNoWarning({ owner: { daemon } }: Pair): Promise<void> {
  expect(await daemon.act('monitor')).toMatchObject(WELL);
  expect(await daemon.act('checkNextStart')).toMatchObject(WELL);
  expect([await daemon.remarks(), await daemon.restartFinding()]).toEqual([[], null]);
}

export function operatorCases(build: Build): void {
  it('raises no warning on a primary that was started, promoted, or promoted by its start', async () => {
    const pair = await paired(build);
    await expectNoWarning(pair);
    expect(await pair.other.daemon.act('preflight')).toMatchObject(WELL);
    await pair.move();
    await expectNoWarning(pair);
    await pair.join();
    await expectNoWarning(pair);
    await pair.other.daemon.stopStandby();
    await pair.failOver();
    await expectNoWarning(pair);
  });

  it('remarks on slots that do not move, and on roles and databases that lower synchronous_commit', async () => {
    const { owner } = await paired(build, {
      settings: 'wal_level = logical\nsynchronous_commit = local',
    });
    await owner.sql(
      `select pg_create_physical_replication_slot('barman')`,
      `select pg_create_logical_replication_slot('plain', 'pgoutput')`,
      'create role hasty; alter role hasty set synchronous_commit = local',
      'create role careful; alter role careful set synchronous_commit = remote_apply',
      'alter database template1 set synchronous_commit = off',
    );
    expect(await owner.daemon.act('monitor')).toMatchObject(WELL);
    expect(await owner.daemon.remarks()).toEqual([
      expect.stringContaining('synchronous_commit is "on", not "local"'),
      expect.stringContaining('"off" for the database template1'),
      expect.stringContaining('"local" for the role hasty'),
      expect.stringContaining('the physical slot barman does not survive'),
      expect.stringContaining('the logical slot plain does not survive'),
    ]);
  });

  it('lets pg_ctl reload, restart and stop the primary', async () => {
    const pair = await paired(build);
    await pair.move();
    await pair.join();
    const { owner } = pair;
    const expectStop = () =>
      expect
        .poll(() => owner.daemon.act('monitor'), { timeout: 30_000 })
        .toMatchObject({ code: 'APPLICATION_STOPPED' });
    await owner.shell(`echo 'work_mem = 5MB' >> $data/postgresql.conf; pg_ctl -D $data reload`);
    await owner.until(`current_setting('work_mem') = '5MB'`);
    expect(await pair.sample()).toMatchObject({ isInForce: true, stream: { isSynchronous: true } });

    await owner.shell('pg_ctl -D $data -l /dev/null restart');
    // That server has passed no takeover, so it must acknowledge nothing by itself.
    expect(await pair.commit(1)).toMatchObject({ state: 'waits' });
    await expectStop();
    await pair.restart();
    await pair.write(2);
    await pair.join();

    await owner.shell('pg_ctl -D $data -W -m smart stop');
    await owner.daemon.tend();
    await expect.poll(() => owner.daemon.look(), { timeout: 30_000 }).toEqual({ kind: 'none' });
    await expectStop();
    await pair.restart();
    await expectNoWarning(pair);
  });

  it('does not claim that the commits wait if an operator has started the server', async () => {
    const { owner } = await paired(build);
    expect(await owner.daemon.look()).toMatchObject({ required: expect.any(Number) });
    await owner.shell('pg_ctl -D $data stop; pg_ctl -D $data -l /dev/null -o "-k $shared" start');
    expect(await owner.daemon.look()).toMatchObject({ required: null, isUntold: true });
  });

  it("does not take its own server for a check for an operator's", async () => {
    const pair = await paired(build);
    const { owner } = pair;
    await pair.stop();
    const lookDuring = async (program: string) => {
      const isOver = owner.shell(
        `until [ -e $shared/end ]; do sleep 0.1; done | ${program} --single -D $data postgres; rm $shared/end`,
      );
      await expect
        .poll(() => owner.daemon.look(), { timeout: 30_000 })
        .toMatchObject({ kind: 'primary' });
      const server = await owner.daemon.look();
      await Promise.all([owner.shell('touch $shared/end'), isOver]);
      return server;
    };
    expect(await lookDuring('$PGHOST+bin/postgres')).toMatchObject({
      required: expect.any(Number),
    });
    expect(await lookDuring('postgres')).toMatchObject({ required: null });
  });

  it('sees the end of the stream, and lets the commits go on, while it cannot log in', async () => {
    const pair = await paired(build);
    const { owner, other } = pair;
    await owner.sql('create role app login superuser');
    await owner.shell(`sed -i '1i local all app trust\\nlocal all all reject' $data/pg_hba.conf
      pg_ctl -D $data reload; sleep 0.2`);
    await owner.signal('postgres .local.', 'TERM');
    const lookAfterPause = async () => {
      await owner.daemon.look();
      await owner.shell('sleep 3.5');
      return await owner.daemon.look();
    };
    expect(await lookAfterPause()).toMatchObject({ kind: 'primary', sample: null });
    await other.daemon.stopStandby();
    expect(await pair.sample()).toMatchObject({ stream: null });
    const commit = owner.shell(`psql -XAtq -U app -d postgres -c 'create table alone ()'`);
    await expect(owner.daemon.release()).rejects.toThrow('pg_hba.conf rejects');
    expect(await commit).toBe('');
  });

  it('tells the crash of a promoted primary from a stop, and restarts it without giving the standby up', async () => {
    const pair = await paired(build);
    await pair.move();
    await pair.join();
    const { daemon } = pair.owner;
    await daemon.logPairing((await pair.sample()).stream?.pairing ?? null);
    const takes = await daemon.takes();
    await pair.owner.signal('walwriter', 'KILL');
    await expect
      .poll(() => daemon.act('monitor'), { timeout: 30_000 })
      .toMatchObject({ code: 'APPLICATION_EXITED' });
    await pair.restart();
    expect(await daemon.takes()).toBe(takes);
    const { state, answer } = await pair.commit(1);
    expect(state).toBe('waits');
    await daemon.release();
    expect(await answer).toBe('');
  });

  it('gives pg_basebackup a backup that starts and commits elsewhere', async () => {
    const pair = await paired(build);
    await pair.move();
    await pair.join();
    await pair.write(1);
    await pair.owner.shell(
      'pg_basebackup -c fast -D $shared/backup; pg_verifybackup $shared/backup',
    );
    const rows = await pair.other.shell(`export PGHOST=$shared PGPORT=5433
      pg_ctl -s -D $shared/backup -l /dev/null -o "-k $shared -F" start
      psql -XAtq -c 'insert into ledger values (2)' -c 'table ledger'`);
    expect(rows).toBe('1\n2');
    expect(await pair.rows()).toEqual([1]);
  });
}
