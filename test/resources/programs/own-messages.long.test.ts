/** Debian's PostgreSQL and MariaDB are killed after many writes. Their next start reports its recovery. */
import { dirname } from 'node:path';
import { expect, it } from 'vitest';
import { POSTGRESQL } from '../../tools/sandbox/needs.ts';
import { provide } from '../../tools/sandbox/packages.ts';
import { POSTGRES } from '../support/database.ts';
import { must } from '../support/shell.ts';
import { slowProgram } from '../support/slow-program.ts';

const DATABASES = [
  {
    progress: 'postgresql',
    user: 'postgres',
    needs: POSTGRESQL,
    create: 'initdb --no-sync data',
    serve: 'postgres -D data -h "" -k $PWD -c max_wal_size=4GB -c logging_collector=on',
    ask: 'psql -h $PWD -U postgres -c',
    write: 'create table t as select generate_series(1, 4000000)',
    says: /^recovering [0-9A-F]{24}, \d+ MiB written$/,
  },
  {
    progress: 'mariadb',
    user: 'mysql',
    needs: { mariadbd: 'mariadb-server' },
    create:
      'mariadb-install-db --no-defaults --datadir=$PWD/data --auth-root-authentication-method=normal',
    serve:
      'mariadbd --no-defaults --datadir=$PWD/data --skip-networking --socket=$PWD/s ' +
      '--innodb-log-file-size=500M --innodb-buffer-pool-size=400M',
    ask: 'mariadb --no-defaults -S $PWD/s -u root test -e',
    write: 'create table t as select seq, repeat("x", 2000) as x from seq_1_to_100000',
    says: /^InnoDB: .*(recover|LSN)/,
  },
];

it.for(DATABASES)('$progress says how far it has come', async (database) => {
  const { progress, user, needs, create, serve, ask, write, says } = database;
  provide(needs);
  const { directory, heard, act } = slowProgram(
    {
      progress,
      user,
      environment: [`PATH=${dirname(POSTGRES)}:/usr/sbin:/usr/bin`],
      recover: ['sh', '-c', `rm -f data/postmaster.pid .s.*; test -e data || ${create}`],
      command: ['sh', '-c', `exec ${serve}`],
      readiness: ['command', 'sh', '-c', `${ask} 'select 1'`],
    },
    { startTimeoutMs: 100_000 },
  );
  expect(await act('start')).toMatchObject({ status: 0, detail: '' });
  must('sh', '-c', `cd ${directory} && ${ask} '${write}'`);
  await act('kill');
  heard.length = 0;
  expect(await act('start')).toMatchObject({ status: 0, detail: '' });
  expect(heard).toContainEqual(expect.stringMatching(says));
});
