/** MariaDB's part in the code that it shares with MySQL. */
import { compareVersions } from '../../service/installation.ts';
import type { Dialect } from '../mysql-family/dialect.ts';

export const MARIADB: Dialect = {
  clientName: 'mariadb',
  pathOptions: [
    'innodb-data-home-dir',
    'innodb-log-group-home-dir',
    'innodb-undo-directory',
    'aria-log-dir-path',
    'log-tc',
    'log-ddl-recovery',
    'master-info-file',
    'relay-log-info-file',
    'rocksdb-datadir',
    'rocksdb-wal-dir',
  ],
  essentials: ['mysql'],
  pluginsQuery: 'select dl from mysql.plugin union select dl from mysql.func',
  // Otherwise the names of its files depend on the node. This also keeps the binary log in the directory.
  enforced: { 'log-basename': 'mariadb' },
  takesAddressList: (version) => compareVersions(version, '10.11') >= 0,
};
