/** What the commands say about settings that a server would refuse, has not taken up, or uses against its clients. */
import { beforeAll, expect, test, vi } from 'vitest';
import { MARIADB, REDIS } from '../../sandbox/needs.ts';
import { floatingAddress } from '../lab-config.ts';
import { SOON } from './runbook.ts';
import { Stage } from './stage.ts';

vi.setConfig({ testTimeout: 240_000, hookTimeout: 240_000 });

const BROUGHT = { type: 'redis', directory: '/srv/db/redis' };

let stage: Stage;

beforeAll(async () => {
  stage = await Stage.open({
    needs: { ...MARIADB, ...REDIS },
    // A busy test machine must not cause a failover.
    timeouts: { detectionMs: 2_000, leaseMs: 6_000 },
  });
  return () => stage.close();
});

const status = async () => (await stage.run(3, 'holdfast status')).output;
const withService = (...more: readonly object[]) =>
  stage.serviceGroup('db', 0, { type: 'mariadb' }).then((group) => ({
    ...group,
    resources: [...group.resources, ...more],
  }));

test('a misspelt option stops a move, and a correct one is a pending restart', async () => {
  const settings = '/srv/db/data/my.cnf';
  await stage.apply([await withService()]);
  await stage.served('db', 1);
  const move = await stage.run(1, `echo max_conections=500 >> ${settings}; holdfast move db node2`);
  expect(move.output).toMatch(/RESTART_UNSAFE.*unknown variable 'max_conections \.\.\.'/s);
  await stage.served('db', 1);

  await stage.ok(1, `sed -i s/conections/connections/ ${settings}`);
  await expect
    .poll(status, SOON)
    .toContain('a restart is pending for mariadb (changed: max-connections)');
  await expect.poll(status, SOON).not.toContain('alert');
  await stage.ok(3, 'holdfast move db node2');
  expect(await status()).not.toContain('SERVICE_RESTART_PENDING');
});

test("Debian's Redis moves in only on its own port, and `apply` says that it is protected", async () => {
  await stage.ok(2, 'cp -a /var/lib/redis /srv/db; cp -a /etc/redis/redis.conf /srv/db/redis');
  const conflict = await stage.apply([await withService({ ...BROUGHT, port: 6380 })], '--yes');
  expect(conflict.output).toMatch(/"port" 6379, but the resource has port 6380/);

  const { output } = await stage.apply([await withService(BROUGHT)], '--yes');
  expect(output).toMatch(/SERVICE_LOCKED_OUT: protected mode/);
  expect(await status()).toMatch(/SERVICE_LOCKED_OUT: protected mode/);
  expect(await stage.client(`redis-cli -h ${floatingAddress(0)} ping`)).toMatch(/^DENIED/);
});

test('a new port in the settings stops a move until the resource has it too', async () => {
  const move = await stage.run(
    2,
    'echo port 6380 >> /srv/db/redis/redis.conf; holdfast move db node1',
  );
  expect(move.output).toMatch(/"port" 6380, but the resource has port 6379/);
  const applied = await stage.apply([await withService({ ...BROUGHT, port: 6380 })], '--yes');
  expect(applied.status, applied.output).toBe(0);
  expect(await stage.client(`redis-cli -h ${floatingAddress(0)} -p 6380 ping`)).toMatch(/^DENIED/);
});

test('a SIGTERM to a healthy Redis with a password leaves no alert', async () => {
  const pid = '$(cat /run/holdfast.db/redis/pid)';
  await stage.ok(
    2,
    'echo requirepass secret >> /srv/db/redis/redis.conf; holdfast restart db redis',
  );
  const before = await stage.ok(
    2,
    `redis-cli -h ${floatingAddress(0)} -p 6380 -a secret set a 1; echo ${pid}`,
  );
  await stage.ok(2, `kill ${pid}`);
  const now = async () => (await stage.run(2, `echo ${pid}`)).output.trim();
  await expect.poll(now, SOON).toSatisfy((text) => /^\d+$/.test(text) && !before.endsWith(text));
  await stage.served('db', 2);
  expect(await stage.ok(2, 'ls /srv/db/redis')).not.toContain('kept');
  await expect.poll(status, SOON).not.toContain('SERVICE_');
});
