/** A setting that replaces the data at a start, with the real programs. */
import { describe, expect, it, vi } from 'vitest';
import type { Service } from '../../../src/resources/services/port.ts';
import { serving, start, takeOver } from '../../tools/contract/service-steps.ts';
import { redis } from '../../tools/contract/services/redis.ts';
import { prepareService, type ServiceRun } from '../support/service-run.ts';

vi.setConfig({ testTimeout: 180_000 });

const CODE = 'SERVICE_REPLACES_DATA';
const AS_POSTGRES = 'setpriv --reuid=postgres --regid=postgres --init-groups';
const RESTORE = `printf "delete from shop.words;\\ninsert into shop.words values ('restored');\\n" > $disk/restore.sql
  echo "init_file=$disk/restore.sql" >> $data/my.cnf`;

async function powerLoss({ disk, act, records, type }: ServiceRun): Promise<void> {
  disk.cutPower('lost');
  await act('kill');
  disk.remount();
  // The next epoch begins without a finding in the cluster's state.
  records.judgeRestart(type, null);
}

it.each([
  {
    type: 'redis',
    name: 'preload-file',
    add: `mkdir $data/conf.d; echo "include $data/conf.d/*.conf" >> $data/redis.conf
      printf '"Preload-File" rdb:/backup.rdb\\r\\n' > $data/conf.d/restore.conf`,
    remove: 'rm $data/conf.d/restore.conf',
  },
  {
    type: 'redis',
    name: 'replicaof',
    add: 'echo "slaveof $ip 1" >> $data/redis.conf',
    remove: 'sed -i /^slaveof/d $data/redis.conf',
  },
  { type: 'mariadb', name: 'init-file', add: RESTORE, remove: 'sed -i /^init_f/d $data/my.cnf' },
  {
    type: 'postgresql',
    name: 'standby.signal',
    add: `echo "recovery_target = immediate" >> $data/postgresql.conf; touch $data/standby.signal`,
    remove: 'rm $data/standby.signal',
  },
  {
    type: 'postgresql',
    name: 'recovery.signal',
    add: 'touch $data/recovery.signal',
    remove: 'rm $data/recovery.signal',
  },
])('$name under a running $type stops each start, also after a power loss', async (row) => {
  const service = await serving(row.type);
  const { shell, act, newAgent, definition, context } = service;
  await act('monitor');
  await shell(`${row.add}; sync -f $data`);
  const next = await newAgent().checkNextStart(definition, context);
  expect(next).toMatchObject({ code: 'RESTART_UNSAFE' });
  expect(await service.complaint()).toMatchObject({
    status: 190,
    code: CODE,
    isRestartUnsafe: true,
  });
  await service.write('second');
  await powerLoss(service);
  await service.expectRefusal(CODE, row.name);
  await shell(row.remove);
  await start(service);
  expect(await service.read()).toEqual(['first', 'second']);
  expect(await act('monitor')).toMatchObject({ status: 0 });
});

describe('`data accept`', () => {
  it('allows the setting for one start', async () => {
    const service = await serving('mariadb');
    const { shell, act, records } = service;
    await act('stop');
    await shell(RESTORE);
    records.accept('mariadb', { empty: true });
    await service.expectRefusal(CODE, /data accept \S+ mariadb`/);
    records.accept('mariadb');
    await start(service);
    await service.write('second');
    await powerLoss(service);
    await service.expectRefusal(CODE);
    await shell('echo "set global max_connections = 99;" > $disk/restore.sql');
    await start(service);
    expect(await service.read()).toEqual(['restored', 'second']);
  });

  it('keeps the log that Redis may replace', async () => {
    const { shell, act, records } = await serving('redis');
    await act('stop');
    await shell('echo "replicaof $ip 1" >> $data/redis.conf');
    records.accept('redis');
    expect(await act('start')).toMatchObject({ status: expect.toBeOneOf([0, 190]) });
    await shell('rm -r $data/appendonlydir');
    expect(await shell('cat $data/appendonlydir.replaced-*/*/*.incr.aof')).toContain('first');
  });

  it('lets a recovery of PostgreSQL go on after a power loss, until it has ended', async () => {
    const service = await serving('postgresql');
    const { shell, act, records } = service;
    await act('stop');
    await shell(
      `echo "recovery_target_name = never" >> $data/postgresql.conf; touch $data/standby.signal; sync -f $data`,
    );
    records.accept('postgresql');
    const isUp = { status: expect.toBeOneOf([0, 190]) };
    expect(await act('start')).toMatchObject(isUp);
    await powerLoss(service);
    expect(await act('start')).toMatchObject(isUp);
    await shell('sed -i /^recovery_target/d $data/postgresql.conf');
    await act('stop');
    expect(await act('start')).toMatchObject(isUp);
    await shell(`${AS_POSTGRES} $run+bin/psql -h $run -c 'select pg_promote()'`);
    await service.write('second');
    await takeOver(service);
    expect(await service.read()).toEqual(['first', 'second']);
  });
});

it('data that move in with such a setting are refused', async () => {
  const service = await prepareService('redis');
  await service.shell(`install -d -o redis -g redis $data; cd $data; touch appendonly.aof
    printf 'requirepass secret\\npreload-file rdb:/backup.rdb\\n' > redis.conf; chown redis: *`);
  expect(await service.act('start')).toMatchObject({ code: CODE });
});

it('without the check, the same setting erases the keys of Redis', async () => {
  const careless: Service = {
    ...redis.service,
    inspect: async (site, setup) => ({
      ...(await redis.service.inspect(site, setup)),
      replacing: async () => null,
    }),
  };
  const service = await prepareService('redis', { service: careless });
  await start(service);
  await service.write('first');
  service.client(
    `redis-server --bind ${service.ip} --port 6380 --dir ${service.home} --repl-diskless-sync-delay 0`,
  );
  await service.shell('echo "replicaof $ip 6380" >> $data/redis.conf');
  await service.act('stop');
  await service.act('start');
  await expect.poll(service.read, { timeout: 30_000 }).toEqual([]);
});
