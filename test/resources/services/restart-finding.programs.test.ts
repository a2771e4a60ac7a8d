/** What the cluster believes about a restart while the monitor cannot ask the running server. */
import { describe, expect, it, vi } from 'vitest';
import { stoppedService } from '../support/service-run.ts';

vi.setConfig({ testTimeout: 180_000 });

/** A running service. `finding` is what the cluster holds after one more check. */
async function running(type: string) {
  const service = await stoppedService(type);
  await service.act('start');
  const finding = async () => {
    await service.act('monitor', { monitorTimeoutMs: 60_000 });
    return service.records.unsafeRestart;
  };
  return { ...service, finding };
}

describe("while PostgreSQL does not let the monitor's psql in", () => {
  const psql = (user: string, sql: string) =>
    `PGPASSWORD=secret $run+bin/psql -XAtw -h $ip -U ${user} -d postgres -c "${sql}"`;
  const LOCK_OUT = psql(
    'postgres',
    "create user admin superuser password 'secret'; alter user postgres nologin",
  );
  const LET_IN = psql('admin', 'alter user postgres login');
  const BREAK_LOGINS = 'echo host all all samenet scram-sha256 >> $data/pg_hba.conf';
  const FIX_LOGINS = "sed -i '$d' $data/pg_hba.conf";
  const BREAK_SETTINGS = "echo '=' >> $data/postgresql.conf";
  const FIX_SETTINGS = "sed -i '$d' $data/postgresql.conf";

  async function withFaultyLogins() {
    const service = await running('postgresql');
    await service.shell(BREAK_LOGINS);
    expect(await service.finding()).toContain('scram-sha256');
    await service.shell(LOCK_OUT);
    return service;
  }

  it('a finding about pg_hba.conf stays until the server can be asked again', async () => {
    const { shell, finding, complaint } = await withFaultyLogins();
    expect(await finding()).toContain('scram-sha256');
    await shell(FIX_LOGINS);
    expect(await finding()).toContain('scram-sha256');
    expect((await complaint()).detail).toMatch(/cannot be checked again.*not permitted to log in/);
    await shell(LET_IN);
    expect(await finding()).toBeNull();
  });

  it('such a finding outlasts another one, and ends with a restart', async () => {
    const { shell, act, finding } = await withFaultyLogins();
    await shell(BREAK_SETTINGS);
    expect(await finding()).toMatch(/scram-sha256.*syntax error/s);
    await shell(FIX_SETTINGS);
    expect(await finding()).toMatch(/scram-sha256"$/);
    await shell(FIX_LOGINS);
    await act('stop');
    await act('start');
    expect(await finding()).toBeNull();
  });

  it('no finding is invented, and one about another cause ends with its repair', async () => {
    const { shell, finding } = await running('postgresql');
    await shell(LOCK_OUT);
    expect(await finding()).toBeNull();
    await shell(BREAK_SETTINGS);
    expect(await finding()).toContain('syntax error');
    await shell(FIX_SETTINGS);
    expect(await finding()).toBeNull();
  });
});

it("a finding about Redis's log stays while the process cannot be found", async () => {
  const { shell, finding } = await running('redis');
  await shell(`REDISCLI_AUTH=$(sed -n 's/^requirepass //p' $data/redis.conf) \\
    redis-cli -e -h $ip config set appendonly no`);
  await expect.poll(finding, { timeout: 30_000 }).toContain('appendonly yes');
  await shell('rm $run/pid');
  expect(await finding()).toContain('appendonly yes');
});

it.each([
  ['postgresql', 'postgresql.conf'],
  ['nginx', 'server.conf'],
])('each check of %s describes a syntax error in the same words', async (type, file) => {
  const { shell, finding } = await running(type);
  await shell(`echo '= ;' >> $data/${file}`);
  const first = await finding();
  expect(first).toContain(file);
  expect(await finding()).toBe(first);
});

it('an owner that has become unfit withdraws a finding, but makes none', async () => {
  const { shell, finding, records, complaint } = await running('postgresql');
  const BREAK_SETTINGS = "echo '=' >> $data/postgresql.conf";
  await shell(BREAK_SETTINGS);
  expect(await finding()).toContain('syntax error');

  records.change('postgresql', { accounts: ['postgres=1:1'] });
  expect(await finding()).toContain('syntax error');
  await shell("sed -i '$d' $data/postgresql.conf");
  expect(await finding()).toBeNull();
  await shell(BREAK_SETTINGS);
  expect(await complaint()).toMatchObject({
    code: 'SERVICE_ACCOUNT_UNFIT',
    isRestartUnsafe: false,
  });
});
