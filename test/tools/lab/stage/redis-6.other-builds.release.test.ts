/** Redis 6 moves in with the settings of its package: loopback, protected mode, and no password. */
import { expect, it, onTestFinished } from 'vitest';
import { provideBuild } from '../../sandbox/builds.ts';
import { REDIS } from '../../sandbox/needs.ts';
import { floatingAddress } from '../lab-config.ts';
import { Stage } from './stage.ts';

it('no other machine reads its keys without a password', { timeout: 240_000 }, async () => {
  const program = `${provideBuild('redis-6')}/bin/redis-server`;
  const stage = await Stage.open({ needs: REDIS });
  onTestFinished(() => stage.close());
  const group = await stage.serviceGroup('db', 0, { type: 'redis', program });
  const get = (options = '') =>
    stage.client(`redis-cli -h ${floatingAddress(0)} ${options} get session 2>&1 || true`);
  await stage.apply([{ ...group, resources: group.resources.slice(0, -1) }]);
  await stage.served('db', 1);
  await stage.ok(
    1,
    `mkdir /srv/db/data; cd /srv/db/data; printf 'bind 127.0.0.1\\nprotected-mode yes\\n' > redis.conf
    ${program} redis.conf > /dev/null & until redis-cli -e set session token; do kill -0 $! || exit 1; done
    redis-cli shutdown save; wait`,
  );
  expect((await stage.apply([group], '--yes')).output).toContain('SERVICE_WITHOUT_LOGIN');
  expect(await get()).not.toContain('token');

  await stage.ok(1, 'echo requirepass secret >> /srv/db/data/redis.conf');
  expect(await stage.apply([group], '--yes')).toMatchObject({ status: 0 });
  expect(await get()).toContain('NOAUTH');
  expect(await get('--no-auth-warning -a secret')).toBe('token');
});
