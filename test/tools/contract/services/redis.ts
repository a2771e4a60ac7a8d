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
  essentials: [
    '$data/appendonlydir',
    '$data/appendonlydir/appendonly.aof.manifest',
    '$data/redis.conf',
  ],
  localPlace: 'mv $data/appendonlydir $home; ln -s $home/appendonlydir $data',
  saving: {
    turnOff: `${CLIENT} config set appendonly no`,
    turnOn: `${CLIENT} config set appendonly yes
      while ${CLIENT} info persistence | grep -E 'aof_rewrite_(in_progress|scheduled):1'; do :; done`,
    dump: `${CLIENT} save`,
    shutDown: `${CLIENT} shutdown`,
  },
  existing: {
    make: `private /var/lib/redis /var/log/redis
      setpriv --reuid=redis --regid=redis --init-groups redis-server /etc/redis/redis.conf --daemonize no &
      until redis-cli -e rpush words old; do kill -0 $!; done
      redis-cli shutdown
      wait
      cp -a /var/lib/redis $data
      cp -a /etc/redis/redis.conf $data`,
  },
};
