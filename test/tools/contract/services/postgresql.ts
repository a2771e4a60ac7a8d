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
};
