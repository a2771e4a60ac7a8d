# patroni.sh NODE TUNING MAX_WAL_SIZE DATA STATE LOGS, in a node: starts etcd and Patroni. The last three arguments
# are directories: for the database, for the log of etcd, and for the output of both programs.
set -e
me=$1 tuning=$2 wal=$3 data=$4/postgresql state=$5 logs=$6 net=10.99.3
# These are the least values that Patroni's manual allows, and that it enforces since version 3.2.
[ "$tuning" = postgresql ] && times= || times='ttl: 20, loop_wait: 1, retry_timeout: 3'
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
  dcs: {$times}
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
env -i setsid etcd --name "node$me" --data-dir "$state/etcd" \
  --listen-peer-urls "http://$ip:2380" --initial-advertise-peer-urls "http://$ip:2380" \
  --listen-client-urls "http://$ip:2379" --advertise-client-urls "http://$ip:2379" \
  --initial-cluster "node1=http://$net.11:2380,node2=http://$net.12:2380,node3=http://$net.13:2380" \
  </dev/null >"$logs/etcd.log" 2>&1 &
env -i PATH=/usr/bin:/bin HOME="$data" LANG=C.UTF-8 \
  setsid setpriv --reuid=postgres --regid=postgres --init-groups patroni "$data/patroni.yml" \
  </dev/null >"$logs/peer.log" 2>&1 &
