/** The WAL archive has no hole, or the monitor says so, and the archiver never jams. */
import { readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { until } from '../../until.ts';
import type { Build } from './machine.ts';
import { alone, type Pair, paired, WELL } from './pair.ts';

/** The command of PostgreSQL's manual, which refuses a file that it has. It also fails while `down` exists. */
const settings = `archive_mode = on\nmin_wal_size = 2MB
  archive_command = 'test ! -e $shared/down && test ! -f $shared/archive/%f && cp %p $shared/archive/%f'`;
const WAITING = `select count(*) from pg_ls_archive_statusdir() where name !~ 'done$'`;

const archived = ({ shared }: Pair) => readdirSync(`${shared}/archive`).toSorted();

function setDown({ shared }: Pair, isDown: boolean): void {
  if (isDown) writeFileSync(`${shared}/down`, '');
  else rmSync(`${shared}/down`);
}

/** The numbers of the segments that no timeline has in the archive. */
function holes(pair: Pair): number[] {
  const segments = archived(pair).filter((name) => /^\w{24}$/.test(name));
  const numbers = segments.map((name) => Number.parseInt(name.slice(16), 16));
  const all = Array.from({ length: Math.max(...numbers) }, (_, at) => at + 1);
  return all.filter((number) => number > Math.min(...numbers) && !numbers.includes(number));
}

/** Ends a segment, and tends the primary until its archiver has nothing left. */
async function drain(pair: Pair): Promise<void> {
  await pair.fill(1);
  const isDrained = async () => {
    await pair.owner.daemon.tend();
    return (await pair.owner.sql(WAITING)) === '0';
  };
  await until(isDrained, { what: 'the archiver has caught up', limitMs: 60_000, intervalMs: 200 });
}

/** The archive goes down, and both servers would remove the segments that wait for it if they could. */
async function fallBehind(pair: Pair): Promise<void> {
  await drain(pair);
  setDown(pair, true);
  await pair.fill(3);
  await pair.owner.sql('checkpoint');
  await pair.catchUp();
  await pair.update();
  await pair.other.sql('checkpoint');
}

export function archiveCases(build: Build): void {
  it('hands over segments and history files through two failovers while the archive is down', async () => {
    const pair = await paired(build, { settings });
    await pair.owner.shell('pg_basebackup -c fast -X none -D $shared/backup');
    await fallBehind(pair);
    await pair.write(1);
    await pair.failOver();
    await pair.other.powerOn();
    await pair.join();
    await pair.write(2);
    await pair.fill(1);
    await pair.update();
    await pair.failOver();
    await pair.write(3);
    setDown(pair, false);
    await drain(pair);
    expect(holes(pair)).toEqual([]);
    expect(archived(pair)).toContain('00000002.history');
    expect(await pair.owner.daemon.act('monitor')).toMatchObject(WELL);
    const rows =
      await pair.owner.shell(`export PGHOST=$shared PGPORT=5433; touch $shared/backup/recovery.signal
      echo "restore_command = 'cp $shared/archive/%f %p'" >> $shared/backup/postgresql.conf
      pg_ctl -s -D $shared/backup -l /dev/null -o "-k $shared -F --archive-mode=off --hot-standby=off" start
      until psql -XAtq -c 'select id from ledger where id > 0'; do sleep 0.1; done`);
    expect(rows).toBe('1\n2\n3');
  });

  it('has a hole without that rule', async () => {
    const pair = await paired(build, { settings });
    await fallBehind(pair);
    await pair.other.shell('rm $data/holdfast.unarchived');
    await pair.failOver();
    setDown(pair, false);
    await drain(pair);
    expect(holes(pair)).toHaveLength(3);
  });

  it('offers no file twice after moves, also with archive_mode = always', async () => {
    const pair = await paired(build, { settings: `${settings}\narchive_mode = always` });
    for (const _ of [1, 2]) {
      await pair.fill(2);
      await pair.move();
      await pair.join();
    }
    await drain(pair);
    expect(holes(pair)).toEqual([]);
    expect(pair.owner.log + pair.other.log).not.toContain('archive command failed');
  });

  it('sets aside a segment that the old primary has left half, but nothing while the archive is down', async () => {
    const pair = await paired(build, { settings });
    await fallBehind(pair);
    const half =
      await pair.owner.shell(`cd $data/pg_wal; name=$(ls archive_status | sed -n 's/.ready$//p' | head -n1)
      head -c 9999 $name > $shared/archive/$name; cp $name $shared/whole; echo $name`);
    await pair.owner.powerOff();
    setDown(pair, false);
    await pair.takeOver();
    const { owner, other } = pair;
    // The control: PostgreSQL alone never gets past that segment.
    await owner.until(`last_failed_wal = '${half}' and failed_count >= 3 from pg_stat_archiver`);
    expect(await owner.sql(WAITING)).toBe('3');

    setDown(pair, true);
    const statuses = () =>
      owner.daemon.tend().then(() => owner.shell('ls $data/pg_wal/archive_status'));
    await expect.poll(statuses, { timeout: 30_000 }).toContain(`${half}.deferred`);
    await owner.until(`last_failed_wal > '${half}' and failed_count >= 6 from pg_stat_archiver`);
    await owner.sql('checkpoint');
    await owner.daemon.tend();
    expect(await owner.shell('ls $data')).not.toContain('.interrupted');
    setDown(pair, false);
    await drain(pair);
    expect(holes(pair)).toEqual([]);

    // The warning and the whole segment follow the owner, until an operator removes the copy.
    await other.powerOn();
    await pair.join();
    await pair.move();
    expect(await other.daemon.act('monitor')).toMatchObject({
      status: 190,
      detail: expect.stringContaining(`${half}.interrupted`),
    });
    await pair.join();
    await other.shell(`mv $data/${half}.interrupted $shared/archive/${half}`);
    const [repaired, whole] = [`archive/${half}`, 'whole'].map((name) =>
      readFileSync(`${pair.shared}/${name}`),
    );
    expect(repaired?.equals(whole ?? Buffer.of())).toBe(true);
    await pair.move();
    expect(await owner.daemon.act('monitor')).toMatchObject(WELL);
  });

  it('warns of segments that only the lost primary had', async () => {
    const pair = await alone(build, { settings });
    await drain(pair);
    setDown(pair, true);
    await pair.fill(3);
    await pair.join();
    await pair.failOver();
    setDown(pair, false);
    await drain(pair);
    const [first = 0] = holes(pair);
    expect(await pair.owner.daemon.act('monitor')).toMatchObject({
      status: 190,
      detail: expect.stringContaining(
        `may lack the WAL from 0/${first.toString(16).toUpperCase()}00000 to`,
      ),
    });
    await pair.owner.shell('rm $data/holdfast.archive-hole');
    expect(await pair.owner.daemon.act('monitor')).toMatchObject(WELL);
  });
}
