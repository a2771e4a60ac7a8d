import { service } from '../../../../src/resources/services/mariadb/program.ts';
import { commandsUnder } from '../../lab/first-hour/manual.ts';
import { MARIADB } from '../../sandbox/needs.ts';
import { HAS_BACKLOG, NEW_CERTIFICATE, type ServiceFixture } from './fixture.ts';

export const ADMIT = `create database shop; create table shop.words (word text);
  create user client@'127.%' identified by 'secret'; grant all on shop.* to client@'127.%'`;
/** The commands of the migration guide that write my.cnf. */
export const COLLECT_SETTINGS = commandsUnder('Migrate MariaDB')
  .filter(({ text }) => text.endsWith('/my.cnf'))
  .map(({ text }) => text.replace('/srv/shop/mariadb', '$data'))
  .join('\n');

/** What is the same for MariaDB and MySQL. `program` is the client. */
export function familyFixture(program: string, user: string) {
  const root = `${program} --no-defaults -N -S $run/socket`;
  const client = `${program} --no-defaults -N -h $ip -P $port -u client -psecret`;
  const fixture = {
    admit: `${root} -e "${ADMIT}"`,
    write: `${client} -e "insert into shop.words values ('$word')"`,
    read: `${client} -e 'select word from shop.words'`,
    limitClients: 'echo max-connections=10 >> $data/my.cnf',
    harden: `${root} -e "drop user ${user}@localhost"`,
    outsiders: {
      'a slow download': {
        begin: `table=information_schema.collations
          ${client} -q -e "select * from $table a, $table b, $table c" | sleep 900`,
        isReady: HAS_BACKLOG,
      },
    },
    needFile: `${NEW_CERTIFICATE}; chown ${user} $file
      printf 'ssl-cert=%s\\nssl-key=%s\\n' $file $file >> $data/my.cnf`,
    override: 'echo innodb_flush_log_at_trx_commit=2 >> $data/my.cnf',
    localClients: {
      settings: 'echo socket=$sockets/mysql.sock >> $data/my.cnf',
      socket: 'mysql.sock',
      read: `${program} --no-defaults -N -S $sockets/mysql.sock -e 'select word from shop.words'`,
    },
  };
  return { fixture, root };
}

const { fixture, root } = familyFixture('mariadb', 'mysql');

export const mariadb: ServiceFixture = {
  ...fixture,
  service,
  needs: MARIADB,
  harden: `${fixture.harden}; ${root} -e "alter user root@localhost identified by 'other'"`,
  essentials: ['$data/ibdata1', '$data/mysql', '$data/my.cnf'],
  localPlace: `install -d -o mysql $home/space; ln -s $home/space $data/fast
    ${root} -e 'create table fast.words (word text)'`,
  existing: {
    make: `private /var/lib/mysql
      install -d -o mysql /run/mysqld
      mariadbd --user=mysql &
      until mariadb-admin --silent ping; do kill -0 $!; done
      mariadb -e "${ADMIT}; insert into shop.words values ('old'); shutdown"
      wait
      cp -a /var/lib/mysql $data`,
    refusal: {
      code: 'SERVICE_DATA_UNSUITABLE',
      advice: 'my.cnf',
      convert: COLLECT_SETTINGS,
    },
  },
};
