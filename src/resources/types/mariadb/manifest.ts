/** The type `mariadb`. */
import { seconds } from '../../manifest.ts';
import { serviceManifest } from '../../service/manifest.ts';

export const manifest = serviceManifest({
  summary: 'A MariaDB database.',
  holds: 'the database and `my.cnf`',
  port: 3306,
  // ALTER TABLE renames the table's definition without a sync. InnoDB would find the old one, and reject the table.
  mountOption: 'dirsync',
  timeouts: seconds({ start: 300, stop: 900, interval: 10, monitor: 20 }),
  load: () => import('./program.ts'),
});
