# initdb.sh DIRECTORY MAX_WAL_SIZE: creates the database for Pacemaker, with the checksums and the logins of Holdfast's.
set -e
install -d -o postgres -m 700 "$1"
cd /
echo "$PASSWORD" | setpriv --reuid=postgres --regid=postgres --init-groups bash -c \
  '"$0/initdb" --no-sync --locale=C.UTF-8 --data-checksums --auth-local=peer --auth-host=scram-sha-256 \
    --pwfile=<(cat) "$1"' "$POSTGRESQL_BIN" "$1"
printf 'host %s all samenet scram-sha-256\n' all replication >> "$1/pg_hba.conf"
printf '%s\n' "listen_addresses = '*'" "max_wal_size = $2" 'checkpoint_warning = 0' >> "$1/postgresql.conf"
