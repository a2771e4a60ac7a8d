import { service } from '../../../../src/resources/services/postgresql/program.ts';
import { homeOf } from '../../sandbox/builds.ts';
import { POSTGRESQL, POSTGRESQL_BIN } from '../../sandbox/needs.ts';
import { NEW_CERTIFICATE, type ServiceFixture } from './fixture.ts';

const ADMIT = (user: string) =>
  `alter user ${user} password 'secret'; create table words (word text)`;

function fixtureOf(bin: string, user: string, group: string) {
  const asUser = `setpriv --reuid=${user} --regid=${group} --init-groups`;
  const psql = `${bin}/psql -XAtw -d postgres`;
  const login = `-U ${user} -h $ip`;
  const client = `PGPASSWORD=secret ${psql} ${login}`;
  const senders = (kind: string) =>
    `${client} -c 'select application_name, state from pg_stat_replication' | grep '${kind}.streaming'`;
  const fixture = {
    service,
    admit: `${asUser} ${psql} -h $run -c "${ADMIT(user)}"`,
    write: `${client} -c "insert into words values ('$word')"`,
    read: `${client} -c 'table words'`,
    limitClients: "printf 'max_connections=5\\nmax_wal_senders=0\\n' >> $data/postgresql.conf",
    harden: `sed -i s/peer$/scram-sha-256/ $data/pg_hba.conf
      ${client} -c 'select pg_reload_conf()'`,
    essentials: ['$data/PG_VERSION', '$data/base', '$data/global/pg_control'],
    localPlace: `install -d -o ${user} $home/space
      ${client} -c "create tablespace fast location '$home/space'"`,
    outsiders: {
      'an archive that hangs': {
        settings: `echo 'archive_mode = on' >> $data/postgresql.conf
          echo "archive_command = 'trap \\"\\" TERM QUIT; sleep 900'" >> $data/postgresql.conf`,
        begin: `${client} -c 'select pg_switch_wal()'`,
        isReady: `${client} -c "select 1 from pg_ls_archive_statusdir() where name like '%.ready'" | grep 1`,
      },
      'a replica that has stalled': {
        settings: "echo 'host replication all samenet scram-sha-256' >> $data/pg_hba.conf",
        begin: `mkdir $home/wal; PGPASSWORD=secret exec ${bin}/pg_receivewal ${login} -D $home/wal`,
        isReady: senders('pg_receivewal'),
      },
      'a logical subscriber that has stalled': {
        settings: "echo 'wal_level = logical' >> $data/postgresql.conf",
        begin: `export PGPASSWORD=secret
          exec ${bin}/pg_recvlogical ${login} -d postgres -S shop --create-slot --start -f /dev/null`,
        isReady: senders('pg_recvlogical'),
      },
      'a slow download': {
        begin: `${client} -c "copy (select repeat('x', 9999) from generate_series(1, 99999)) to stdout" | sleep 900`,
        isReady: `${client} -c "select 1 from pg_stat_activity where wait_event = 'ClientWrite'" | grep 1`,
      },
    },
    needFile: `${NEW_CERTIFICATE}; chown ${user} $file
      printf "ssl = on\\nssl_cert_file = '$file'\\nssl_key_file = '$file'\\n" >> $data/postgresql.conf`,
    override: 'echo fsync = off >> $data/postgresql.conf',
    localClients: {
      settings: `echo "unix_socket_directories = '$sockets'" >> $data/postgresql.conf`,
      socket: '.s.PGSQL.$port',
      read: `${asUser} ${psql} -h $sockets -c 'table words'`,
    },
  };
  return { fixture, asUser, psql };
}

const debian = fixtureOf(POSTGRESQL_BIN, 'postgres', 'postgres');

export const postgresql: ServiceFixture = {
  ...debian.fixture,
  needs: POSTGRESQL,
  existing: {
    make: `private /var/lib/postgresql /var/log/postgresql
      service postgresql start
      ${debian.asUser} ${debian.psql} -c "${ADMIT('postgres')}; insert into words values ('old')"
      service postgresql stop
      cp -a /var/lib/postgresql/*/main $data
      cp -a /etc/postgresql/*/main/* $data`,
    refusal: {
      code: 'SERVICE_DATA_LOCAL',
      advice: 'data_directory',
      convert:
        "sed -Ei '/^(data_directory|hba_file|ident_file|external_pid_file)/d' $data/postgresql.conf",
    },
  },
};

const BIN_18 = `${homeOf('postgresql-18')}/bin`;
const newest = fixtureOf(BIN_18, 'nobody', 'nogroup');

export const postgresql18: ServiceFixture = {
  ...newest.fixture,
  type: 'postgresql',
  build: 'postgresql-18',
  needs: {},
  parameters: { program: `${BIN_18}/postgres`, user: 'nobody' },
  existing: {
    make: `install -d -o nobody $home/old
      ${newest.asUser} ${BIN_18}/initdb -N --auth-local=peer --auth-host=scram-sha-256 $home/old
      echo 'host all all samenet scram-sha-256' >> $home/old/pg_hba.conf
      ${newest.asUser} ${BIN_18}/pg_ctl -D $home/old -o "-k $home/old" start
      ${newest.asUser} ${newest.psql} -h $home/old -c "${ADMIT('nobody')}; insert into words values ('old')"
      ${newest.asUser} ${BIN_18}/pg_ctl -D $home/old stop
      cp -a $home/old $data`,
  },
};
