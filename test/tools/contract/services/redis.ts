import { service } from '../../../../src/resources/types/redis/program.ts';
import { REDIS } from '../../sandbox/needs.ts';
import type { ServiceFixture } from './fixture.ts';

const PASSWORD = "$(sed -n 's/^requirepass //p' $data/redis.conf)";
const CLIENT = `REDISCLI_AUTH=${PASSWORD} redis-cli -e -h $ip`;

export const redis: ServiceFixture = {
  service,
  needs: REDIS,
  admit: '',
  write: `${CLIENT} rpush words $word | grep -x '[0-9][0-9]*'`,
  read: `${CLIENT} lrange words 0 -1`,
  limitClients: 'echo maxclients 10 >> $data/redis.conf',
  harden: `printf 'rename-command %s ""\\n' CONFIG INFO FLUSHALL >> $data/redis.conf`,
};
