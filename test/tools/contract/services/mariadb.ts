import { service } from '../../../../src/resources/types/mariadb/program.ts';
import { commandsUnder } from '../../lab/first-hour/manual.ts';
import { MARIADB } from '../../sandbox/needs.ts';
import type { ServiceFixture } from './fixture.ts';

const ROOT = 'mariadb --no-defaults -S $run/socket';
const CLIENT = 'mariadb --no-defaults -N -h $ip -u client -psecret';
const ADMIT = `create database shop; create table shop.words (word text);
  grant all on shop.* to client@'127.%' identified by 'secret'`;
/** The commands of the migration guide that write my.cnf. */
export const COLLECT_SETTINGS = commandsUnder('Migrate MariaDB')
  .filter(({ text }) => text.endsWith('/my.cnf'))
  .map(({ text }) => text.replace('/srv/shop/mariadb', '$data'))
  .join('\n');

export const mariadb: ServiceFixture = {
  service,
  needs: MARIADB,
  admit: `${ROOT} -e "${ADMIT}"`,
  write: `${CLIENT} -e "insert into shop.words values ('$word')"`,
  read: `${CLIENT} -e 'select word from shop.words'`,
  limitClients: 'echo max-connections=10 >> $data/my.cnf',
  harden: `${ROOT} -e "drop user mysql@localhost; alter user root@localhost identified by 'other'"`,
  essentials: ['$data/ibdata1', '$data/mysql', '$data/my.cnf'],
  localPlace: `install -d -o mysql $home/space; ln -s $home/space $data/fast
    ${ROOT} -e 'create table fast.words (word text)'`,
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
