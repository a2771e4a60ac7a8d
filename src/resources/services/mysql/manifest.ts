/** The type `mysql`. */
import { seconds } from '../../manifest.ts';
import { serviceManifest } from '../manifest.ts';

export const manifest = serviceManifest({
  summary: 'A MySQL database, version 8.0 or later.',
  holds: 'the database and `my.cnf`',
  program: 'mysqld',
  user: 'The user of the server. Default: mysql.',
  port: 3306,
  recoveryRate: 8,
  startsEarly: true,
  timeouts: seconds({ start: 900, stop: 900, interval: 10, monitor: 20 }),
  load: () => import('./program.ts'),
});
