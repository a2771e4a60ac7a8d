import { service } from '../../../../src/resources/services/mysql/program.ts';
import { commandsUnder } from '../../lab/first-hour/manual.ts';
import { homeOf } from '../../sandbox/builds.ts';
import type { ServiceFixture } from './fixture.ts';
import { ADMIT, familyFixture } from './mariadb.ts';

/** The statements with which the migration guide lets the monitor in. */
const ADMIT_MONITOR = commandsUnder('Migrate MySQL')
  .flatMap(({ text }) => /^mysql -e "(.*)"$/.exec(text)?.[1] ?? [])
  .join('; ')
  .replaceAll('mysql@', 'nobody@');

export function mysqlOf(build: 'mysql-8' | 'mysql-9'): ServiceFixture {
  const bin = `${homeOf(build)}/bin`;
  const { fixture } = familyFixture(`${bin}/mysql`, 'nobody');
  const server = `${bin}/mysqld --no-defaults --user=nobody --datadir=$home/old`;
  const root = `${bin}/mysql --no-defaults -S $home/old/socket`;
  return {
    ...fixture,
    service,
    type: 'mysql',
    build,
    needs: {},
    parameters: { program: `${bin}/mysqld`, user: 'nobody' },
    diskSize: '1G',
    essentials: ['$data/ibdata1', '$data/mysql.ibd', '$data/mysql', '$data/my.cnf'],
    localPlace: 'echo log-bin=$home/binlog >> $data/my.cnf',
    existing: {
      make: `install -d -o nobody $home/old
        ${server} --initialize-insecure
        ${server} --socket=$home/old/socket --mysqlx=off &
        until ${root} -e 'select 1'; do kill -0 $!; done
        ${root} -e "${ADMIT_MONITOR}; ${ADMIT}; insert into shop.words values ('old'); shutdown"
        wait
        cp -a $home/old $data`,
      refusal: {
        code: 'SERVICE_DATA_UNSUITABLE',
        advice: 'my.cnf',
        convert: "printf '[mysqld]\\nmysqlx=off\\n' > $data/my.cnf",
      },
    },
  };
}
