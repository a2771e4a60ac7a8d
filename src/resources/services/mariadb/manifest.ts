/** The type `mariadb`. */
import { seconds } from '../../manifest.ts';
import { serviceManifest } from '../manifest.ts';

export const manifest = serviceManifest({
  summary: 'A MariaDB database.',
  holds: 'the database and `my.cnf`',
  program: 'mariadbd',
  user: 'The user of the server. Default: mysql.',
  port: 3306,
  recoveryRate: 8,
  // MariaDB syncs its rows, but not all files that define a table. A power loss after ALTER TABLE would break it.
  needsSyncMount: true,
  startsEarly: true,
  timeouts: seconds({ start: 300, stop: 900, interval: 10, monitor: 20 }),
  load: () => import('./program.ts'),
});
