import { service } from '../../../../src/resources/types/postgresql/program.ts';
import { POSTGRESQL, POSTGRESQL_BIN } from '../../sandbox/needs.ts';
import type { ServiceFixture } from './fixture.ts';

const AS_POSTGRES = 'setpriv --reuid=postgres --regid=postgres --init-groups';
const PSQL = `${POSTGRESQL_BIN}/psql -XAtw`;
const CLIENT = `PGPASSWORD=secret ${PSQL} -U postgres -h $ip`;
const ADMIT = "alter user postgres password 'secret'; create table words (word text)";

export const postgresql: ServiceFixture = {
  service,
  needs: POSTGRESQL,
  admit: `${AS_POSTGRES} ${PSQL} -h $run -c "${ADMIT}"`,
  write: `${CLIENT} -c "insert into words values ('$word')"`,
  read: `${CLIENT} -c 'table words'`,
  limitClients: "printf 'max_connections=5\\nmax_wal_senders=0\\n' >> $data/postgresql.conf",
  harden: `sed -i s/peer$/scram-sha-256/ $data/pg_hba.conf
    ${CLIENT} -c 'select pg_reload_conf()'`,
  essentials: ['$data/PG_VERSION', '$data/base', '$data/global/pg_control'],
  localPlace: `install -d -o postgres $home/space
    ${CLIENT} -c "create tablespace fast location '$home/space'"`,
  existing: {
    make: `private /var/lib/postgresql /var/log/postgresql
      service postgresql start
      ${AS_POSTGRES} ${PSQL} -c "${ADMIT}; insert into words values ('old')"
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
