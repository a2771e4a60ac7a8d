/** Settings that turn away each client of another machine, with Debian's programs. */
import { expect, it, vi } from 'vitest';
import { serving } from '../../tools/contract/service-steps.ts';

vi.setConfig({ testTimeout: 180_000 });

const SQL = 'mariadb --no-defaults -S $run/socket -e';

it.each([
  { type: 'redis', lock: 'echo > $data/redis.conf', words: /protected mode.*requirepass/ },
  { type: 'redis', lock: 'echo user default off >> $data/redis.conf', words: /no user is on/ },
  {
    type: 'postgresql',
    lock: 'sed -i /samenet/d $data/pg_hba.conf',
    words: /pg_hba.conf admits no/,
  },
  {
    type: 'postgresql',
    lock: "sed -i '/samenet/s/^host/hostssl/' $data/pg_hba.conf; echo ssl = off >> $data/postgresql.conf",
    words: /"ssl" is off/,
  },
  { type: 'mariadb', lock: 'echo skip-networking >> $data/my.cnf', words: /skip-networking/ },
  {
    type: 'mariadb',
    lock: `${SQL} "rename user client@'127.%' to client@localhost"`,
    words: /each account is for localhost/,
  },
  {
    type: 'nginx',
    lock: "echo 'allow 127.0.0.1; deny all;' >> $data/server.conf",
    words: /"deny all"/,
  },
  {
    type: 'samba',
    lock: "printf '[global]\\nhosts allow = 127.0.0.1\\n' >> $data/shares.conf",
    words: /"hosts allow"/,
  },
  { type: 'opensmtpd', lock: "sed -i 's/from any //' $data/rules.conf", words: /"match" rule/ },
])('$type is reported at once after `$lock`, and goes on', async ({ type, lock, words }) => {
  const { shell, act, agent, definition, context, records } = await serving(type);
  const check = () => act('monitor', { monitorTimeoutMs: 60_000 });
  expect(await check()).toMatchObject({ status: 0 });
  await shell(lock);
  await act('stop');
  expect(await act('start')).toMatchObject({ status: 0 });

  const lockedOut = {
    status: 190,
    code: 'SERVICE_LOCKED_OUT',
    detail: expect.stringMatching(words),
  };
  const { promise: news, resolve } = Promise.withResolvers();
  agent.watch(definition, context, resolve);
  expect(await news).toMatchObject(lockedOut);
  expect([await check(), await check()]).toMatchObject([lockedOut, lockedOut]);
  expect(records.unsafeRestart).toBeNull();
});

it('the alert about Redis ends when a command has given it a password', async () => {
  const { shell, act } = await serving('redis');
  const check = () => act('monitor', { monitorTimeoutMs: 60_000 });
  await act('stop');
  await shell('echo > $data/redis.conf');
  await act('start');
  expect(await check()).toMatchObject({ code: 'SERVICE_LOCKED_OUT' });
  await shell(`redis-cli -s $run/socket config set requirepass secret
    echo requirepass secret > $data/redis.conf`);
  const outcome = await check();
  expect(outcome).toMatchObject({ status: 0 });
  expect(outcome.pendingRestart).toBeUndefined();
});
