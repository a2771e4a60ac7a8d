/** The recipe for Redis. Its probe reports the loading of the data as progress. */
import {
  as,
  DURABLE,
  firstStart,
  ownedBy,
  RANDOM_PASSWORD,
  type Recipe,
  script,
} from './recipe.ts';

export const redis: Recipe = {
  about: 'A Redis server that syncs each write',
  write({ directory, run, ip }) {
    const data = `${directory}/data`;
    const create = `chmod 700 $new
echo "requirepass ${RANDOM_PASSWORD}" > $new/redis.conf`;
    const ask = `export REDISCLI_AUTH="$(sed -n 's/^requirepass //p' ${data}/redis.conf | tr -d '"')"
state=$(redis-cli -s ${run}/socket info persistence 2>&1) || true
case $state in
  *loading_loaded_perc*) echo "$state" | grep loading_loaded_perc; exit 75;; # progress
  *aof_last_write_status:err*) echo 'Redis cannot write its log'; exit 190;; # degraded
  *BUSY*) echo 'a script blocks Redis'; exit 75;; # busy, without progress
  *loading:0*) ;;
  *) # Only a client on TCP can read this refusal. It shows that the one loop of Redis runs.
    redis-cli -h ${ip} ping 2>&1 | grep -om1 'max number of clients' && exit 190
    echo "$state"; exit 1;;
esac`;
    return {
      install: 'apt install redis-server',
      ports: [6379],
      notes: [
        `The first start writes a random password into ${data}/redis.conf. Add your settings there.`,
      ],
      resources: `- name: redis
  type: application
  needs: [data, address]
  start-timeout: 2min # counts from the last progress of loading
  stop-timeout: 5min # A stop writes a snapshot.
  monitor-interval: 5s
  monitor-timeout: 10s
  parameters:
    recover:${script(4, `install -d -m 700 -o redis ${run}`, firstStart(data, create), ownedBy('redis:redis', data))}
    command: [${as('redis').join(', ')}, redis-server, ${data}/redis.conf,
      --appendonly, "yes", --appendfsync, always, ${DURABLE}
      --dir, ${data}, --unixsocket, ${run}/socket, --bind, "${ip}"]
    readiness:
      command:${script(6, ask)}`,
    };
  },
};
