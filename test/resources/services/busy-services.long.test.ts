/** The monitors of MariaDB and Redis tell a busy server from a broken one. */
import { appendFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { service as mariadb } from '../../../src/resources/services/mariadb/program.ts';
import { service as redis } from '../../../src/resources/services/redis/program.ts';
import { provide } from '../../tools/sandbox/packages.ts';
import { runService } from '../support/service-run.ts';

provide({ mariadbd: 'mariadb-server', 'redis-server': 'redis-server' });

/** With this start timeout, a busy application has no time left. */
const IMPATIENT = { startTimeoutMs: 0 };

async function redisWith(setting: string) {
  const service = await runService('redis', redis);
  await service.act('stop');
  appendFileSync(`${service.directory}/data/redis.conf`, `${setting}\n`);
  await service.act('start');
  const password = `$(sed -n 's/^requirepass //p' ${service.directory}/data/redis.conf)`;
  return { ...service, cli: `redis-cli -s ${service.run}/socket -a ${password}` };
}

it('MariaDB is only degraded while idle sessions of root hold all connections', async () => {
  const { directory, run, act, client, complaint } = await runService('mariadb', mariadb);
  await act('stop');
  appendFileSync(`${directory}/data/my.cnf`, 'max-connections=10\n');
  await act('start');
  const session = `mariadb --no-defaults -S ${run}/socket`;
  for (let count = 0; count < 11; count++) client(session);
  const full = { status: 190, detail: expect.stringContaining('Too many connections') };
  expect(await complaint()).toMatchObject(full);
  expect(await act('monitor', IMPATIENT)).toMatchObject(full);
});

it('Redis is only degraded while it has too many clients', async () => {
  const { cli, client, complaint } = await redisWith('maxclients 1');
  client(`${cli} blpop nothing 0`);
  expect(await complaint()).toMatchObject({
    status: 190,
    detail: expect.stringContaining('max number of clients'),
  });
});

it('Redis is busy in a script, and suspect if the script never ends', async () => {
  const { cli, act, client, complaint } = await redisWith('busy-reply-threshold 100');
  client(`${cli} eval 'while true do end' 0`);
  expect(await complaint()).toMatchObject({ code: 'RESOURCE_BUSY' });
  expect(await act('monitor', IMPATIENT)).toMatchObject({ status: 1 });
});
