import { service } from '../../../../src/resources/services/redis/program.ts';
import { homeOf } from '../../sandbox/builds.ts';
import { REDIS } from '../../sandbox/needs.ts';
import { NEW_CERTIFICATE, type ServiceFixture } from './fixture.ts';

const AUTH = "REDISCLI_AUTH=$(sed -n 's/^requirepass //p' $data/redis.conf)";

function fixtureOf(cli: string, user: string) {
  const client = `${AUTH} ${cli} -e -h $ip -p $port`;
  return {
    service,
    admit: '',
    write: `${client} rpush words $word | grep -x '[0-9][0-9]*'`,
    read: `${client} lrange words 0 -1`,
    limitClients: 'echo maxclients 10 >> $data/redis.conf',
    harden: `printf 'rename-command %s ""\\n' CONFIG INFO FLUSHALL >> $data/redis.conf`,
    essentials: [
      '$data/appendonlydir',
      '$data/appendonlydir/appendonly.aof.manifest',
      '$data/redis.conf',
    ],
    localPlace: 'mv $data/appendonlydir $home; ln -s $home/appendonlydir $data',
    saving: {
      turnOff: `${client} config set appendonly no`,
      turnOn: `${client} config set appendonly yes
        while ${client} info persistence | grep -E 'aof_rewrite_(in_progress|scheduled):1'; do :; done`,
      dump: `${client} save`,
      shutDown: `${client} shutdown`,
    },
    outsiders: {
      'a replica that has stalled': {
        settings:
          "printf 'shutdown-timeout 900\\nrepl-diskless-sync-delay 0\\n' >> $data/redis.conf",
        begin: `${AUTH} exec ${cli} -h $ip --replica`,
        isReady: `${client} info replication | grep state=online`,
      },
    },
    needFile: `${NEW_CERTIFICATE}; chown ${user} $file; echo "tls-cert-file $file" >> $data/redis.conf`,
    override: 'echo appendfsync everysec >> $data/redis.conf',
    localClients: {
      settings: 'echo "unixsocket $sockets/redis.sock" >> $data/redis.conf',
      socket: 'redis.sock',
      read: `${AUTH} ${cli} -e -s $sockets/redis.sock lrange words 0 -1`,
    },
  };
}

export const redis: ServiceFixture = {
  ...fixtureOf('redis-cli', 'redis'),
  needs: REDIS,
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

const VALKEY = `${homeOf('valkey')}/bin/valkey`;

export const valkey: ServiceFixture = {
  ...fixtureOf(`${VALKEY}-cli`, 'nobody'),
  type: 'redis',
  build: 'valkey',
  needs: {},
  parameters: { program: `${VALKEY}-server`, user: 'nobody' },
  existing: {
    make: `mkdir $data; echo requirepass secret > $data/redis.conf
      export REDISCLI_AUTH=secret
      ${VALKEY}-server $data/redis.conf --dir $data &
      until ${VALKEY}-cli -e rpush words old; do kill -0 $!; done
      ${VALKEY}-cli shutdown
      wait`,
  },
};
