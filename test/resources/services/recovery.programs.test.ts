/** The flush, the bound of the log and the estimate of a recovery, with the real databases. */
import { describe, expect, it, vi } from 'vitest';
import { prepareService, type ServiceRun, stoppedService } from '../support/service-run.ts';

vi.setConfig({ testTimeout: 180_000 });

const PSQL = 'setpriv --reuid=postgres --regid=postgres --clear-groups $run+bin/psql -XAtw -h $run';
const MARIADB = 'mariadb --no-defaults -N -S $run/socket';

const restart = async ({ act, definition }: ServiceRun, more: Record<string, number>) => {
  await act('stop');
  const parameters = { ...definition.parameters, ...more };
  expect(await act('start', { parameters })).toMatchObject({ status: 0 });
};

describe.each([
  {
    type: 'postgresql',
    twoMib: `${PSQL} -c "create table filler as select repeat('x', 200) from generate_series(1, 10000)"`,
    refuseLogin: `sed -i '1i local all all reject' $data/pg_hba.conf; ${PSQL} -c 'select pg_reload_conf()'`,
  },
  {
    type: 'mariadb',
    twoMib: `${MARIADB} shop -e "create table filler as select repeat('x', 200) x from seq_1_to_10000"`,
    refuseLogin: `${MARIADB} -e 'drop user mysql@localhost'`,
  },
])('$type', ({ type, twoMib, refuseLogin }) => {
  it('estimates its recovery, which a flush shortens, unless it refuses the login', async () => {
    const service = await prepareService(type, { parameters: { 'recovery-rate': 1 } });
    const { act, shell, agent, definition, context } = service;
    await act('start');
    await service.admit();
    await shell(twoMib);
    expect((await act('monitor')).recoveryMs).toBeGreaterThan(1_500);
    expect(await agent.flush(definition, context)).toMatchObject({ status: 0 });
    expect((await act('monitor')).recoveryMs).toBeLessThan(500);
    await shell(refuseLogin);
    await expect.poll(() => act('monitor'), { timeout: 30_000 }).not.toHaveProperty('recoveryMs');
    expect(await agent.flush(definition, context)).toMatchObject({ status: 1 });
  });

  it('reports a recovery only after a crash', async () => {
    const { act, write, read } = await stoppedService(type);
    expect(await act('start')).not.toHaveProperty('hasRecovered');
    await write('second');
    await act('kill');
    expect(await act('start')).toMatchObject({ status: 0, hasRecovered: true });
    expect(await read()).toEqual(['first', 'second']);
  });
});

it('mariadb ends its flush while clients keep writing', async () => {
  const { act, admit, shell, agent, definition, context } = await prepareService('mariadb');
  await act('start');
  await admit();
  await shell(`${MARIADB} shop -e 'create table counter (n int)'`);
  const writers = [1, 2, 3, 4].map(() =>
    shell(`${MARIADB} shop --delimiter=// -e 'loop insert counter values (1); end loop' || true`),
  );
  const rows = async () => Number(await shell(`${MARIADB} shop -e 'select count(*) from counter'`));
  await expect.poll(rows, { timeout: 30_000 }).toBeGreaterThan(100);
  expect(await agent.flush(definition, context)).toMatchObject({ status: 0 });
  expect(await act('stop')).toMatchObject({ status: 0, detail: '' });
  await Promise.all(writers);
});

describe('postgresql', () => {
  const show = (name: string) => `${PSQL} -c 'show ${name}'`;

  it('gets a log that fits `recovery-time`, and never a larger one than its own', async () => {
    const service = await stoppedService('postgresql');
    const sizeWith = async (more: Record<string, number>) => {
      await restart(service, more);
      return (await service.shell(show('max_wal_size'))).trim();
    };
    expect(await sizeWith({})).toBe('1GB');
    expect(await sizeWith({ 'recovery-time': 3_000 })).toBe('96MB');
    expect(await sizeWith({ 'recovery-time': 1 })).toBe('32MB');
    await service.shell('echo max_wal_size = 40MB >> $data/postgresql.conf');
    expect(await sizeWith({ 'recovery-time': 3_000 })).toBe('40MB');
    expect(await service.read()).toEqual(['first']);
  });

  it('syncs its file system at once in a recovery, and not each file', async () => {
    const { act, shell } = await stoppedService('postgresql');
    await act('start');
    expect(await shell(show('recovery_init_sync_method'))).toBe('syncfs\n');
  });

  it('gets two segments of its log, however large they are', async () => {
    const service = await stoppedService('postgresql');
    const asPostgres = 'setpriv --reuid=postgres --regid=postgres --clear-groups';
    await service.shell(`${asPostgres} $run+bin/pg_resetwal --wal-segsize=32 $data`);
    service.records.accept(service.type);
    await restart(service, { 'recovery-time': 1 });
    expect(await service.shell(show('max_wal_size'))).toBe('64MB\n');
  });
});
