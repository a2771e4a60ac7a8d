/** MariaDB's part in the code that it shares with MySQL. */
import { compareVersions } from '../installation.ts';
import type { Dialect } from '../mysql-family/dialect.ts';
import { accountsWithoutPassword } from './accounts.ts';

export const MARIADB: Dialect = {
  clientName: 'mariadb',
  clientWithoutTls: ['--skip-ssl'],
  dataOptions: [
    'innodb-data-home-dir',
    'innodb-log-group-home-dir',
    'innodb-undo-directory',
    'aria-log-dir-path',
    'binlog-directory',
    'log-tc',
    'log-ddl-recovery',
    'master-info-file',
    'relay-log-info-file',
    'rocksdb-datadir',
    'rocksdb-wal-dir',
  ],
  replacedOptions: [
    'log-bin',
    'log-bin-index',
    'relay-log',
    'relay-log-index',
    'general-log-file',
    'slow-query-log-file',
    'log-slow-query-file',
  ],
  essentials: ['mysql'],
  pluginsQuery: 'select dl from mysql.plugin union select dl from mysql.func',
  accountsWithoutPassword,
  // The first two keep it away from the files of the running server.
  checkOptions: (directory) => [
    '--skip-log-bin',
    `--aria-log-dir-path=${directory}`,
    '--help',
    '--verbose',
  ],
  listensWithoutGrants: true,
  startsWithoutKey: false,
  enforced: {
    // Otherwise the names of its files depend on the node. This also keeps the binary log in the directory.
    'log-basename': 'mariadb',
    // In the role of a replica, a crash recovery cuts the last commits off the binary log, and rolls them back.
    'init-rpl-role': 'MASTER',
  },
  takesAddressList: (version) => compareVersions(version, '10.11') >= 0,
};
