/** A logical subscriber with `failover = true` gets each row that survives, once, and no other one. */
import { expect, it } from 'vitest';
import type { Build } from './machine.ts';
import { type Pair, paired } from './pair.ts';
import { HOSTS } from './places.ts';

const CLIENT = 'export PGHOST=$shared PGPORT=5433';
const SOURCE = `host=${Object.values(HOSTS)} port=5432 dbname=postgres user=reader password=secret
  target_session_attrs=primary connect_timeout=2 sslmode=disable`;

/** A third server, on the first machine. Its table has no key, so it would show a row that came twice. */
async function subscribe(pair: Pair) {
  const { owner: host } = pair;
  await host.sql(
    `create role reader login superuser password 'secret'`,
    'create publication shop for table ledger',
  );
  await host.shell(
    `${CLIENT}; initdb -N $shared/subscriber
    pg_ctl -s -D $shared/subscriber -l $shared/subscriber.log -o "-k $shared -F --wal-retrieve-retry-interval=200" start
    psql -Xq -c 'create table ledger (id int)' -c "$1"`,
    `create subscription shop connection '${SOURCE}' publication shop with (failover, copy_data = false)`,
  );
  const sql = (statement: string) => host.shell(`${CLIENT}; psql -XAtq -c "$1"`, statement);
  const rows = () => sql('select array_agg(id order by id) from ledger');
  return {
    sql,
    has: (ids: readonly number[]) => expect.poll(rows, { timeout: 40_000 }).toBe(`{${ids}}`),
  };
}

export function subscriberCases(build: Build): void {
  it('keeps a subscription through the loss of the standby, a failover, a move back and a blackout', async () => {
    const prepare = 'echo host all reader all scram-sha-256 >> $data/pg_hba.conf';
    const pair = await paired(build, { settings: 'wal_level = logical', prepare });
    const { owner: first, other: second } = pair;
    const subscriber = await subscribe(pair);
    await pair.write(1);
    await subscriber.has([1]);
    expect(await first.daemon.act('monitor')).toMatchObject({ status: 0 });
    expect(await first.daemon.remarks()).toEqual([]);

    await second.powerOff();
    await first.daemon.release();
    await pair.write(2);
    await subscriber.has([1, 2]);
    await second.powerOn();
    await pair.join();

    // The standby never gets this row, so the subscriber must not get it either.
    await second.setLink('down');
    expect(await pair.commit(3)).toMatchObject({ state: 'waits' });
    await first.until(
      `exists (select from pg_stat_activity where wait_event = 'WaitForStandbyConfirmation')`,
    );
    await first.signal('background [w]riter', 'KILL');
    await pair.takeOver();
    await second.setLink('up');
    await first.daemon.act('stop');
    await pair.write(4);
    await subscriber.has([1, 2, 4]);

    // While the slot stands still, its new copy is temporary. So the leg does not become current at once.
    await subscriber.sql('alter subscription shop disable');
    await second.until(`not active from pg_replication_slots where slot_name = 'shop'`);
    await pair.write(5);
    await pair.follow(await pair.invite());
    await second.daemon.require(pair.pairing);
    await first.until(`temporary from pg_replication_slots where slot_name = 'shop'`);
    await expect(pair.advance()).rejects.toThrow('it copies the slot shop');
    await subscriber.sql('alter subscription shop enable');
    await pair.confirm();
    await pair.move();
    await pair.write(6);
    await subscriber.has([1, 2, 4, 5, 6]);

    // No standby runs, so the start itself promotes the leg.
    await pair.join();
    await second.powerOff();
    await pair.stop();
    await second.powerOn();
    await pair.takeOver();
    await pair.write(7);
    await subscriber.has([1, 2, 4, 5, 6, 7]);
    expect(await pair.rows()).toEqual([1, 2, 4, 5, 6, 7]);
  });
}
