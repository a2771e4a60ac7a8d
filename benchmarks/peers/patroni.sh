# patroni.sh NODE TUNING MAX_WAL_SIZE DIRECTORY, in a node: starts Patroni, which needs etcd.sh on all three nodes.
set -e
me=$1 tuning=$2 wal=$3 data=$4/postgresql net=10.99.3
# Patroni's manual names these as the minimums, and since version 3.2 it raises smaller values to them.
# - ttl: the leader's lock outlives its last renewal by this long, so it is nearly all of the outage.
# - loop_wait: how often the leader renews the lock, and a replica looks at it.
# - retry_timeout: how long the leader tries to reach etcd. loop_wait and twice this time must fit into ttl,
#   so that a leader that is cut off stops before another begins. Patroni needs no other fencing.
shortest='ttl: 20, loop_wait: 1, retry_timeout: 3'
case $tuning in
postgresql) settings= ;;
postgresql-tuned) settings=$shortest ;;
# Without synchronous_mode_strict, the primary goes on when it loses its standby, as it does under Holdfast.
postgresql-sync) settings="$shortest, synchronous_mode: true" ;;
esac
ip=$net.1$me
install -d -o postgres "$data"
cat > "$data/patroni.yml" <<END
scope: lab
name: node$me
restapi: {listen: '$ip:8008', connect_address: '$ip:8008'}
etcd3: {hosts: '$net.11:2379,$net.12:2379,$net.13:2379'}
# The nodes share a kernel, which none of them may reset.
watchdog: {mode: 'off'}
bootstrap:
  dcs: {$settings}
  initdb: [data-checksums]
  pg_hba: [host all all samenet scram-sha-256, host replication all samenet scram-sha-256]
postgresql:
  listen: '$ip:5432'
  connect_address: '$ip:5432'
  data_dir: $data/data
  bin_dir: $POSTGRESQL_BIN
  pgpass: $data/pgpass
  parameters: {unix_socket_directories: $data, max_wal_size: $wal, checkpoint_warning: 0}
  authentication:
    superuser: {username: postgres, password: $PASSWORD}
    replication: {username: replica, password: $PASSWORD}
END
chmod 644 "$data/patroni.yml"
cd /
env -i PATH=/usr/bin:/bin HOME="$data" LANG=C.UTF-8 \
  setsid setpriv --reuid=postgres --regid=postgres --init-groups patroni "$data/patroni.yml" \
  </dev/null >/lab/peer.log 2>&1 &
